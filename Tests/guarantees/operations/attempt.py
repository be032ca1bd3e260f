"""One step as a user carries it out. The mistakes are made here, so that every operation has them."""

from __future__ import annotations

import contextlib
import os
import random
import select
import signal
import subprocess
import time

from ..hosts import TIMED_OUT, Host, Result
from ..kubeadm import ControlPlane
from ..plan import Step
from ..provisioning import await_controller
from ..world import World
from .cuts import Partition

#: The exit codes of an invalid command, a preview and a refusal.
UNCHANGED = (2, 3)
_WAITING_COMMANDS = ("scale", "snapshot", "restore", "compact", "defragment", "replace", "restart", "delete", "drain")


class Attempt:
    def __init__(self, world: World, step: Step) -> None:
        self.world, self.arguments, self.mistake = world, step.arguments, step.mistake
        self.random = random.Random(step.seed)
        #: The cluster that the user has in mind, and takes identifiers from.
        self.intended = world.clusters[step.cluster]
        #: The cluster that the commands reach.
        self.cluster = self.intended
        #: Whether a misplaced step has the right cluster, but the wrong namespace or host.
        self.is_astray = False
        if step.mistake == "misplaced":
            others = [other for other in world.clusters.values() if other is not self.intended]
            self.is_astray = not others or self.random.random() < 0.25
            self.cluster = self.intended if self.is_astray else self.random.choice(others)
        self.partition = Partition(world, self.cluster, step.cut, step.seed) if step.cut else None

    @property
    def namespace(self) -> str:
        """The namespace that the user types."""
        if self.is_astray and not isinstance(self.cluster, ControlPlane):
            return "shop" if self.cluster.namespace == "default" else "default"
        return self.cluster.namespace

    @property
    def control_plane(self) -> ControlPlane:
        assert isinstance(self.cluster, ControlPlane)
        return self.cluster

    @property
    def waits(self) -> bool:
        """Whether a command that exits with 0 has finished its work."""
        return self.mistake not in ("hasty", "interrupted")

    def identifier(self, kind: str, current: list[str]) -> str | None:
        """One of the current identifiers or, by mistake, one that was current earlier."""
        known = self.intended.identifiers.setdefault(kind, [])
        stale = [name for name in known if name not in current]
        known += [name for name in current if name not in known]
        choices = stale if self.mistake == "stale" and stale else current
        return self.random.choice(choices) if choices else None

    def begin_change(self) -> None:
        """Marks where the step's preparations end, and so from where a partition within it is timed."""
        if self.partition:
            self.partition.arm()

    def run(self, *words: str, host: Host | None = None, timeout: float = 180) -> Result:
        """Runs the command that changes something. Returns the result that counts: of two, the first that succeeded."""
        cluster = self.cluster
        host = host or (self.random.choice(cluster.controllers) if self.is_astray else cluster.host)
        if self.mistake == "hasty" and words[0] in _WAITING_COMMANDS:
            words = (*(word for word in words if word != "--wait"), "--no-wait")
        line = cluster.words(*words)
        if self.namespace != cluster.namespace and line[-2] == "-n":
            line[-1] = self.namespace
        results = [self._run_once(host, line, timeout) for _ in range(2 if self.mistake == "twice" else 1)]
        return next((result for result in results if result.code == 0), results[-1])

    def _run_once(self, host: Host, line: list[str], timeout: float) -> Result:
        before = self.cluster.fingerprint()
        self.begin_change()
        interrupt = (lambda process: self._interrupt(host, process)) if self.mistake == "interrupted" else None
        result = host.run(*line, timeout=timeout, meanwhile=interrupt)
        self._record(line, result)
        if result.code in UNCHANGED and not interrupt:
            self._require_unchanged(before, line, result)
        if result.code == TIMED_OUT and not self.world.faults and not result.text.strip():
            self.world.report(6, f"command-hangs:{line[1]}", f"{' '.join(line)} printed nothing in {timeout:.0f} s")
        return result

    def preview(self, *words: str, host: Host | None = None) -> Result:
        """Runs a command that must change nothing."""
        line = self.cluster.words(*words)
        if self.namespace != self.cluster.namespace and line[-2] == "-n":
            line[-1] = self.namespace
        before = self.cluster.fingerprint()
        result = (host or self.cluster.host).run(*line)
        self._record(line, result)
        self._require_unchanged(before, line, result)
        return result

    def _record(self, line: list[str], result: Result) -> None:
        self.world.log(f"  {' '.join(line[1:])}: {str(result)[:260]}")
        if result.code in (1, *UNCHANGED):
            self.world.seen.add(f"refusal of {line[1]}")

    def _require_unchanged(self, before: object, line: list[str], result: Result) -> None:
        after = self.cluster.fingerprint()
        if before and after and before != after:
            self.world.report(4, f"preview-or-refusal-changes:{line[1]}", f"{result}, and {before} became {after}")

    def _interrupt(self, host: Host, process: subprocess.Popen[bytes]) -> None:
        """Soon after the command's first output or its exit: Ctrl-C, a crash of the controller, or a power cut."""
        assert process.stdout and process.stderr
        kind, delay = self.random.choice(["Ctrl-C", "crash", "power cut"]), self.random.choice([0, 0.02, 0.1, 0.4, 1.5, 20])
        select.select([process.stdout, process.stderr], [], [], 10)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(delay)
        self.world.log(f"  {kind} on {host.name}")
        self.world.is_disturbed = True
        if kind == "Ctrl-C":
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGINT)
        elif kind == "crash":
            if pid := host.service("run"):
                os.kill(pid, signal.SIGKILL)
                time.sleep(0.5)
                host.require("systemctl", "start", "quorate")
        else:
            host.cut_power()
            host.boot()
        await_controller(host)
