"""A controller, one cluster with one member, and its bucket, all in a temporary directory."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, Self

import writer
from bucket import Bucket
from meter import Cost, measure

CLUSTER = "bench"
STORE_URI = f"s3://backups/default/{CLUSTER}"
LATENCY = 0.03
API = "/apis/quorate.dev/v1alpha1/namespaces/default"


class BenchmarkError(Exception):
    pass


def wait_for(what: str, condition: Callable[[], object], timeout: float = 600, interval: float = 0.05) -> float:
    """Returns the seconds until the condition held. It does not hold while a server is unreachable or a field is absent."""
    began = time.monotonic()
    while time.monotonic() < began + timeout:
        with contextlib.suppress(OSError, LookupError, http.client.HTTPException):
            if condition():
                return time.monotonic() - began
        time.sleep(interval)
    raise BenchmarkError(f"waited {timeout:.0f} s for {what}")


def etcd_directory() -> Path:
    return Path(os.environ.get("QUORATE_ETCD_35", ".tools/etcd-3.5")).resolve()


class Environment:
    def __init__(self, program: str, root: Path, is_encrypted: bool, verbose: bool) -> None:
        self.program = program
        self.root = root
        self.bucket = Bucket(root, LATENCY, verbose)
        self.store = self.bucket.objects / "default" / CLUSTER
        self.members = root / "members"
        self.scratch = root / "scratch"
        self.scratch.mkdir()
        self.controller: subprocess.Popen[bytes] | None = None
        self.endpoint = ""
        self.engine = "native"
        # Whether the backups go to the directory `store` instead of the bucket.
        self.uses_directory = False
        self.recipient: str | None = None
        # What commands without a controller need to read the store.
        self.identity_flags: list[str] = []
        self.variables = {
            "PATH": f"{etcd_directory()}:{os.environ['PATH']}",
            "HOME": str(root),
            "TMPDIR": str(self.scratch),
            "XDG_RUNTIME_DIR": str(root),
            "NO_COLOR": "1",
            "QUORATE_SERVER": f"unix:{root}/api.sock",
            "AWS_ENDPOINT_URL": self.bucket.url,
            "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": "benchmark",
            "AWS_SECRET_ACCESS_KEY": "benchmark",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        if is_encrypted:
            self.run("age-keygen", "-o", "key.txt")
            self.recipient = self.run("age-keygen", "-y", "key.txt").strip()
            self.identity_flags = ["--identity", "key.txt"]

    @classmethod
    @contextlib.contextmanager
    def temporary(
        cls, title: str, program: str = "", is_encrypted: bool = False, keep: bool = False, parent: Path | None = None
    ) -> Iterator[Self]:
        """The default program is QUORATE_BINARY. A BenchmarkError ends the process with the last lines of the servers' logs."""
        program = os.path.abspath(program or os.environ["QUORATE_BINARY"])
        root = Path(tempfile.mkdtemp(prefix="quorate-benchmark-", dir=parent)).resolve()
        print(title + (f", in {root}" if keep else ""), flush=True)
        try:
            with contextlib.closing(cls(program, root, is_encrypted, verbose=keep)) as created:
                yield created
        except BenchmarkError as error:
            lines = [f"benchmark: {error}"]
            for log in filter(Path.exists, [root / "controller.log", root / "member.log"]):
                lines += [f"The last lines of {log.name}:", *log.read_text().splitlines()[-10:]]
            sys.exit("\n".join(lines))
        finally:
            if not keep:
                shutil.rmtree(root, ignore_errors=True)

    def run(self, *command: str, input: str = "") -> str:
        result = subprocess.run(
            command, input=input, cwd=self.root, env=self.variables, capture_output=True, text=True, check=False
        )
        if result.returncode != 0:
            raise BenchmarkError(f"{' '.join(command)} exited with {result.returncode}: {result.stdout}{result.stderr}")
        return result.stdout

    def start(self) -> None:
        command = [self.program, "run", "--data-dir", "state", "--listen", self.variables["QUORATE_SERVER"]]
        with (self.root / "controller.log").open("ab") as log:
            self.controller = subprocess.Popen(
                [*command, "--log-format", "text"], cwd=self.root, env=self.variables, stdout=log, stderr=log
            )
        wait_for("the controller", self.cluster, timeout=60)

    def stop(self) -> None:
        if self.controller:
            self.controller.terminate()
            self.controller.wait()
            self.controller = None

    def close(self) -> None:
        """Stops the controller, the bucket, and the members that have their data in this environment."""
        self.stop()
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if f"{self.members}/".encode() in (process / "cmdline").read_bytes():
                    os.kill(int(process.name), signal.SIGKILL)
        self.bucket.shutdown()
        self.bucket.server_close()

    def get(self, path: str) -> http.client.HTTPResponse:
        """Asks the controller's API."""
        connection = http.client.HTTPConnection("controller")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.connect(f"{self.root}/api.sock")
            connection.request("GET", path)
            return connection.getresponse()

    def cluster(self) -> dict[str, Any]:
        return dict(json.load(self.get(f"{API}/etcdclusters/{CLUSTER}")))

    def backup_spec(self, **backup: object) -> dict[str, object]:
        # A benchmark measures only the parts that it names.
        parts = ("schedule", "archive", "compression", "verification", "window")
        backup["disable"] = [part for part in parts if part not in backup]
        backup["store"] = {"s3": {"bucket": "backups", "endpoint": self.bucket.url}}
        if self.uses_directory:
            (self.root / "store").mkdir(exist_ok=True)
            backup["store"] = {"directory": {"path": f"{self.root}/store"}}
        if self.recipient:
            backup["encryption"] = {"recipients": [self.recipient], "identityFile": f"{self.root}/key.txt"}
        return backup

    def apply(self, **backup: object) -> None:
        self.apply_managed({"backup": self.backup_spec(**backup)})

    def apply_spec(self, spec: dict[str, object]) -> None:
        manifest = {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": CLUSTER}, "spec": spec}
        (self.root / "spec.json").write_text(json.dumps(manifest))
        self.run(self.program, "apply", "-f", "spec.json")

    def apply_managed(self, fields: dict[str, object]) -> None:
        runtime = {"process": {"dataDirectory": str(self.members)}}
        spec: dict[str, object] = {"replicas": 1, "storage": {"quota": "8Gi"}, "runtime": runtime}
        if self.engine == "etcd":
            spec["engine"] = {"type": "Etcd", "version": "3.5"}
        self.apply_spec(spec | fields)
        wait_for("the member", lambda: self.cluster()["status"]["readyReplicas"] == 1)
        self.endpoint = self.run(self.program, "endpoints", CLUSTER).strip()

    def call(self, method: str, **request: object) -> dict[str, Any]:
        """Calls the member's JSON gateway."""
        address = urllib.parse.urlsplit(self.endpoint).netloc
        with contextlib.closing(http.client.HTTPConnection(address, timeout=600)) as connection:
            connection.request("POST", f"/v3/{method}", json.dumps(request))
            return dict(json.load(connection.getresponse()))

    def revision(self) -> int:
        return int(self.call("maintenance/status")["header"]["revision"])

    def count_keys(self) -> int:
        return int(self.call("kv/range", key="AA==", range_end="AA==", count_only=True)["count"])

    def write(self, keys: Iterable[int], rate: float = 4000, sizes: tuple[int, int] = (2000, 10000), batch: int = 1) -> int:
        """Returns the bytes of the keys and values."""
        numbers, before = list(keys), self.revision()
        written = writer.write(self.endpoint, numbers, rate, sizes, batch)
        if self.revision() < before + len(numbers) / batch:
            raise BenchmarkError("the member refused writes")
        return written

    def lag(self) -> float:
        """Writes a key, and returns the seconds until the write is in the bucket."""
        self.write([0], sizes=(10, 10))
        index = int(self.call("maintenance/status")["raftIndex"])
        return wait_for("a write to reach the bucket", lambda: self.bucket.archived_index >= index)

    def measure_controller(self, title: str) -> AbstractContextManager[Cost]:
        assert self.controller
        return measure(title, self.controller.pid, self.bucket, [self.scratch, self.members / ".restore"])

    def measure_request(self, title: str, *arguments: str, expected: int = 0) -> Cost:
        """Runs a command, and measures the controller."""
        with self.measure_controller(title) as cost, self.spawn(arguments) as process:
            self.check_exit(process, expected)
        return cost

    def preview(self, *target: str) -> None:
        with self.spawn(["restore", CLUSTER, *target]) as process:
            self.check_exit(process, 3)

    def measure_command(self, title: str, *arguments: str) -> Cost:
        """Measures a command that needs no controller. It may write to `scratch/restored`."""
        with self.spawn([*arguments, *self.identity_flags]) as process:
            with measure(title, process.pid, self.bucket, [self.scratch]) as cost:
                os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            self.check_exit(process, 0)
        shutil.rmtree(self.scratch / "restored", ignore_errors=True)
        return cost

    def spawn(self, arguments: Iterable[str]) -> subprocess.Popen[bytes]:
        with (self.root / "command.log").open("wb") as log:
            return subprocess.Popen([self.program, *arguments], cwd=self.root, env=self.variables, stdout=log, stderr=log)

    def check_exit(self, process: subprocess.Popen[bytes], expected: int) -> None:
        if process.wait() != expected:
            output = (self.root / "command.log").read_text()[-2000:]
            raise BenchmarkError(f"{process.args!r} exited with {process.returncode}: {output}")
