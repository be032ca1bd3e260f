"""Measures what archiving costs an etcd cluster that the controller does not run."""

import dataclasses
import os
import random
import socket
import statistics
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from environment import Environment, wait_for
from meter import cpu_seconds

RATE, ROUND_SECONDS, ROUNDS = 1000, 20, 3


@dataclasses.dataclass
class ExternalResults:
    # The median over the rounds of the members' CPU time with the controller, divided by that without it.
    cpu_ratio: float = 0
    lag_seconds: float = 0
    heap: int = 0


def start_members(environment: Environment, count: int = 3, flags: Sequence[str] = ()) -> list[subprocess.Popen[bytes]]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]
    urls = [f"http://127.0.0.1:{listener.getsockname()[1]}" for listener in sockets]
    for listener in sockets:
        listener.close()
    etcd = Path(os.environ.get("QUORATE_ETCD_35", ".tools/etcd-3.5"), "etcd")
    cluster = ",".join(f"m{number}={urls[3 + number]}" for number in range(count))
    members = []
    for number in range(count):
        own = [f"--name=m{number}", f"--data-dir={environment.members}/{number}", f"--initial-cluster={cluster}"]
        own += [f"--{kind}-client-urls={urls[number]}" for kind in ("listen", "advertise")]
        own += [f"--{kind}-peer-urls={urls[3 + number]}" for kind in ("listen", "initial-advertise")]
        members.append(subprocess.Popen([etcd, *own, *flags], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    environment.endpoint = urls[0]
    wait_for("a leader", lambda: environment.call("maintenance/status")["leader"])
    return members


def wait_for_upload(environment: Environment) -> float:
    revision = environment.revision()
    return wait_for("a revision to reach the bucket", lambda: environment.bucket.archived_index >= revision)


def load(environment: Environment, members: list[subprocess.Popen[bytes]]) -> float:
    """Returns the CPU seconds that the members take for one round."""
    before = sum(cpu_seconds(member.pid) for member in members)
    environment.write(random.Random(3).choices(range(1000), k=RATE * ROUND_SECONDS), rate=RATE)
    return sum(cpu_seconds(member.pid) for member in members) - before


def protect(environment: Environment) -> None:
    """Starts a controller that archives the members, and waits for its first snapshot."""
    spec: dict[str, object] = {"external": {"endpoints": [environment.endpoint]}, "backup": environment.backup_spec(archive={})}
    environment.start()
    environment.apply_spec(spec)
    wait_for("the first snapshot", lambda: environment.cluster()["status"]["backup"]["lastSnapshot"])


def measure(environment: Environment) -> ExternalResults:
    members = start_members(environment)
    protect(environment)
    load(environment, members)
    results, ratios = ExternalResults(), []
    for _ in range(ROUNDS):
        wait_for_upload(environment)
        environment.call("kv/compaction", revision=environment.revision(), physical=True)
        with environment.measure_controller("archiving 1,000 writes a second") as cost, ThreadPoolExecutor() as pool:
            archived = pool.submit(load, environment, members)
            while not archived.done():
                results.lag_seconds = max(results.lag_seconds, wait_for_upload(environment))
                time.sleep(0.1)
        results.heap = max(results.heap, cost.heap)
        wait_for_upload(environment)
        environment.stop()
        environment.call("kv/compaction", revision=environment.revision(), physical=True)
        ratios.append(archived.result() / load(environment, members))
        print(f"  The members took {archived.result():.1f} CPU s, {ratios[-1]:.2f} times as much as without it.", flush=True)
        environment.start()
        with environment.measure_controller("catching up"):
            wait_for_upload(environment)
    results.cpu_ratio = statistics.median(ratios)
    return results
