"""A control plane as kubeadm leaves it: real etcd with mutual TLS, and a model of what kube-apiserver needs to start."""

from __future__ import annotations

import base64
import hashlib
import json
import re
import ssl
import subprocess
import time
import uuid
from pathlib import Path

from .cluster import Cluster
from .hosts import SHARED, Host, Result, system
from .ledger import Ledger, Row
from .plan import Json
from .stores import Store, source_flags
from .support import DAY, Clock, SetupError, lookup, wait_for
from .writer import Changes, Member, running_members

PKI = "/etc/kubernetes/pki"
MANIFESTS = "/etc/kubernetes/manifests"
ENCRYPTION_CONFIGURATION = "/etc/kubernetes/enc/enc.yaml"
SPEC_FILE = "/etc/quorate/control-plane.yaml"
_ENCRYPTED = re.compile(rb"k8s:enc:aescbc:v1:([^:]+):(.{16})(.*)", re.DOTALL)
_CA_CONFIGURATION = """
[ca]
default_ca = issuer
[issuer]
database = {directory}/index
new_certs_dir = {directory}
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
copy_extensions = copy
[policy]
CN = supplied
"""


def key_secret(name: str) -> bytes:
    return hashlib.sha256(name.encode()).digest()


def _aes(key: str, vector: bytes, data: bytes, *flags: str) -> bytes:
    words = ["openssl", "enc", "-aes-256-cbc", "-K", key_secret(key).hex(), "-iv", vector.hex(), *flags]
    return subprocess.run(words, input=data, capture_output=True, check=False).stdout


def kubernetes_object(kind: str, namespace: str, name: str, data: dict[str, str], **metadata: Json) -> bytes:
    uid = str(uuid.uuid5(uuid.NAMESPACE_URL, f"{kind}/{namespace}/{name}"))
    metadata = {"name": name, **({"namespace": namespace} if namespace else {}), "uid": uid, **metadata}
    return json.dumps({"apiVersion": "v1", "kind": kind, "metadata": metadata, **({"data": data} if data else {})}).encode()


def static_pod(name: str, directories: list[str], flags: dict[str, str]) -> str:
    volumes = [{"name": f"v{number}", "hostPath": {"path": path}} for number, path in enumerate(directories)]
    mounts = [{"name": f"v{number}", "mountPath": path} for number, path in enumerate(directories)]
    lines = [
        "apiVersion: v1",
        "kind: Pod",
        f"metadata: {{name: {name}, namespace: kube-system}}",
        "spec:",
        f"  volumes: {json.dumps(volumes)}",
        "  containers:",
        f"  - name: {name}",
        f"    volumeMounts: {json.dumps(mounts)}",
        "    command:",
        f"    - {name}",
        *(f"    - --{flag}={value}" for flag, value in flags.items()),
    ]
    return "\n".join(lines) + "\n"


def missing_for_start(files: Path, rows: dict[str, Row]) -> list[tuple[str, str]]:
    """What kube-apiserver would lack on a new host with these files and rows: the kind and the name of each thing."""

    def read(path: str) -> str:
        stored = files / path.lstrip("/")
        return stored.read_text() if stored.exists() else ""

    manifest = f"{MANIFESTS}/kube-apiserver.yaml"
    flags = dict(re.findall(r"^ *- --([a-z-]+)=(.*)$", read(manifest), re.MULTILINE))
    paths = [manifest, f"{PKI}/ca.key", f"{PKI}/etcd/ca.key", *(value for value in flags.values() if value.startswith("/etc/"))]
    missing = [("file", path) for path in paths if not read(path) and path != ENCRYPTION_CONFIGURATION]
    if "etcd-servers-overrides" in flags:
        missing.append(("server", flags["etcd-servers-overrides"].partition("#")[2]))
    keys = {match[1].decode() for row in rows.values() if (match := _ENCRYPTED.match(row.value))}
    configuration = read(ENCRYPTION_CONFIGURATION)
    return missing + [("key", key) for key in sorted(keys) if base64.b64encode(key_secret(key)).decode() not in configuration]


class ControlPlane(Cluster):
    def __init__(self, label: str, hosts: list[Host], store: Store, clock: Clock, is_encrypted_at_rest: bool) -> None:
        super().__init__(label, "control-plane", "default", hosts, Ledger(label), clock, {})
        self.store = store
        #: kube-apiserver's flags, and the contents of the files outside the PKI that they name.
        self.server_flags = {"client-ca-file": f"{PKI}/ca.crt", "service-account-signing-key-file": f"{PKI}/sa.key"}
        self.server_files: dict[str, str] = {}
        #: The keys for encryption at rest. The first encrypts.
        self.keys = ["key1"] * is_encrypted_at_rest
        self.writer.make_row = lambda number, text: (
            f"/registry/configmaps/default/c{number}",
            kubernetes_object("ConfigMap", "default", f"c{number}", {"value": text}),
        )
        self._authority = SHARED / "secrets" / f"pki-{label}"
        self._create_authorities()
        for host in hosts:
            self.install_files(host)
            self.start_member(host, "new")

    @property
    def controllers(self) -> list[Host]:
        return self.hosts

    @property
    def host(self) -> Host:
        """The host that writes the backups, or else any that runs a controller."""
        running = [host for host in self.hosts if host.service("run")] or self.hosts
        for host in running if len(running) > 1 else []:
            writer = lookup(self.stored_object(host), "status.backup.writer.host")
            if elected := next((other for other in running if other.name == writer), None):
                return elected
        return running[0]

    def members_on(self, host: Host, namespace: str | None = None) -> list[Member]:
        return running_members(host)

    def apply(self, hosts: list[Host] | None = None) -> Result:
        """Saves the spec where the services watch it, as configuration management does."""
        self.check_out()
        result = self.hosts[0].run("quorate", "validate", str(self.directory))
        for host in [] if result.code else hosts or self.hosts:
            if host.is_up and host.path(SPEC_FILE).exists():
                host.write(SPEC_FILE, json.dumps(self.manifest(), indent=1))
        # The controller reads a file once it has been unchanged for 400 ms.
        time.sleep(1.5)
        return result

    def fingerprint(self) -> Json:
        files = [
            path for host in self.hosts if host.is_up for path in host.path("/etc/kubernetes").rglob("*") if path.is_file()
        ]
        return {str(path).partition("/etc/")[2]: hashlib.sha256(path.read_bytes()).hexdigest()[:8] for path in sorted(files)}

    def renew_client_certificate(self) -> None:
        """The application's certificate lasts for the whole run."""

    def protect_words(self) -> list[str]:
        store = self.store.location("").rstrip("/")
        return ["protect", "--store", *source_flags(store), "--identity", str(SHARED / "secrets/identity-1"), "--approve"]

    # What kubeadm does

    def _issue(self, name: str, addresses: list[str], days_left: float, issuer: str | None = "etcd/ca") -> None:
        """Writes NAME.key and NAME.crt. They are valid from a year ago, because a run may start in the past."""
        base = self._authority / name
        alternatives = ",".join(f"IP:{address}" for address in addresses)
        extension = f"subjectAltName={alternatives}" if issuer else "basicConstraints=critical,CA:TRUE"
        request = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={base.name}"]
        system("openssl", "req", *request, "-addext", extension, "-keyout", f"{base}.key", "-out", f"{base}.csr")
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * DAY)) for days in (-365, days_left))
        signer = ["-cert", f"{self._authority}/{issuer}.crt"] if issuer else ["-selfsign"]
        signer += ["-keyfile", f"{self._authority}/{issuer or name}.key", "-config", f"{self._authority}/ca.cnf"]
        files = ["-in", f"{base}.csr", "-out", f"{base}.crt"]
        system("openssl", "ca", "-batch", "-notext", *signer, *files, "-startdate", start, "-enddate", end)

    def _create_authorities(self) -> None:
        (self._authority / "etcd").mkdir(parents=True)
        (self._authority / "index").touch()
        (self._authority / "ca.cnf").write_text(_CA_CONFIGURATION.format(directory=self._authority))
        for name in ("ca", "front-proxy-ca", "etcd/ca"):
            self._issue(name, [], 3650, issuer=None)
        system("openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", self._authority / "sa.key")
        system("openssl", "ec", "-in", self._authority / "sa.key", "-pubout", "-out", self._authority / "sa.pub")
        self._issue("application", ["127.0.0.1"], 365)
        self.writer.tls = ssl.create_default_context(cafile=self._authority / "etcd/ca.crt")
        self.writer.tls.load_cert_chain(self._authority / "application.crt", self._authority / "application.key")

    def install_files(self, host: Host) -> None:
        """Copies the cluster's CAs and kube-apiserver's files to a host, as before `kubeadm join`."""
        names = [f"{name}.{suffix}" for name in ("ca", "front-proxy-ca", "etcd/ca") for suffix in ("crt", "key")]
        host.write_all({f"{PKI}/{name}": (self._authority / name).read_text() for name in [*names, "sa.key", "sa.pub"]})
        self.write_server_files(host)

    def write_server_files(self, host: Host) -> None:
        flags, files = dict(self.server_flags), dict(self.server_files)
        if self.keys:
            keys = [{"name": name, "secret": base64.b64encode(key_secret(name)).decode()} for name in self.keys]
            resources = [{"resources": ["secrets"], "providers": [{"aescbc": {"keys": keys}}, {"identity": {}}]}]
            header = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n"
            files[ENCRYPTION_CONFIGURATION] = f"{header}resources: {json.dumps(resources)}\n"
            flags["encryption-provider-config"] = ENCRYPTION_CONFIGURATION
        directories = sorted({PKI, *(path.rpartition("/")[0] for path in files)})
        host.write_all({**files, f"{MANIFESTS}/kube-apiserver.yaml": static_pod("kube-apiserver", directories, flags)})

    def issue_certificates(self, host: Host, days_left: float = 365) -> None:
        for name in ("etcd/server", "etcd/peer", "etcd/healthcheck-client"):
            self._issue(name, [host.address, "127.0.0.1"], days_left)
            host.write_all(
                {f"{PKI}/{name}{kind}": (self._authority / f"{name}{kind}").read_text() for kind in (".key", ".crt")}
            )

    def start_member(self, host: Host, state: str) -> None:
        self.issue_certificates(host)
        flags = {
            "name": host.name,
            "data-dir": "/var/lib/etcd",
            "initial-cluster": ",".join(f"{other.name}=https://{other.address}:2380" for other in self.hosts),
            "initial-cluster-state": state,
            "listen-client-urls": f"https://127.0.0.1:2379,https://{host.address}:2379",
            "advertise-client-urls": f"https://{host.address}:2379",
            "listen-peer-urls": f"https://{host.address}:2380",
            "initial-advertise-peer-urls": f"https://{host.address}:2380",
        }
        for side, name in (("", "server"), ("peer-", "peer")):
            flags |= {f"{side}client-cert-auth": "true", f"{side}trusted-ca-file": f"{PKI}/etcd/ca.crt"}
            flags |= {f"{side}cert-file": f"{PKI}/etcd/{name}.crt", f"{side}key-file": f"{PKI}/etcd/{name}.key"}
        host.require("systemctl", "enable", "kubelet")
        host.write(f"{MANIFESTS}/etcd.yaml", static_pod("etcd", ["/var/lib/etcd", PKI], flags))
        host.require("systemctl", "start", "kubelet")

    # What kube-apiserver does

    def create_first_objects(self) -> None:
        configuration = "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.34.0}"
        kubeadm = kubernetes_object("ConfigMap", "kube-system", "kubeadm-config", {"ClusterConfiguration": configuration})
        changes: Changes = {"/registry/configmaps/kube-system/kubeadm-config": Row(kubeadm)}
        for name in ("kube-system", "default"):
            changes[f"/registry/namespaces/{name}"] = Row(kubernetes_object("Namespace", "", name, {}, uid=str(uuid.uuid4())))
        for number in range(12):
            changes[f"/registry/secrets/default/s{number}"] = Row(self.secret(f"s{number}", "first"))
        if not wait_for(lambda: self.writer.try_write(changes), 120):
            raise SetupError(f"etcd does not serve: {self.writer.last_error}")

    def secret(self, name: str, text: str, **metadata: Json) -> bytes:
        return self.encrypt(
            kubernetes_object("Secret", "default", name, {"value": base64.b64encode(text.encode()).decode()}, **metadata)
        )

    def encrypt(self, value: bytes) -> bytes:
        if not self.keys:
            return value
        vector = hashlib.sha256(value).digest()[:16]
        return f"k8s:enc:aescbc:v1:{self.keys[0]}:".encode() + vector + _aes(self.keys[0], vector, value)

    def decrypt(self, value: bytes) -> bytes | None:
        """What kube-apiserver reads from a row. None if the first host's configuration lacks the key."""
        if not (match := _ENCRYPTED.match(value)):
            return value
        configuration = self.hosts[0].path(ENCRYPTION_CONFIGURATION)
        if (
            not configuration.exists()
            or base64.b64encode(key_secret(match[1].decode())).decode() not in configuration.read_text()
        ):
            return None
        return _aes(match[1].decode(), match[2], match[3], "-d")
