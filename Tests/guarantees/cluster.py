"""One cluster at one site, as its user sees it: a spec in Git, a terminal on the controller's host, and an application."""

from __future__ import annotations

import contextlib
import copy
import json
import ssl
from dataclasses import dataclass, field
from pathlib import Path

from .hosts import SHARED, Host, Result
from .ledger import Ledger, Permit
from .plan import Json
from .stores import Store
from .support import Clock, lookup
from .writer import Member, Writer, running_members

API_VERSION = "quorate.dev/v1alpha1"


@dataclass
class Commit:
    """The contents of a cluster's directory in Git."""

    spec: Json
    annotations: dict[str, str] = field(default_factory=dict)
    #: EtcdSnapshot and EtcdRestore objects.
    requests: list[Json] = field(default_factory=list)


class Cluster:
    def __init__(
        self, label: str, name: str, namespace: str, hosts: list[Host], ledger: Ledger, clock: Clock, spec: Json
    ) -> None:
        #: What steps call it.
        self.label = label
        self.name, self.namespace, self.ledger = name, namespace, ledger
        #: The first runs the controller. Members may run on any.
        self.hosts = hosts
        #: The last is what Git has now.
        self.commits = [Commit(spec)]
        self.directory = SHARED / "git" / label
        self.directory.mkdir()
        self.writer = Writer(label, ledger, clock, self.members, seed=sum(label.encode()))
        #: The permits of restores that were requested by a command and may not have ended.
        self.pending_permits: list[Permit] = []
        #: The flags of the restores that were approved. Repeating one returns its first result.
        self.approved_restores: list[list[str]] = []
        #: The names of the EtcdSnapshots in Git that were applied since the cluster was created or recovered.
        self.applied_snapshots: set[str] = set()
        #: The stores in which the user has pinned each snapshot.
        self.pins: dict[str, Store] = {}
        #: Every identifier that a step has been offered, by kind, oldest first.
        self.identifiers: dict[str, list[str]] = {}

    @property
    def controllers(self) -> list[Host]:
        return self.hosts[:1]

    @property
    def host(self) -> Host:
        """Where the user types commands."""
        return self.hosts[0]

    @property
    def prefix(self) -> str:
        return f"{self.namespace}/{self.name}"

    @property
    def spec(self) -> Json:
        """The spec in Git."""
        return self.commits[-1].spec

    @property
    def is_upgraded(self) -> bool:
        """Whether all of its controllers are of the release under test."""
        return all(host.release == "current" for host in self.controllers)

    def members(self, namespace: str | None = None) -> list[Member]:
        return [member for host in self.hosts for member in self.members_on(host, namespace)]

    def members_on(self, host: Host, namespace: str | None = None) -> list[Member]:
        namespace = namespace or self.namespace
        directories = {f"{namespace}.{self.name}", *[self.name] * (namespace == "default")}
        return [member for member in running_members(host) if directories & set(member.data_directory.split("/"))]

    def agent_directory(self, host: Host) -> Path:
        """Where a joined host keeps this cluster's members."""
        return host.path(f"/var/lib/quorate/clusters/{self.namespace}.{self.name}")

    def member_directories(self, host: Host) -> set[str]:
        """The names of the members that have a directory on a joined host. Data that was moved aside does not count."""
        return {path.name for path in self.agent_directory(host).glob(f"{self.name}-[0-9]*")}

    def words(self, *words: str) -> list[str]:
        """A command line for this cluster's namespace."""
        is_namespaced = words[0] not in ("cordon", "uncordon", "drain", "objects", "protect", "restore-host")
        return ["quorate", *words, *(["-n", self.namespace] if is_namespaced and "-n" not in words else [])]

    def quorate(self, *words: str, host: Host | None = None, timeout: float = 120) -> Result:
        return (host or self.host).run(*self.words(*words), timeout=timeout)

    def document(self, *words: str, host: Host | None = None) -> Json:
        """The JSON output of a command, or {} if it has none."""
        with contextlib.suppress(ValueError):
            return json.loads(self.quorate(*words, "-o", "json", host=host, timeout=60).output)
        return {}

    def stored_object(self, host: Host | None = None) -> Json:
        """The EtcdCluster, or {} if it does not exist or the controller is down."""
        return (host or self.host).get(f"namespaces/{self.namespace}/etcdclusters/{self.name}")

    def status(self) -> Json:
        return self.stored_object().get("status", {})

    def requests(self) -> list[Json]:
        lists = [self.host.get(f"namespaces/{self.namespace}/{kind}") for kind in ("etcdsnapshots", "etcdrestores")]
        items = [item for found in lists for item in found.get("items", [])]
        return [item for item in items if lookup(item, "spec.clusterRef") == self.name]

    def snapshot_names(self) -> list[str]:
        """Oldest first."""
        return [row["name"] for row in self.document("backups", self.name).get("snapshots", [])]

    def next_commit(self) -> Commit:
        """Adds a commit that equals the last one, for the caller to edit."""
        self.commits.append(copy.deepcopy(self.commits[-1]))
        return self.commits[-1]

    def manifest(self) -> Json:
        commit = self.commits[-1]
        annotations = {f"requests.quorate.dev/{name}": value for name, value in commit.annotations.items()}
        metadata: Json = {"name": self.name, **({"annotations": annotations} if annotations else {})}
        return {"apiVersion": API_VERSION, "kind": "EtcdCluster", "metadata": metadata, "spec": commit.spec}

    def check_out(self) -> str:
        """Writes the last commit to the cluster's directory, and returns its path."""
        for path in self.directory.iterdir():
            path.unlink()
        for document in [self.manifest(), *self.commits[-1].requests]:
            path = self.directory / f"{document['kind'].lower()}-{document['metadata']['name']}.json"
            path.write_text(json.dumps(document, indent=1))
        return str(self.directory)

    def apply(self) -> Result:
        """Does what the deployment pipeline does."""
        return self.quorate("apply", "-R", "-f", self.check_out(), "--timeout", "60s")

    def fingerprint(self) -> Json:
        """What a preview or a refusal must not change, besides the data. None if it cannot be read."""
        metadata = self.stored_object().get("metadata")
        if not metadata:
            return None
        requests = {name: value for name, value in metadata.get("annotations", {}).items() if name.startswith("requests.")}
        return {"uid": metadata["uid"], "generation": metadata["generation"], "annotations": requests}

    @property
    def uses_tls(self) -> bool:
        """The spec does not tell: TLS is the default, except for a cluster of the previous release."""
        return "tls" in self.status()

    def follow_new_authority(self) -> None:
        """A re-created or promoted cluster has another CA, so its client needs a new certificate."""
        if self.uses_tls and not self.writer.serves(2):
            self.renew_client_certificate()

    def renew_client_certificate(self) -> None:
        self.writer.tls = self.issue_client_certificate(self.namespace) or self.writer.tls

    def issue_client_certificate(self, namespace: str) -> ssl.SSLContext | None:
        """For the cluster of this name in a namespace. None if that issues none."""
        directory = SHARED / "secrets" / f"client-{self.label}-{namespace}"
        words = ("certificates", "client", self.name, "--no-common-name", "--output", str(directory), "-n", namespace)
        if self.quorate(*words).code:
            return None
        context = ssl.create_default_context(cafile=directory / "ca.crt")
        context.load_cert_chain(directory / "client.crt", directory / "client.key")
        return context


def condition(status: Json, kind: str) -> Json:
    """{} if the status lacks it."""
    return next((item for item in status.get("conditions", []) if item["type"] == kind), {})


def is_finished(request: Json) -> bool:
    return lookup(request, "status.phase") in ("Succeeded", "Failed")
