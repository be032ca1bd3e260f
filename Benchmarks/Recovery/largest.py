"""Follows one very large member through backups and restores, with less page cache than data."""

import contextlib
import math
import os
import shutil
import signal
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import limits
from clients import Clients
from environment import CLUSTER, BenchmarkError, Environment, wait_for
from harm import RATE, TIMEOUT, fill
from meter import MB, heap_bytes

# Seconds. kube-apiserver compacts every five minutes, to the revision of its last compaction.
COMPACTION_INTERVAL = 120


def start_time(pid: int) -> float:
    """When a process began, by the monotonic clock."""
    ticks = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19])
    return ticks / os.sysconf("SC_CLK_TCK") - time.clock_gettime(time.CLOCK_BOOTTIME) + time.monotonic()


class Largest:
    def __init__(self, environment: Environment) -> None:
        self.environment = environment
        self.rows: dict[str, float] = {}
        self.heap = 0

    def measure(self, size: int) -> None:
        environment = self.environment
        self.quota = f"{math.ceil(size * 1.5 / 1e9)}Gi"
        environment.start()
        self.apply()
        environment.stop()
        self.keys = fill(environment, size)
        os.sync()
        with contextlib.closing(Clients([self.endpoint], self.keys, RATE)) as self.clients, self.compacting():
            with limits.page_cache_of(size * 2 // 3 + 500 * MB):
                self.run_steps()
            # The new members would have hosts of their own, so the three get all of this one's memory.
            self.during(
                "Two more members", partial(environment.run, environment.program, "scale", CLUSTER, "--replicas", "3", "--wait")
            )
        self.rows["The controller's peak heap, MB"] = self.heap / MB

    def run_steps(self) -> None:
        environment = self.environment
        self.during("No controller", partial(time.sleep, COMPACTION_INTERVAL))
        environment.start()
        self.apply(archive={})
        self.during("First snapshot", self.wait_for_snapshot)
        self.apply(archive={}, replica={})
        self.during("Replica build", self.wait_for_replica)
        self.during(
            "Until the replica is compared", partial(self.wait_for, "a match", lambda backup: backup["replica"]["lastMatch"])
        )
        self.during("Preview", partial(environment.preview, "--to-end"))
        self.restore("Warm restore", "--to-end", is_warm=True)

        self.during("Snapshot and replica after it", self.wait_for_replica)
        os.kill(self.member()["pid"], signal.SIGSTOP)
        wait_for("the loss of quorum", lambda: environment.cluster()["status"]["phase"] == "QuorumLost", interval=0.5)
        began = time.monotonic()
        environment.preview()
        self.record("Preview without quorum, s", time.monotonic() - began)
        self.restore("Restore without quorum", is_warm=True)

        self.apply(archive={})
        self.during("Snapshot after it", self.wait_for_snapshot)
        self.during("Cold preview", partial(environment.preview, "--to-end"))
        self.restore("Cold restore after its preview", "--to-end", is_warm=False)

    def apply(self, **backup: object) -> None:
        spec: dict[str, object] = {"storage": {"quota": self.quota}}
        if backup:
            spec["backup"] = self.environment.backup_spec(**backup, compression="zstd", retention={"keepLast": 1})
        self.environment.apply_managed(spec)

    def member(self) -> dict[str, Any]:
        return dict(self.environment.cluster()["status"]["members"][0])

    def endpoint(self) -> str:
        with contextlib.suppress(OSError):
            self.environment.endpoint = self.member()["endpoint"]
        return self.environment.endpoint

    def timeline(self) -> str:
        return f"{int(self.clients.puts[-1].cluster_id):x}"

    def wait_for(self, what: str, condition: Callable[[dict[str, Any]], object]) -> None:
        wait_for(what, lambda: condition(self.environment.cluster()["status"]["backup"]), TIMEOUT, interval=0.5)

    def wait_for_snapshot(self) -> None:
        self.wait_for("a snapshot", lambda backup: backup["lastSnapshot"]["clusterID"] == self.timeline())

    def wait_for_replica(self) -> None:
        def is_current(backup: dict[str, Any]) -> bool:
            return bool(backup["replica"]["timelineID"] == self.timeline() and backup["replica"]["lagSeconds"] < 10)

        self.wait_for("the replica", is_current)

    def record(self, title: str, value: float) -> None:
        self.rows[title] = value
        print(f"  {title:60}{value:6.1f}", flush=True)

    def during(self, title: str, activity: Callable[[], object]) -> None:
        with self.clients.measure(title) as latency:
            activity()
        self.rows[f"{title}, s"] = latency.duration
        self.rows[f"{title}, longest put, ms"] = latency.longest * 1000

    def restore(self, title: str, *target: str, is_warm: bool) -> None:
        """Approves the plan that was shown."""
        environment, old, began = self.environment, self.clients.puts[-1].cluster_id, time.monotonic()
        with environment.spawn(["restore", CLUSTER, *target, "--approve"]) as process:
            wait_for("the restored cluster", lambda: self.clients.puts[-1].cluster_id != old or process.poll(), TIMEOUT)
            environment.check_exit(process, 0)
        first_write = next(put.done for put in self.clients.puts if put.done > began and put.cluster_id != old)
        self.record(f"{title}, approval to first write, s", first_write - began)
        self.record(f"{title}, of which etcd's start, s", first_write - start_time(self.member()["pid"]))
        if ("/.replica" in (environment.root / "command.log").read_text()) != is_warm:
            raise BenchmarkError(f"{title}: the replica was {'not ' if is_warm else ''}used")
        count = environment.count_keys()
        if count != self.keys:
            raise BenchmarkError(f"the restored cluster has {count} keys instead of {self.keys}")
        shutil.rmtree(environment.members / "removed")
        os.sync()
        # The puts that the outage has delayed are not the next step's.
        time.sleep(2 * Clients.MAX_BACKLOG)

    @contextlib.contextmanager
    def compacting(self) -> Iterator[None]:
        """Compacts as kube-apiserver does, and samples the controller's heap."""
        stopped = threading.Event()

        def run() -> None:
            revision, due = self.environment.revision(), 0.0
            while not stopped.wait(0.5):
                with contextlib.suppress(OSError, LookupError, ValueError):
                    if controller := self.environment.controller:
                        self.heap = max(self.heap, heap_bytes(controller.pid))
                    if time.monotonic() >= due:
                        due = time.monotonic() + COMPACTION_INTERVAL
                        self.environment.call("kv/compaction", revision=revision)
                        revision = self.environment.revision()

        threading.Thread(target=run, daemon=True).start()
        try:
            yield
        finally:
            stopped.set()
