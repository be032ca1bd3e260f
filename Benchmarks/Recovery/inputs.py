"""Large snapshots and data directories, written by etcd."""

import dataclasses
import hashlib
import math
import os
import random
import struct
from pathlib import Path

import writer
from environment import Environment
from standalone import Member

# etcd then keeps little of its log, in memory and on disk.
FAST_FLAGS = ["--unsafe-no-fsync", "--snapshot-count=1000", "--max-wals=1"]


@dataclasses.dataclass(frozen=True)
class Input:
    name: str
    title: str
    keys: int
    sizes: tuple[int, int]
    # Otherwise it is a data directory whose WAL has no entries.
    is_snapshot: bool
    # The share of the rows that a compaction would remove.
    history: float = 0
    # Whether as much history was compacted before. Its pages were used again, so the file is not in the order of its rows.
    was_compacted: bool = False

    def scaled(self, scale: float) -> "Input":
        return dataclasses.replace(self, keys=max(1000, int(self.keys * scale)))

    def provide(self, environment: Environment, directory: Path) -> Path:
        """Generates it, unless the directory has it from an earlier run."""
        path = directory / f"{self.name}-{self.keys}{'.snapshot' if self.is_snapshot else ''}"
        if path.exists():
            return path
        print(f"  Generating {path}", flush=True)
        with Member(environment, "etcd") as member:
            member.start(*FAST_FLAGS)
            self.write(environment)
            member.stop()
            result = member.database.rename(environment.root / "generated.db")
        append_checksum(result)
        if not self.is_snapshot:
            environment.run("etcdutl", "snapshot", "restore", str(result), *member.identity)
            result.unlink()
            result = member.data
        result.rename(path)
        return path

    def write(self, environment: Environment) -> None:
        generator, batch = random.Random(6), writer.largest_batch(self.sizes)
        transactions = round(self.keys * self.history / (1 - self.history) / batch)

        def overwrite() -> None:
            keys = (key for _ in range(transactions) for key in generator.sample(range(self.keys), batch))
            environment.write(keys, math.inf, self.sizes, batch)

        environment.write(range(self.keys), math.inf, self.sizes, batch)
        if self.was_compacted:
            overwrite()
            environment.call("kv/compaction", revision=environment.revision(), physical=True)
        overwrite()


def append_checksum(database: Path) -> None:
    """Makes a stopped member's database what `etcdctl snapshot save` would have written, without copying it."""
    with database.open("r+b") as file:
        (page_size,) = struct.unpack("<I", os.pread(file.fileno(), 4, 24))
        # Each of bbolt's two meta pages has the number of pages in use, which never falls.
        pages = max(struct.unpack("<Q", os.pread(file.fileno(), 8, meta * page_size + 56))[0] for meta in (0, 1))
        file.truncate(pages * page_size)
        file.write(hashlib.file_digest(file, "sha256").digest())
