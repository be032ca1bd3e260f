"""Measures the longest restore to the latest point that a disaster between two scheduled snapshots would need."""

import os
import random
import shutil

from environment import CLUSTER, Environment
from meter import MB

RATE = 4000


def measure(environment: Environment, scale: float, interval: int, has_checkpoints: bool) -> float:
    """Writes for `interval` seconds after a snapshot, as `scenarios.restores` does, and returns the worst time in seconds.

    The recovery time peaks just before a snapshot completes, and at the end. The store is copied at each of those points, and
    the copies are restored after the writer has stopped.
    """
    keys, batch = int(12_000 * scale), int(5_000 * scale)
    bucket = environment.bucket
    copies: list[str] = []

    def copy_store() -> None:
        copies.append(f"copy{len(copies)}/{CLUSTER}")
        with bucket.lock:
            shutil.copytree(environment.store, bucket.objects / copies[-1], copy_function=os.link)

    def copy_before_snapshot(key: str) -> None:
        # A restore uses a snapshot as soon as its file is there, also without its manifest.
        if (bucket.objects / key).parent == environment.store and key.endswith(".snapshot"):
            copy_store()

    environment.start()
    environment.apply()
    environment.write(range(keys))
    environment.apply(archive={})
    environment.lag()
    environment.run(environment.program, "snapshot", CLUSTER, "--wait")
    environment.apply(archive={}, suspend=not has_checkpoints)
    bucket.before_publish = copy_before_snapshot
    generator = random.Random(4)
    with environment.measure_controller(f"archiving 4,000 writes a second for {interval} s"):
        for written in range(0, RATE * interval, batch):
            environment.write(generator.choices(range(keys), k=min(batch, RATE * interval - written)), rate=RATE)
            environment.call("kv/compaction", revision=environment.revision())
        environment.lag()
    environment.stop()
    copy_store()
    bucket.rescan()
    size = max(path.stat().st_size for path in environment.store.glob("*.snapshot"))
    print(f"  {len(copies) - 1} snapshots were taken meanwhile. The largest in the store has {size // MB:,} MB.", flush=True)

    restore = ("restore-files", "--data-dir", "scratch/restored", "--from")
    return max(
        environment.measure_command(f"restore-files, {copy}", *restore, f"s3://backups/{copy}").seconds for copy in copies
    )
