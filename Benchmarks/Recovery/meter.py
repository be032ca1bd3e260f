"""Measures the time, memory, scratch space and bucket traffic of one process."""

import contextlib
import dataclasses
import os
import resource
import stat
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from bucket import Bucket, Traffic

MB = 1_000_000


@dataclasses.dataclass
class Cost:
    seconds: float = 0
    cpu_seconds: float = 0
    # Peaks, in bytes. The heap is anonymous memory: it excludes mapped files, which the kernel can evict.
    heap: int = 0
    scratch: int = 0
    traffic: Traffic = dataclasses.field(default_factory=Traffic)

    def __str__(self) -> str:
        return (
            f"{self.seconds:6.1f} s {self.cpu_seconds:6.1f} CPU s {self.traffic.requests:5} requests, MB: "
            f"heap {self.heap // MB:4} scratch {self.scratch // MB:5} "
            f"down {self.traffic.downloaded // MB:5} up {self.traffic.uploaded // MB:5}"
        )


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def children_cpu_seconds() -> float:
    """Of the children that have been reaped."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def heap_bytes(pid: int) -> int:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) << 10 for line in lines if line.startswith("RssAnon:")), 0)


def scratch_bytes(pid: int, directories: list[Path]) -> int:
    """The size of the files in the directories, and of those without a name that the process has open."""
    named = {Path(folder, name) for directory in directories for folder, _, names in os.walk(directory) for name in names}
    sizes = {}
    for path in [*Path(f"/proc/{pid}/fd").iterdir(), *named]:
        with contextlib.suppress(OSError):
            info = path.stat()
            if stat.S_ISREG(info.st_mode) and (info.st_nlink == 0 or path in named):
                sizes[info.st_ino] = info.st_blocks * 512
    return sum(sizes.values())


@contextlib.contextmanager
def measure(title: str, pid: int, bucket: Bucket, scratch: list[Path]) -> Iterator[Cost]:
    """Prints the cost of the block. The process must not be reaped before the block ends. The block may add CPU time."""
    cost, done = Cost(), threading.Event()

    def sample() -> None:
        while not done.wait(0.1):
            with contextlib.suppress(OSError):
                cost.heap = max(cost.heap, heap_bytes(pid))
                cost.scratch = max(cost.scratch, scratch_bytes(pid, scratch))

    began, cpu_before, traffic_before = time.monotonic(), cpu_seconds(pid), bucket.traffic
    threading.Thread(target=sample, daemon=True).start()
    try:
        yield cost
    finally:
        done.set()
    cost.seconds = time.monotonic() - began
    cost.cpu_seconds += cpu_seconds(pid) - cpu_before
    cost.traffic = bucket.traffic - traffic_before
    print(f"  {title:40}{cost}", flush=True)
