"""Hosts made of namespaces, each with its own processes, address and disks, on a bridge that has no link to this machine."""

from __future__ import annotations

import contextlib
import fcntl
import http.client
import json
import os
import shlex
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from .plan import Json
from .support import REPOSITORY, Clock, SetupError, timestamp, wait_for

#: A file system that all hosts see: the programs, the file server's volumes, Git and the logs.
SHARED = Path("/srv")
#: The address of the test itself, which is also the S3 server's.
GATEWAY = "10.0.0.1"
#: A second address of the test, which is never cut off.
WITNESS = "10.0.0.2"
UNSHARE = ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "--kill-child"]
#: The exit code of a command that was still running at its deadline.
TIMED_OUT = 124
_CLOCK_OFFSET = SHARED / "clock"
_EXT4_SHUTDOWN, _NO_LOG_FLUSH = 0x8004587D, 2

#: "current" is the program under test.
Release = Literal["current", "previous"]


@dataclass(frozen=True)
class Programs:
    """The programs that a run uses."""

    quorate: Path
    #: The release that a plan with an upgrade starts on.
    previous: Path
    etcd_directory: Path


@dataclass(frozen=True)
class Result:
    code: int
    output: str
    errors: str

    @property
    def text(self) -> str:
        return self.output + self.errors

    def __str__(self) -> str:
        lines = (self.errors or self.output).strip().splitlines()
        return f"exit {self.code}: {' '.join(lines[-3:])[:600]}"


def system(*words: str | Path) -> str:
    """Runs a program outside the hosts. Raises SetupError if it fails."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False, text=True)
    if done.returncode:
        raise SetupError(f"{shlex.join(map(str, words))}: {done.stderr.strip()}")
    return done.stdout


def prepare_namespaces(programs: Programs, logs: Path) -> None:
    """Sets up the shared file system and the bridge. Everything is in memory, and ends with the run's namespaces."""
    if os.getppid() != 1:
        raise SetupError("a run must have namespaces of its own")
    if REPOSITORY.is_relative_to(SHARED):
        raise SetupError(f"a run hides {SHARED}; move the checkout elsewhere")
    staging = Path(tempfile.mkdtemp())
    system("mount", "-n", "-t", "tmpfs", "-o", "mode=755,size=90%", "tmpfs", staging)
    for name in ("bin", "current", "previous", "logs", "disks", "volumes", "stores", "git", "secrets", "scratch"):
        (staging / name).mkdir()
    sources = {"current/quorate": programs.quorate, "previous/quorate": programs.previous}
    sources |= {f"bin/{name}": programs.etcd_directory / name for name in ("etcd", "etcdctl")}
    sources["bin/weed"] = REPOSITORY / ".tools/seaweedfs-4.48/weed"
    for name, source in sources.items():
        (staging / name).touch()
        system("mount", "-n", "--bind", "-o", "ro", source, staging / name)
    for name in ("boot", "systemctl", "sudo"):
        shutil.copy(Path(__file__).with_name("host.sh"), staging / "bin" / name)
    system("clang", "-shared", "-fPIC", "-o", staging / "bin/clock.so", Path(__file__).with_name("clock.c"))
    system("mount", "-n", "--bind", logs, staging / "logs")
    system("mount", "-n", "--move", staging, SHARED)
    system("mount", "-n", "--make-rshared", SHARED)
    staging.rmdir()
    addresses = [f"address add {address}/24 dev br0" for address in (GATEWAY, WITNESS)]
    for command in ("link set lo up", "link add name br0 up type bridge", *addresses):
        system("ip", *command.split())
    # A bridge otherwise takes the address of one of its ports, and changes it when that host goes down.
    system("ip", "link", "set", "br0", "address", "02:00:00:00:00:01")


def set_clock(clock: Clock, offset: int) -> None:
    """Sets the clock of the test and of all hosts. The file is changed in place, because processes have mapped it."""
    clock.offset = offset
    _CLOCK_OFFSET.touch()
    with _CLOCK_OFFSET.open("r+b") as file:
        file.write(struct.pack("l", offset))


class Host:
    def __init__(self, name: str, number: int, clock: Clock, release: Release) -> None:
        self.name = name
        #: The `quorate` that is installed. Running processes keep theirs when it changes.
        self.release = release
        self.address = f"10.0.0.{10 + number}"
        #: The label with which it joins, if any.
        self.zone = ""
        self._number = number
        self._clock = clock
        self._images = SHARED / "disks" / name
        self._unshare: subprocess.Popen[str] | None = None
        self._init = 0
        self._boots = 0
        self._firewall = ""
        #: Keeps a change of the firewall, which has a thread of its own, apart from a boot or a power cut.
        self._power = threading.RLock()
        self.format_disks()
        self.boot()

    @property
    def is_up(self) -> bool:
        return self._unshare is not None

    def format_disks(self) -> None:
        for suffix, size in ((".etc", 64 << 20), (".var", 24 << 30)):
            image = self._images.with_suffix(suffix)
            with image.open("wb") as file:
                file.truncate(size)
            options = "lazy_itable_init=1,lazy_journal_init=1,nodiscard"
            system("mkfs.ext4", "-q", "-m0", "-N20000", "-Jsize=16", "-E", options, image)

    def boot(self) -> None:
        """Starts the host and its enabled services."""
        with self._power:
            if not self.is_up:
                self._boot()

    def _boot(self) -> None:
        words = [*UNSHARE, "--propagation", "slave", str(SHARED / "bin/boot"), self.name, str(self._images)]
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        assert process.stdout
        if (line := process.stdout.readline().strip()) != "ready":
            raise SetupError(f"the host {self.name} does not boot: {line}")
        self._unshare = process
        self._init = next(pid for pid, parent in _parents() if parent == process.pid)
        self._boots += 1
        link = f"v{self._number}-{self._boots} up master br0 type veth peer name eth0 address 02:00:00:00:01:{self._number:02x}"
        system("ip", *f"link add name {link} netns {self._init}".split())
        self.require(
            "sh", "-ec", f"ip address add {self.address}/24 dev eth0; ip link set eth0 up; ip route add default dev eth0"
        )
        self.set_firewall(self._firewall)
        self.require("systemctl", "default")

    def set_firewall(self, commands: str) -> None:
        """Runs nftables commands in the host's network namespace, now and at each boot."""
        with self._power:
            self._firewall = commands
            if commands and self.is_up:
                self.require("nft", commands)

    def cut_power(self) -> None:
        """Kills every process, and drops the writes that were not synced."""
        with self._power:
            self._cut_power()

    def _cut_power(self) -> None:
        if not self._unshare:
            return
        self.run("bash", "-c", "kill -KILL -1")
        for mount_point in ("/run/system", "/var"):
            descriptor = os.open(self.path(mount_point), os.O_RDONLY)
            if os.major(os.fstat(descriptor).st_dev) != 7:
                raise SetupError(f"{mount_point} of {self.name} is not a loop device, so it must not be shut down")
            fcntl.ioctl(descriptor, _EXT4_SHUTDOWN, struct.pack("I", _NO_LOG_FLUSH))
            os.close(descriptor)
        process, self._unshare = self._unshare, None
        os.kill(self._init, signal.SIGKILL)
        process.communicate()
        self._init = 0
        # The kernel detaches a loop device after its last mount is gone. Until then, a mount would get the dead file system.
        images = [self._images.with_suffix(suffix) for suffix in (".etc", ".var")]
        if not wait_for(lambda: not any(system("losetup", "--associated", image) for image in images), 60, 0.05):
            raise SetupError(f"the disks of {self.name} stay mounted")

    def path(self, path: str) -> Path:
        """Where the test finds a file of this host, while that is up."""
        return Path(f"/proc/{self._init}/root{path}")

    def write(self, path: str, text: str) -> None:
        self.write_all({path: text})

    def write_all(self, files: dict[str, str]) -> None:
        """Replaces each file atomically, and syncs the disks."""
        for path, text in files.items():
            target = self.path(path)
            target.parent.mkdir(parents=True, exist_ok=True)
            temporary = target.with_name(f".{target.name}.new")
            temporary.write_text(text)
            temporary.rename(target)
        self.sync()

    def sync(self) -> None:
        self.require("sync", "-f", "/run/system", "/var")

    def processes(self) -> Iterator[tuple[int, list[str]]]:
        """The ID, as the test sees it, and the arguments of each process."""
        if not self.is_up:
            return
        with contextlib.suppress(OSError):
            namespace = os.readlink(f"/proc/{self._init}/ns/pid")
            for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
                with contextlib.suppress(OSError):
                    if os.readlink(f"/proc/{pid}/ns/pid") == namespace:
                        yield pid, Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")[:-1]

    def service(self, subcommand: str) -> int | None:
        """The process of `quorate run` or `quorate agent`."""
        return next((pid for pid, words in self.processes() if words[:2] == ["quorate", subcommand]), None)

    def get(self, path: str) -> Json:
        """A document of the controller's API, or {}. It costs far less than a command."""
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException), socket.socket(socket.AF_UNIX) as link:
            link.settimeout(60)
            link.connect(str(self.path("/run/quorate/quorate.sock")))
            connection = http.client.HTTPConnection("localhost")
            connection.sock = link
            connection.request("GET", f"/apis/quorate.dev/v1alpha1/{path}")
            response = connection.getresponse()
            return json.loads(response.read()) if response.status == 200 else {}
        return {}

    def start(self, *words: str) -> subprocess.Popen[bytes]:
        environment = {
            "PATH": f"{SHARED}/{self.release}:{SHARED}/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": "/var/home",
            "TMPDIR": "/var/tmp",
            # The ports that a host has given out would otherwise be in /tmp, which all hosts and runs share.
            "XDG_RUNTIME_DIR": "/run/quorate",
            "NO_COLOR": "1",
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": "testsecret",
            "PLANTED_BUG": os.environ.get("PLANTED_BUG", ""),
        }
        enter = ["nsenter", "--target", str(self._init), "--net", "--mount", "--uts", "--pid", "env", "-C", "/var/home"]
        if self._clock.offset:
            enter += [f"LD_PRELOAD={SHARED}/bin/clock.so", f"CLOCK_OFFSET={_CLOCK_OFFSET}"]
        return subprocess.Popen(
            [*enter, *words],
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )

    def run(
        self, *words: str, timeout: float = 120, meanwhile: Callable[[subprocess.Popen[bytes]], None] | None = None
    ) -> Result:
        """Runs a command as root. `meanwhile` is called once it has started."""
        if not self.is_up:
            return Result(255, "", f"the host {self.name} is down")
        began, started = self._clock.now(), time.monotonic()
        process = self.start(*words)
        if meanwhile:
            meanwhile(process)
        try:
            output, errors = process.communicate(timeout=timeout)
            code = process.returncode
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            (output, errors), code = process.communicate(), TIMED_OUT
        result = Result(code, output.decode(errors="replace"), errors.decode(errors="replace"))
        with (SHARED / "logs/commands.log").open("a") as log:
            shown = result.errors if "json" in words else result.text
            seconds = time.monotonic() - started
            log.write(f"{timestamp(began)} {self.name}$ {shlex.join(words)}\n{shown}[exit {code}, {seconds:.1f} s]\n")
        return result

    def require(self, *words: str) -> str:
        result = self.run(*words)
        if result.code:
            raise SetupError(f"{self.name}: {shlex.join(words)}: {result}")
        return result.output


def _parents() -> Iterator[tuple[int, int]]:
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            yield pid, int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])
