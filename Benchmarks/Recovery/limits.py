"""Makes this host's disk slower and its page cache smaller, like those of a cloud instance."""

import contextlib
import mmap
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from environment import BenchmarkError

CGROUP = Path("/sys/fs/cgroup")


def run(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, capture_output=True, text=True).stdout.strip()


class Volume:
    """An ext4 file system on a loop device of its own, whose throughput a cgroup limits."""

    def __init__(self, path: Path, device: str) -> None:
        self.path = path
        number = os.stat(device).st_rdev
        self.device = f"{os.major(number)}:{os.minor(number)}"

    def limit(self, rate: int) -> None:
        """Limits reads and writes to so many bytes a second each. 0 removes the limit."""
        if (CGROUP / "blkio").is_dir():
            # In version 1, only the root's limit covers the kernel's writeback.
            for kind in ("read", "write"):
                (CGROUP / f"blkio/blkio.throttle.{kind}_bps_device").write_text(f"{self.device} {rate}")
            return
        own = Path("/proc/self/cgroup").read_text().strip().rpartition("::/")[2]
        if not (limits := CGROUP / own / "io.max").exists():
            raise BenchmarkError("the io controller is not enabled here: use systemd-run --scope -p IOAccounting=yes")
        limits.write_text(f"{self.device} rbps={rate or 'max'} wbps={rate or 'max'}")


@contextlib.contextmanager
def volume(size: int) -> Iterator[Volume]:
    """Needs root."""
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-volume-")))
        image, path = directory / "image", directory / "mount"
        path.mkdir()
        run("fallocate", "--length", size, image)
        device = run("losetup", "--find", "--show", "--direct-io=on", image)
        stack.callback(run, "losetup", "--detach", device)
        run("mkfs.ext4", "-q", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", "-T", "largefile", device)
        run("mount", device, path)
        stack.callback(run, "umount", "--lazy", path)
        created = Volume(path, device)
        stack.callback(created.limit, 0)
        yield created


def available_memory() -> int:
    """The bytes that are free, or that the page cache would give up."""
    lines = Path("/proc/meminfo").read_text().splitlines()
    return next(int(line.split()[1]) << 10 for line in lines if line.startswith("MemAvailable:"))


@contextlib.contextmanager
def page_cache_of(size: int) -> Iterator[None]:
    """Occupies all available memory but so many bytes. The host must have no swap."""
    excess = max(mmap.PAGESIZE, available_memory() - size)
    with mmap.mmap(-1, excess, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE) as balloon:
        # Otherwise every command that is started would have to copy its page tables.
        balloon.madvise(mmap.MADV_DONTFORK)
        yield


def evict(target: Path) -> None:
    """Drops a file, or those below a directory, from the page cache, except what is mapped or not yet written."""
    for path in [target, *target.rglob("*")]:
        with contextlib.suppress(OSError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
