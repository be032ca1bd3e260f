"""A plan: the world that a run builds, and the steps that it takes there. Plans are plain values, saved as JSON."""

from __future__ import annotations

import dataclasses
import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

Json = Any

Mistake = Literal["twice", "misplaced", "interrupted", "stale", "reverted", "hasty"]
MISTAKES: tuple[Mistake, ...] = ("twice", "misplaced", "interrupted", "stale", "reverted", "hasty")


@dataclass(frozen=True)
class Layout:
    """What exists before the first step. The defaults are the simplest world, which shrinking moves towards."""

    #: Whether kubeadm runs etcd and `quorate protect` backs it up. Otherwise the controller runs the members.
    kubeadm: bool = False
    engine: str = "Etcd"
    replicas: int = 1
    #: Whether the members run on joined hosts. Otherwise they are processes on the controller's host.
    agents: bool = False
    namespace: str = "default"
    #: Whether the first store is a bucket. Otherwise it is a directory on a file server.
    bucket: bool = False
    copy: bool = False
    #: Whether the hosts list the directory stores' volumes in /etc/fstab.
    fstab: bool = False
    #: Whether a mirror follows the first store. It lags, passes on no deletions, and is what standby sites read.
    mirror: bool = False
    standbys: int = 0
    #: Whether a second cluster is made from the same template.
    sibling: bool = False
    encrypted: bool = False
    replica: bool = False
    auto_bootstrap: bool = False
    #: Whether the spec leaves the schedule, the WAL archive, the retention and TLS to their defaults.
    shortest: bool = False
    keep_last: int = 10
    #: On kubeadm, whether Secrets are encrypted at rest from the start.
    encrypted_at_rest: bool = False
    #: Whether steps may cut the network. Each host then has a witness, and joined hosts have zones and fixed ports.
    partitions: bool = False
    #: Whether `recovery.quorumLoss.mode` is Automatic from the start.
    automatic_restore: bool = False
    #: Whether members remove a WAL file as soon as they can.
    short_wal: bool = False

    @property
    def clusters(self) -> list[str]:
        """The names by which steps address clusters: a site's letter, or "sibling"."""
        return list("abc"[: 1 + self.standbys]) + ["sibling"] * self.sibling

    @property
    def differences(self) -> dict[str, Json]:
        return {name: value for name, value in dataclasses.asdict(self).items() if value != getattr(Layout, name)}


@dataclass(frozen=True)
class Step:
    operation: str
    cluster: str = "a"
    arguments: dict[str, Json] = field(default_factory=dict)
    mistake: Mistake | None = None
    #: Seeds the choices that can only be made during the run, such as which snapshot to pin.
    seed: int = 0
    #: The arguments of a partition that begins within this step, if one does.
    cut: dict[str, Json] = field(default_factory=dict)

    def __str__(self) -> str:
        arguments, cut = (
            [f"{name}={json.dumps(value)}" for name, value in part.items()] for part in (self.arguments, self.cut)
        )
        words = [f"{self.cluster}:", self.operation, *arguments, *([f"({self.mistake})"] if self.mistake else [])]
        return " ".join(words + ["with the cut", *cut] * bool(cut))


@dataclass(frozen=True)
class Plan:
    layout: Layout
    steps: tuple[Step, ...]
    seed: int = 0
    #: In a saved plan, the signature of the violation that it was saved for.
    violation: str = ""
    #: In a saved plan, the fault in one sentence.
    fault: str = ""

    def __str__(self) -> str:
        layout = ", ".join(name if value is True else f"{name}={value}" for name, value in self.layout.differences.items())
        steps = [f"  {number:2}. {step}" for number, step in enumerate(self.steps, 1)]
        return "\n".join([f"seed {self.seed}: {layout or 'the simplest world'}", *steps])

    def save(self, path: Path) -> None:
        """Writes one step on each line, so that a saved plan can be read and edited."""
        head = {"fault": self.fault, "violation": self.violation, "seed": self.seed, "layout": self.layout.differences}
        lines = [f"  {json.dumps(name)}: {json.dumps(value)}," for name, value in head.items()]
        steps = [{name: value for name, value in dataclasses.asdict(step).items() if value} for step in self.steps]
        body = ",\n".join(f"    {json.dumps(step)}" for step in steps)
        path.write_text("\n".join(["{", *lines, '  "steps": [', *([body] if body else []), "  ]", "}\n"]))

    @staticmethod
    def load(path: Path) -> Plan:
        saved = json.loads(path.read_text())
        steps = tuple(Step(**step) for step in saved["steps"])
        return Plan(Layout(**saved["layout"]), steps, saved["seed"], saved["violation"], saved["fault"])
