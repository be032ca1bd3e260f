"""Promise 7: without faults there is no alarm, and nothing piles up. Reading a cluster never stops a member from serving."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterator
from pathlib import Path

from ..cluster import Cluster
from ..hosts import Host
from ..world import World
from .agreement import verdict

#: The longest wait for a write that counts as being served. A test machine is busy, so this finds only stalls.
LONGEST_WAIT = 15
#: How far a controller may grow beyond its first measurement.
GROWTH = {"open files": 80, "threads": 40, "MiB of memory": 300}


def _measure(pid: int) -> dict[str, int]:
    status = dict(re.findall(r"(\w+):\s+(\d+)", Path(f"/proc/{pid}/status").read_text()))
    files = len(os.listdir(f"/proc/{pid}/fd"))
    return {"open files": files, "threads": int(status["Threads"]), "MiB of memory": int(status["RssAnon"]) // 1024}


class Oracle:
    def __init__(self, world: World) -> None:
        self._world = world
        self._first_measurements: dict[str, dict[str, int]] = {}

    def check(self) -> None:
        world = self._world
        for host in world.controllers:
            world.insist(7, lambda: self._excess(host))  # noqa: B023
        if not world.is_disturbed:
            world.insist(7, self._alarm)

    def _excess(self, host: Host) -> tuple[str, str] | None:
        with contextlib.suppress(OSError, KeyError):
            if pid := host.service("run"):
                now = _measure(pid)
                first = self._first_measurements.setdefault(host.name, now)
                for name, allowed in GROWTH.items():
                    if now[name] > first[name] + allowed:
                        return (
                            f"controller-grows:{name.split()[-1]}",
                            f"on {host.name}, from {first[name]} to {now[name]} {name}",
                        )
        if not self._world.is_disturbed and (left := os.listdir(host.path("/var/tmp"))):
            return "scratch-files-remain", f"on {host.name}: {left}"
        return None

    def _alarm(self) -> tuple[str, str] | None:
        world = self._world
        for cluster in world.clusters.values():
            if not (checked := verdict(world, cluster)).passes:
                return f"false-alarm:{checked.failure}", f"{cluster.label}: {checked.text}"
        # How fast a test machine is says nothing about the product.
        alerts = [
            alert.name for alert in world.prometheus.firing(world.controllers) if not re.search("Slow|Overloaded", alert.name)
        ]
        return (f"false-alarm:{min(alerts)}", f"these fire: {alerts}") if alerts else None

    @contextlib.contextmanager
    def undisturbed(self, cluster: Cluster, activity: str) -> Iterator[None]:
        """Checks that a healthy cluster keeps its members and keeps serving meanwhile."""
        status = cluster.status()
        is_healthy = not self._world.faults and status.get("phase") == "Running" and "operation" not in status
        members, known = {member.pid for member in cluster.members()}, len(cluster.ledger.writes)
        is_healthy = is_healthy and not self._world.is_disturbed and cluster.writer.serves(2)
        yield
        if not is_healthy:
            return
        cluster.writer.serves(LONGEST_WAIT)
        times = [
            write.acknowledged_at or 0 for write in cluster.ledger.acknowledged(cluster.label) if write.number >= known - 3
        ]
        waits = [later - earlier for earlier, later in zip(times, [*times[1:], self._world.clock.now()], strict=False)]
        if not members <= {member.pid for member in cluster.members()} or max(waits, default=0) > LONGEST_WAIT:
            self._world.report(7, f"reading-stops-a-member:{activity}", f"the longest wait was {max(waits, default=0):.0f} s")
