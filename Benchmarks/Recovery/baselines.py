"""What no restore can avoid: decoding and hashing its files, and starting a member."""

import hashlib
import os
import subprocess
import time
from pathlib import Path

from environment import BenchmarkError, Environment
from meter import children_cpu_seconds
from standalone import Member


def restored_files(environment: Environment, snapshot_index: int) -> list[Path]:
    """The newest snapshot, and the closed WAL segments with later entries. Omitting the open one only lowers the floor."""
    starts = {path: int(path.name[17:33], 16) for path in environment.store.glob("archive/*/*.wal*")}
    first = max(index for index in starts.values() if index <= snapshot_index + 1)
    segments = [path for path, index in starts.items() if index >= first and path.suffix == ".wal"]
    return [max(environment.store.glob("*.snapshot"), key=os.path.getmtime), *sorted(segments)]


def floor_cpu_seconds(environment: Environment, files: list[Path]) -> float:
    """Decodes each file with `age` and `zstd`, or reads it if it is plain, and computes one SHA-256 of the content."""

    def used() -> float:
        return children_cpu_seconds() + time.thread_time()

    before, digest = used(), hashlib.sha256()
    for path in files:
        with path.open("rb") as stored:
            commands = [["age", "-d", "-i", "key.txt"], ["zstd", "-dcf"]] if environment.recipient else []
            source, processes = stored.fileno(), []
            for command in commands:
                process = subprocess.Popen(command, stdin=source, stdout=subprocess.PIPE, cwd=environment.root)
                assert process.stdout
                source = process.stdout.fileno()
                processes.append(process)
            while chunk := os.read(source, 1 << 20):
                digest.update(chunk)
            for process in processes:
                process.communicate()
                if process.returncode != 0:
                    raise BenchmarkError(f"{process.args!r} could not decode {path}")
    return used() - before


def restart_seconds(environment: Environment) -> float:
    """The time from a member's start on the restored data until its first write, without a controller."""
    member, managed = Member(environment, environment.engine), environment.endpoint
    source = f"--from={environment.store}"
    environment.run(environment.program, "restore-files", source, *member.identity, *environment.identity_flags)
    with member:
        seconds = member.start()
    environment.endpoint = managed
    return seconds
