"""Everything that exists during a run, and what has gone wrong in it."""

from __future__ import annotations

import contextlib
import json
import re
import shutil
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from .bbolt import Database
from .cluster import Cluster
from .hosts import SHARED, Host, Release, Result, system
from .kubeadm import ControlPlane
from .ledger import Ledger, Transition, Write
from .monitoring import HeartbeatReceiver, Prometheus
from .network import Network
from .plan import Json, Layout
from .stores import Bucket, Directory, Mirror, Store, source_flags
from .support import Clock, lookup, timestamp
from .witnesses import Witnesses

#: Seconds that the product has to correct a status, or to bring `check`, the heartbeat and the alerts into agreement.
STATUS_DEADLINE = 75
#: The same after a mishap in a store, which is read back once a minute.
READ_BACK_DEADLINE = 150
#: Every age identity that the user has ever had.
ALL_IDENTITIES = str(SHARED / "secrets/identities")
#: The description of every fault that is a cut in the network.
PARTITION = "a partition"


@dataclass(frozen=True)
class Violation:
    promise: int
    #: Names the broken rule and, after a colon, what distinguishes this fault from others that break it.
    rule: str
    detail: str
    #: The number of the step after which it was seen.
    step: int

    @property
    def signature(self) -> str:
        return f"{self.promise}:{self.rule}"


@dataclass
class Fault:
    """A mishap that has not ended."""

    description: str
    steps_left: int
    end: Callable[[], object]


@dataclass(frozen=True)
class Restored:
    """What a restore on the bare host produced."""

    database: Database
    host_files: Path


class World:
    def __init__(self, layout: Layout, clock: Clock, known_faults: set[str], first_release: Release) -> None:
        self.layout, self.clock = layout, clock
        #: The release that creates the clusters.
        self.first_release = first_release
        self.step = 0
        self._known_faults = known_faults
        self.clusters: dict[str, Cluster] = {}
        self.faults: list[Fault] = []
        #: Whether anything has happened that may raise an alarm: a mishap, or a step that stops service or backups.
        self.is_disturbed = False
        self.violations: list[Violation] = []
        #: What the previous release has broken, as promise, rule and detail. That damage may outlast the upgrade.
        self._excused: set[tuple[int, str, str]] = set()
        #: The conditions, reasons, findings and refusals that were seen.
        self.seen: set[str] = set()
        #: Checks of what commands have done, by subject. Each returns what was undone. A later step may replace or remove it.
        self.effects: dict[str, Callable[[], str | None]] = {}
        #: The names of snapshots that the user has asked to remove.
        self.approved_removals: set[str] = set()
        #: When the user last ended a grace period, by cluster.
        self.retention_approvals: dict[str, float] = {}
        #: The timelines of clusters that were created by mistake.
        self.stray_timelines: set[str] = set()
        #: The application whose data each timeline has. Two control planes have the same name, and may be given one store.
        self.timeline_ledgers: dict[str, Ledger] = {}
        #: The control-plane hosts on which `protect` has yet to succeed.
        self.unprotected_hosts: set[str] = set()
        self.network = Network()
        #: By cluster. Only a layout with partitions has them.
        self.witnesses: dict[str, Witnesses] = {}
        self.heartbeats, self.prometheus = HeartbeatReceiver(), Prometheus()
        self.stores: dict[str, Store] = {"a": Bucket("a") if layout.bucket else Directory("a")}
        self.stores |= {name: Directory(name) for name in ("b", "c", "sibling", "copy", "spare")}
        if layout.mirror:
            self.stores["mirror"] = Mirror("mirror", self.stores["a"])
        volumes = [store for store in self.stores.values() if isinstance(store, Directory) and layout.fstab]
        (SHARED / "fstab").write_text("".join(f"files:/{item.name} {item.mount_point} nfs nofail 0 0\n" for item in volumes))
        self.recipients = self._create_identities()
        self._host_count = 0
        #: A host with nothing but the program, the identities and access to the stores.
        self.bare_host = self.add_host("bare", "current")

    @staticmethod
    def _create_identities() -> list[str]:
        paths = [SHARED / f"secrets/identity-{number}" for number in (1, 2)]
        for path in paths:
            system("age-keygen", "-o", path)
        Path(ALL_IDENTITIES).write_text("".join(path.read_text() for path in paths))
        return [system("age-keygen", "-y", path).strip() for path in paths]

    def add_host(self, name: str, release: Release) -> Host:
        self._host_count += 1
        self.network.hosts.append(Host(name, self._host_count, self.clock, release))
        return self.network.hosts[-1]

    @property
    def hosts(self) -> list[Host]:
        return list(dict.fromkeys(host for cluster in self.clusters.values() for host in cluster.hosts))

    @property
    def runs_previous_release(self) -> bool:
        """Whether the release under test is on no host yet. From its first host on, every violation counts."""
        return all(host.release == "previous" for host in self.hosts)

    @property
    def controllers(self) -> list[Host]:
        return list(dict.fromkeys(host for cluster in self.clusters.values() for host in cluster.controllers))

    def sites(self, cluster: Cluster) -> list[Cluster]:
        """The clusters that hold the same application's data, this one included."""
        return [other for other in self.clusters.values() if other.ledger is cluster.ledger]

    def abandon(self, cluster: Cluster) -> None:
        """Leaves a cluster out of all further steps and audits."""
        cluster.writer.is_stopped = True
        del self.clusters[cluster.label]

    def log(self, text: str) -> None:
        line = f"{timestamp(self.clock.now())[11:21]} {text}"
        print(line, flush=True)
        with (SHARED / "logs/commands.log").open("a") as log:
            log.write(f"### {line}\n")

    # Violations

    def report(self, promise: int, rule: str, detail: str) -> None:
        if self.has_reported(promise, rule) or (promise, rule, detail) in self._excused:
            return
        if self.runs_previous_release:
            self._excused.add((promise, rule, detail))
            self.log(f"the previous release breaks {promise}:{rule}: {detail}")
        else:
            self.violations.append(Violation(promise, rule, detail, self.step))
            self.log(f"VIOLATION {promise}:{rule}: {detail}")

    def has_reported(self, promise: int, rule: str) -> bool:
        return (promise, rule) in {(other.promise, other.rule) for other in self.violations}

    def is_news(self, promise: int, rule: str) -> bool:
        """Whether a violation is worth waiting for. One that a saved plan has already would only slow the run down."""
        is_known = self.runs_previous_release or f"{promise}:{rule}" in self._known_faults
        return not is_known and not self.has_reported(promise, rule)

    def insist(self, promise: int, find: Callable[[], tuple[str, str] | None], seconds: float = STATUS_DEADLINE) -> None:
        """Reports the rule and the detail that `find` returns, if it still returns that rule at the deadline."""
        first_seen: dict[str, float] = {}
        while problem := find():
            rule, detail = problem
            if not self.is_news(promise, rule):
                return
            if rule not in first_seen:
                self.log(f"  waiting for the end of {promise}:{rule}: {detail[:200]}")
            disturbed_at = max(store.disturbed_at or 0 for store in self.stores.values())
            deadline = max(first_seen.setdefault(rule, time.monotonic()) + seconds, disturbed_at + READ_BACK_DEADLINE)
            if time.monotonic() > deadline:
                return self.report(promise, rule, detail)
            time.sleep(min(15, 2 + (time.monotonic() - first_seen[rule]) / 2))

    # Mishaps

    def begin_fault(self, description: str, steps: int, end: Callable[[], object]) -> None:
        """`end` is called after that many further steps, or when the world is healed."""
        self.is_disturbed = True
        self.faults.append(Fault(description, steps, end))

    def has_fault(self, description: str) -> bool:
        return any(fault.description == description for fault in self.faults)

    def end_faults(self, all_of_them: bool = False) -> None:
        for fault in self.faults[::-1]:
            fault.steps_left -= 1
            if all_of_them or fault.steps_left < 0:
                self._end(fault)

    def _end(self, fault: Fault) -> None:
        self.faults.remove(fault)
        self.log(f"ends: {fault.description}")
        fault.end()

    def clear_mount_points(self, cluster: Cluster) -> None:
        """Only /etc/fstab tells a new cluster that an empty directory is not its store. Without it, the path goes too."""
        for store in [] if self.layout.fstab else self.stores_of(cluster.spec).values():
            if isinstance(store, Directory) and store.is_away and not store.is_down:
                store.remove_path()

    def permit_loss(self, cluster: Cluster, cause: str) -> None:
        """Allows a cluster to come back with no more than its backup store has now."""
        store = self.store_of(cluster.spec)
        stored = self.latest_write(cluster, store)
        disturbed_at = store and store.disturbed_at

        def accepts(transition: Transition) -> bool:
            is_intact = store and store.disturbed_at == disturbed_at and store is self.store_of(cluster.spec)
            return not is_intact or transition.found.contains(stored)

        cluster.ledger.permit(cluster.label, "fault", f"after {cause}, anything from {stored} on", accepts)

    # Backup stores

    def store_of(self, spec: Json, path: str = "backup.store") -> Store | None:
        value = lookup(spec, path, {})
        directory, bucket = lookup(value, "directory.path", ""), lookup(value, "s3.bucket", "")
        name = directory.removeprefix(f"{SHARED}/stores/").partition("/")[0] or bucket.removeprefix("backups-")
        return self.stores.get(name)

    def stores_of(self, spec: Json) -> dict[str, Store]:
        """The first store under the name "", and the copies under theirs."""
        stores = {"": self.store_of(spec)}
        stores |= {copy["name"]: self.store_of(copy, "store") for copy in lookup(spec, "backup.copies", [])}
        return {name: store for name, store in stores.items() if store}

    def list_store(self, cluster: Cluster, store: Store) -> list[Json] | None:
        """The cluster's timelines, as `quorate backups STORE` lists them on the bare host. None if that fails."""
        if not store.can_be_audited:
            return None
        result = self.bare_host.run("quorate", "backups", *source_flags(store.location(cluster.prefix)), "-o", "json")
        with contextlib.suppress(ValueError):
            timelines = json.loads(result.output)["timelines"]
            own = [timeline for timeline in timelines if any(row["cluster"] == cluster.name for row in timeline["snapshots"])]
            foreign = {name for name, ledger in self.timeline_ledgers.items() if ledger is not cluster.ledger}
            return [timeline for timeline in own if timeline["clusterID"] not in foreign | self.stray_timelines]
        return None

    def restore_elsewhere(
        self, cluster: Cluster, source: str, *flags: str, identity: str = ALL_IDENTITIES
    ) -> Restored | Result:
        """Restores on the bare host. The host files stay until the next call. Returns the command's result if it failed."""
        directory = SHARED / "scratch/restored"
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        words = [
            "quorate",
            "restore-files",
            "--from",
            *source_flags(source),
            "--identity",
            identity,
            "--bump-revision",
            "0",
            *flags,
        ]
        words += ["--snapshot-file", str(directory / "db")]
        if not source.endswith(".snapshot"):
            words += ["--cluster", cluster.name]
            words += ["--host-files", str(directory / "files")] * (isinstance(cluster, ControlPlane) and not flags)
        result = self.bare_host.run(*words)
        # Asked which namespace is meant, a user who wants the latest point names the cluster's newest timeline.
        newest = rf"{cluster.prefix} has (?:\w+(?: \([^)]*\))?, then )*(\w+)"
        if not flags and (own := re.search(newest, " ".join(result.errors.split()))):
            result = self.bare_host.run(*words, "--timeline", own[1])
        # Host files that lack a key fail the command. The oracles judge what they lack by themselves.
        has_failed = result.code and "the files were written" not in result.errors
        return result if has_failed else Restored(Database(directory / "db"), directory / "files")

    def latest_write(self, cluster: Cluster, store: Store | None, *flags: str) -> Write:
        """The last write that a store has, or no data if nothing can be restored from it."""
        if store and store.can_be_audited:
            restored = self.restore_elsewhere(cluster, store.location(cluster.prefix), *flags)
            if isinstance(restored, Restored) and isinstance(write := cluster.ledger.identify(restored.database.rows), Write):
                return write
        return cluster.ledger.empty
