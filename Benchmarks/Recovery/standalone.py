"""One member without a controller."""

import shutil
import socket
import subprocess
import time
from typing import Self

from environment import BenchmarkError, Environment, etcd_directory, wait_for


class Member:
    """Once it has started, it is the environment's endpoint. The end of its `with` block kills it, and removes its data."""

    def __init__(self, environment: Environment, engine: str) -> None:
        with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
            self.client, self.peer = (f"http://127.0.0.1:{listener.getsockname()[1]}" for listener in (first, second))
        self.environment = environment
        self.program = [str(etcd_directory() / "etcd")] if engine == "etcd" else [environment.program, "member"]
        self.data = environment.root / "standalone"
        self.database = self.data / "member/snap/db"
        # The flags that a restore needs too.
        self.identity = [f"--data-dir={self.data}", "--name=m", f"--initial-cluster=m={self.peer}"]
        self.identity += [f"--initial-advertise-peer-urls={self.peer}"]
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.data, ignore_errors=True)

    def start(self, *flags: str) -> float:
        """Returns the seconds from exec until the first write, which is to the key `k`."""
        environment = self.environment
        environment.endpoint = self.client
        command = [
            *self.program,
            *self.identity,
            *flags,
            f"--listen-peer-urls={self.peer}",
            f"--quota-backend-bytes={64 << 30}",
        ]
        command += [f"--{kind}-client-urls={self.client}" for kind in ("listen", "advertise")]
        with (environment.root / "member.log").open("ab") as log:
            began = time.monotonic()
            process = self.process = subprocess.Popen(command, env=environment.variables, stdout=log, stderr=log)

        def has_written() -> object:
            if process.poll() is not None:
                raise BenchmarkError(f"the member exited with {process.returncode}")
            return environment.call("kv/put", key="aw==")["header"]

        wait_for("the member's first write", has_written, interval=0.01)
        return time.monotonic() - began

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait()

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
