"""What is measured: a store that is a week old, and restores of a small and a large cluster."""

import base64
import dataclasses
import random
import shutil
import time

from aging import AgedStore, rfc3339
from environment import CLUSTER, LATENCY, STORE_URI, BenchmarkError, Environment, wait_for
from meter import MB, Cost
from writer import stored_object

# Seconds of writes for which the archiver is measured.
LOAD_SECONDS = 30
DAYS = 7
# What a store has after so many days.
SEGMENTS, SNAPSHOTS = 22_680, 720
DELETED_KEY = "/registry/namespaces/n0"


@dataclasses.dataclass
class AgedResults:
    first_upload_seconds: float
    backups: Cost
    retention_lag_seconds: float
    archiver: Cost


@dataclasses.dataclass
class RestoreResults:
    snapshot_bytes: int
    archiver: Cost
    written_bytes: int
    from_directory: Cost
    from_bucket: Cost
    preview: Cost
    first_write_seconds: float
    history: Cost
    undelete: Cost
    # Every command that reads the store, including those above.
    readers: list[Cost]


def measure_archiver(environment: Environment, keys: int) -> tuple[Cost, int]:
    """Returns the cost of the controller at 1,000 writes a second, and the bytes that were written."""
    # The first closed segment starts the hourly check of the archive, which would count 120 times too often.
    with environment.measure_controller("a first segment, and the hourly check"):
        environment.write(random.Random(5).choices(range(keys), k=4000))
        environment.lag()
        time.sleep(5)
        wait_until_idle(environment)
    with environment.measure_controller("archiving 1,000 writes a second") as cost:
        written = environment.write(random.Random(3).choices(range(keys), k=1000 * LOAD_SECONDS), rate=1000)
        environment.lag()
    return cost, written


def build_aged_store(environment: Environment, segments: int, snapshots: int) -> None:
    """Leaves the controller stopped, without a spool."""
    environment.bucket.latency = 0
    environment.start()
    environment.apply(archive={}, retention={"keepLast": snapshots})
    for day in range(DAYS + 1):
        environment.write([0] * (segments // DAYS if day else 1), sizes=(10, 10))
        environment.call("kv/compaction", revision=environment.revision(), physical=True)
        environment.run(environment.program, "snapshot", CLUSTER, "--wait")
    environment.lag()
    store = AgedStore(environment.store, f"default/{CLUSTER}/{environment.cluster()['metadata']['uid']}", environment.recipient)
    environment.stop()
    store.rewrite_archive(next(environment.members.glob("*/data/member/wal")))
    # The controller's own first snapshot is left out: its copies would get the names of the next one's.
    store.repeat_snapshots(DAYS + 1, snapshots)
    if (count := len(list(environment.store.glob("*.snapshot")))) != snapshots:
        raise BenchmarkError(f"the aged store has {count} snapshots instead of {snapshots}")
    environment.bucket.rescan()
    # A controller indexes the snapshots that it finds.
    remove_spool(environment)
    environment.start()
    environment.lag()
    wait_for("the index of the snapshots", (environment.store / ".index.json").exists)
    environment.stop()
    remove_spool(environment)
    environment.bucket.latency = LATENCY
    print(f"  The store has {store.entries:,} segments and {snapshots} snapshots.", flush=True)


def remove_spool(environment: Environment) -> None:
    shutil.rmtree(environment.root / "backups")


def aged(environment: Environment, segments: int, snapshots: int) -> AgedResults:
    build_aged_store(environment, segments, snapshots)
    began = time.monotonic()
    environment.start()
    with environment.measure_controller("restart, until the first upload"):
        environment.lag()
    first_upload = time.monotonic() - began

    environment.stop()
    environment.start()
    # The controller lists the archive too when it starts, and the bucket cannot tell whose requests are whose.
    environment.measure_request("restart and backups together", "backups", CLUSTER)
    environment.stop()
    environment.start()
    with environment.measure_controller("restart, until the store is idle"):
        environment.lag()
        wait_until_idle(environment)
    backups = environment.measure_request("first backups after a restart", "backups", CLUSTER)
    newest = environment.cluster()["status"]["backup"]["lastSnapshot"]["uri"]
    environment.measure_request("preview of the newest snapshot", "restore", CLUSTER, "--from", newest, expected=3)
    archiver, _ = measure_archiver(environment, keys=1000)

    # The oldest snapshots all hold the state of the first day. Without them, that day's segments are not needed.
    (oldest,) = [key for key in environment.bucket.keys if f"/{segments // DAYS - 1:016x}-" in key and key.endswith(".wal")]
    lags: list[float] = []
    with environment.measure_controller("retention of a day's segments"):
        environment.apply(archive={}, retention={"keepLast": snapshots - -(-snapshots // (DAYS + 1))})
        wait_for("the grace period", lambda: environment.cluster()["status"]["backup"].get("pendingRemovals"))
        environment.run(environment.program, "backups", CLUSTER, "--apply-retention", "--approve")
        deadline = time.monotonic() + 600
        while not lags or oldest in environment.bucket.index:
            lags.append(environment.lag())
            if time.monotonic() > deadline:
                raise BenchmarkError(f"retention did not remove {oldest} within ten minutes")
    return AgedResults(first_upload, backups, max(lags), archiver)


def wait_until_idle(environment: Environment) -> None:
    """Waits for a second with fewer than five requests."""
    while True:
        before = environment.bucket.traffic
        time.sleep(1)
        if (environment.bucket.traffic - before).requests < 5:
            return


def restores(environment: Environment, scale: float) -> RestoreResults:
    """At a scale of 1, the snapshot has 100 MB, and 50,000 entries follow it."""
    keys, entries = int(12_000 * scale), int(50_000 * scale)
    deleted = base64.b64encode(DELETED_KEY.encode()).decode()
    environment.start()
    environment.apply()
    environment.write(range(keys))
    environment.call("kv/put", key=deleted, value=base64.b64encode(stored_object(b"Namespace", b"", b"n0")).decode())
    environment.apply(archive={})
    environment.lag()
    environment.measure_request("snapshot", "snapshot", CLUSTER, "--wait")
    # Without checkpoints, every command replays all the entries.
    environment.apply(archive={}, suspend=True)
    snapshot_bytes = max(environment.store.glob("*.snapshot")).stat().st_size
    start = rfc3339(time.time())
    generator = random.Random(4)
    with environment.measure_controller("archiving 4,000 writes a second"):
        for _ in range(10):
            environment.write(generator.choices(range(keys), k=entries // 10))
            environment.call("kv/compaction", revision=environment.revision())
        environment.lag()
    target = rfc3339(time.time())
    environment.call("kv/deleterange", key=deleted)
    environment.write([0])
    environment.call("kv/compaction", revision=environment.revision())
    environment.lag()
    print(f"  The snapshot has {snapshot_bytes // MB:,} MB, and {entries:,} entries follow it.", flush=True)

    restore = ("restore-files", "--data-dir", "scratch/restored", "--from")
    from_directory = environment.measure_command("restore-files, directory", *restore, str(environment.store))
    from_bucket = environment.measure_command("restore-files, bucket", *restore, STORE_URI)
    history = environment.measure_request("objects history", "objects", "history", "cm/p0000000", "-n", "n0", "--since", start)
    undelete = environment.measure_request("preview objects undelete", "objects", "undelete", "ns/n0", expected=3)
    readers = [
        history,
        undelete,
        from_directory,
        from_bucket,
        environment.measure_command("verify", "verify", STORE_URI),
        environment.measure_command("rehearse", "rehearse", STORE_URI),
        environment.measure_request("preview --before-delete", "restore", CLUSTER, "--before-delete", DELETED_KEY, expected=3),
    ]
    preview = environment.measure_request("preview --to-time", "restore", CLUSTER, "--to-time", target, expected=3)
    approval, first_write = approve(environment, "--to-time", target)
    count = environment.count_keys()
    if count != keys + 1:
        raise BenchmarkError(f"the restored cluster has {count} keys instead of {keys + 1}")
    snapshots = len(list(environment.store.glob("*.snapshot")))
    environment.apply(archive={})
    wait_for("the restored cluster's first snapshot", lambda: len(list(environment.store.glob("*.snapshot"))) > snapshots)
    wait_until_idle(environment)
    archiver, written = measure_archiver(environment, keys=1000)
    readers += [preview, approval]
    return RestoreResults(
        snapshot_bytes, archiver, written, from_directory, from_bucket, preview, first_write, history, undelete, readers
    )


def approve(environment: Environment, *target: str) -> tuple[Cost, float]:
    """Approves the plan that was shown, and returns its cost and the seconds until the new cluster accepts a write."""
    old_cluster = environment.call("maintenance/status")["header"]["cluster_id"]
    key = base64.b64encode(b"/registry/configmaps/n0/p0000000").decode()

    def is_restored() -> bool:
        environment.endpoint = environment.cluster()["status"]["members"][0]["endpoint"]
        return bool(environment.call("kv/put", key=key, value=key)["header"]["cluster_id"] != old_cluster)

    with environment.spawn(["restore", CLUSTER, *target, "--approve"]) as process:
        with environment.measure_controller("approval, until the first write") as cost:
            wait_for("the restored cluster", is_restored)
        environment.check_exit(process, 0)
    return cost, cost.seconds
