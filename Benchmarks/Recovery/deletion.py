"""Measures what archiving one large deletion costs an external cluster, next to a plain watch of it."""

import base64
import dataclasses
import json
import os
import statistics
import subprocess
import time
from pathlib import Path

from environment import BenchmarkError, Environment, wait_for
from external import protect, start_members, wait_for_upload
from meter import cpu_seconds

KEYS, KEYS_IN_TRANSACTION, ROUNDS = 50_000, 125, 5
PREFIX = b"/scheduler/jobs/finished/tenant-a/"
# Both kinds of round are measured for this long, so that they include the same idle load.
ROUND_SECONDS = 4
# The default of `spec.backup.archive.maxLag`.
MAX_LAG_SECONDS = 5


@dataclasses.dataclass
class DeletionResults:
    # The medians of the members' CPU time for the deletion and its delivery.
    plain_cpu_seconds: float
    archived_cpu_seconds: float
    # The longest time from the deletion's response until it was in the bucket.
    lag_seconds: float


def text(value: bytes) -> str:
    return base64.b64encode(value).decode()


def fill(environment: Environment) -> None:
    for first in range(0, KEYS, KEYS_IN_TRANSACTION):
        numbers = range(first, first + KEYS_IN_TRANSACTION)
        puts = [{"requestPut": {"key": text(b"%s%07d" % (PREFIX, number)), "value": text(b"v")}} for number in numbers]
        environment.call("kv/txn", success=puts)


def delete(environment: Environment) -> int:
    """Returns the revision of the deletion."""
    response = environment.call("kv/deleterange", key=text(PREFIX), range_end=text(PREFIX[:-1] + b"0"))
    if int(response["deleted"]) != KEYS:
        raise BenchmarkError(f"the deletion failed: {json.dumps(response)}")
    return int(response["header"]["revision"])


def watch(environment: Environment, revision: int) -> None:
    etcdctl = Path(os.environ.get("QUORATE_ETCD_35", ".tools/etcd-3.5"), "etcdctl")
    command = [str(etcdctl), f"--endpoints={environment.endpoint}", "watch", "--prefix", "/", f"--rev={revision}"]
    events = environment.root / "events"
    with events.open("wb") as output, subprocess.Popen(command, stdout=output) as process:
        try:
            wait_for("the plain watch", lambda: events.stat().st_size > 0)
        finally:
            process.terminate()


def run_round(environment: Environment, members: list[subprocess.Popen[bytes]], is_archived: bool) -> tuple[float, float]:
    """Returns the members' CPU seconds, and the seconds until the deletion was delivered."""
    fill(environment)
    wait_for_upload(environment)
    if not is_archived:
        environment.stop()
    time.sleep(1)
    before, began = sum(cpu_seconds(member.pid) for member in members), time.monotonic()
    revision = delete(environment)
    deleted = time.monotonic()
    if is_archived:
        wait_for_upload(environment)
    else:
        watch(environment, revision)
    lag = time.monotonic() - deleted
    time.sleep(max(0, began + ROUND_SECONDS - time.monotonic()))
    used = sum(cpu_seconds(member.pid) for member in members) - before
    print(f"  {'Archived' if is_archived else 'Watched'} after {lag:.1f} s, for {used:.2f} CPU s of the members.", flush=True)
    if not is_archived:
        environment.start()
    return used, lag


def measure(environment: Environment) -> DeletionResults:
    """Raises an error if the deletion is archived later than `maxLag`, or for more than twice the CPU time."""
    # With one member, replicating the deletion does not hide the cost of the watch.
    members = start_members(environment, count=1)
    protect(environment)
    plain, archived = [], []
    for _ in range(ROUNDS):
        archived.append(run_round(environment, members, is_archived=True))
        plain.append(run_round(environment, members, is_archived=False))
    results = DeletionResults(
        plain_cpu_seconds=statistics.median(used for used, _ in plain),
        archived_cpu_seconds=statistics.median(used for used, _ in archived),
        lag_seconds=max(lag for _, lag in archived),
    )
    if results.lag_seconds > MAX_LAG_SECONDS or results.archived_cpu_seconds > 2 * results.plain_cpu_seconds:
        raise BenchmarkError(f"the large deletion missed its goals: {results}")
    return results
