"""Measures how long clients wait during each of the controller's activities, with everything on one slow disk."""

import base64
import contextlib
import os
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import external
import limits
from clients import Clients, Latency
from environment import CLUSTER, Environment, wait_for

# Puts a second, and bytes a second that the disk reads or writes.
RATE = 120
DISK_RATE = 125_000_000
TIMEOUT = 3600
BASELINE = "`etcdctl snapshot save`"


def fill(environment: Environment, size: int) -> int:
    """Writes keys of 2 to 10 KB until the database has so many bytes, and returns their number."""
    keys = 0
    while (missing := size - int(environment.call("maintenance/status")["dbSize"])) > 0:
        count = max(100, min(missing // 10_000, 50_000))
        environment.write(range(keys, keys + count), rate=50_000)
        keys += count
    return keys


class Harm:
    def __init__(self, environment: Environment, volume: limits.Volume, is_external: bool) -> None:
        self.environment = environment
        self.volume = volume
        self.is_external = is_external
        self.results: dict[str, Latency] = {}
        self.backup: dict[str, object] = {}

    def measure(self, size: int) -> dict[str, Latency]:
        environment = self.environment
        if self.is_external:
            external.start_members(environment, flags=[f"--quota-backend-bytes={8 << 30}"])
            wait_for("the members' client URLs", self.client_urls)
            endpoints = self.client_urls()
        else:
            environment.start()
            self.apply()
            environment.stop()
            endpoints = [environment.endpoint]
        keys = fill(environment, size)
        os.sync()
        self.volume.limit(DISK_RATE)
        with contextlib.closing(Clients([partial(str, endpoint) for endpoint in endpoints], keys, RATE)) as self.clients:
            self.run_activities()
        return self.results

    def client_urls(self) -> list[str]:
        return [member["clientURLs"][0] for member in self.environment.call("cluster/member/list")["members"]]

    def run_activities(self) -> None:
        environment = self.environment
        self.during("No controller", partial(time.sleep, 20))
        saved = environment.root / "saved.db"
        self.during(
            BASELINE, partial(environment.run, "etcdctl", "--endpoints", environment.endpoint, "snapshot", "save", str(saved))
        )
        saved.unlink()
        environment.start()
        if self.is_external:
            self.during("Comparison", self.compare_members)
        self.during("Snapshot", partial(self.add, {"archive": {}}, lambda backup: backup["lastSnapshot"]))
        self.during("Preview", self.preview_prefix if self.is_external else self.preview)
        self.during("Replica build", partial(self.add, {"replica": {}}, lambda backup: backup["replica"]["revision"]))
        if not self.is_external:
            self.during("Preview, with a replica", self.preview)
        environment.stop()
        (replica,) = environment.root.rglob(".replica")
        (replica / "checked").unlink()
        limits.evict(replica)
        environment.start()
        self.during(
            "Loading the replica, and a page check", partial(wait_for, "a check", (replica / "checked").exists, TIMEOUT)
        )
        self.during("Verification", self.verify)
        (environment.root / "copy").mkdir(exist_ok=True)
        copy = {"name": "second", "store": {"directory": {"path": f"{environment.root}/copy"}}}
        self.during("Copy", partial(self.add, {"copies": [copy]}, lambda backup: backup["copies"][0]["lastSnapshotTime"]))
        if not self.is_external:
            self.during("Comparison", self.compare_replica)

    def during(self, title: str, activity: Callable[[], object]) -> None:
        limits.evict(self.environment.root / "store")
        with self.clients.measure(title) as self.results[title]:
            activity()

    def apply(self) -> None:
        environment = self.environment
        spec: dict[str, object] = {"backup": environment.backup_spec(**self.backup)} if self.backup else {}
        if self.is_external:
            environment.apply_spec(spec | {"external": {"endpoints": [environment.endpoint]}})
        else:
            environment.apply_managed(spec)

    def wait_for_backup(self, what: str, condition: Callable[[dict[str, Any]], object]) -> None:
        wait_for(what, lambda: condition(self.environment.cluster()["status"]["backup"]), TIMEOUT, interval=0.5)

    def add(self, fields: dict[str, object], is_done: Callable[[dict[str, Any]], object]) -> None:
        self.backup |= fields
        self.apply()
        self.wait_for_backup(", ".join(fields), is_done)

    def compare_members(self) -> None:
        def is_compared() -> bool:
            conditions = self.environment.cluster()["status"]["conditions"]
            return any(condition["type"] == "MemberDiffers" and condition["status"] == "False" for condition in conditions)

        self.apply()
        wait_for("the comparison", is_compared, TIMEOUT, interval=0.5)

    def compare_replica(self) -> None:
        """A single member is compared only with the replica, here by a new snapshot."""
        revision = self.environment.revision()
        self.environment.run(self.environment.program, "snapshot", CLUSTER, "--wait")
        self.wait_for_backup("the comparison", lambda backup: backup["replica"]["lastMatch"]["revision"] >= revision)

    def preview_prefix(self) -> None:
        """The controller cannot replace an external cluster's members, only write keys back."""
        point = ("--to-revision", str(self.environment.revision()))
        self.environment.call("kv/deleterange", key=base64.b64encode(b"/registry/configmaps/n0/p0000000").decode())
        self.environment.preview("--prefix", "/registry/configmaps/n0/", *point)

    def preview(self) -> None:
        self.environment.preview("--to-end")
        self.environment.run(self.environment.program, "restore", CLUSTER, "--cancel")

    def verify(self) -> None:
        """Includes up to a minute until it is due."""
        self.add({"verification": {"schedule": "* * * * *"}}, lambda backup: backup["verification"]["proofs"])
        del self.backup["verification"]
        self.apply()
