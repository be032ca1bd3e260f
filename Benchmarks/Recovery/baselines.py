"""What no restore can avoid: decoding and hashing its files, and starting a member."""

import hashlib
import os
import resource
import shutil
import socket
import subprocess
import time
from pathlib import Path

from environment import BenchmarkError, Environment, etcd_directory, wait_for


def restored_files(environment: Environment, snapshot_index: int) -> list[Path]:
    """The newest snapshot, and the closed WAL segments with later entries. Omitting the open one only lowers the floor."""
    starts = {path: int(path.name[17:33], 16) for path in environment.store.glob("archive/*/*.wal*")}
    first = max(index for index in starts.values() if index <= snapshot_index + 1)
    segments = [path for path, index in starts.items() if index >= first and path.suffix == ".wal"]
    return [max(environment.store.glob("*.snapshot"), key=os.path.getmtime), *sorted(segments)]


def floor_cpu_seconds(environment: Environment, files: list[Path]) -> float:
    """Decodes each file with `age` and `zstd`, or reads it if it is plain, and computes one SHA-256 of the content."""

    def used() -> float:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return children.ru_utime + children.ru_stime + time.thread_time()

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
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        client, peer = (f"http://127.0.0.1:{listener.getsockname()[1]}" for listener in (first, second))
    data = environment.root / "restarted"
    flags = [f"--data-dir={data}", "--name=m", f"--initial-cluster=m={peer}", f"--initial-advertise-peer-urls={peer}"]
    environment.run(environment.program, "restore-files", f"--from={environment.store}", *flags, *environment.identity_flags)
    flags += [f"--listen-peer-urls={peer}", f"--listen-client-urls={client}", f"--advertise-client-urls={client}"]
    flags += [f"--quota-backend-bytes={8 << 30}"]
    program = [str(etcd_directory() / "etcd")] if environment.engine == "etcd" else [environment.program, "member"]
    managed, environment.endpoint = environment.endpoint, client
    with subprocess.Popen([*program, *flags], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as member:
        try:
            seconds = wait_for("the restarted member", lambda: environment.call("kv/put", key="aw==")["header"], timeout=120)
        finally:
            member.kill()
            environment.endpoint = managed
    shutil.rmtree(data)
    return seconds
