"""Carries out one plan. It has namespaces of its own, so every process and mount ends with it."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import json
import os
import time
import traceback
from dataclasses import dataclass, field
from pathlib import Path

from . import provisioning
from .cluster import Cluster, condition
from .healing import heal
from .hosts import SHARED, Programs, prepare_namespaces, set_clock
from .operations import OPERATIONS
from .operations.attempt import Attempt
from .operations.edits import deploy
from .operations.upgrade import finish_upgrade
from .oracles import Oracles
from .plan import Plan, Step
from .support import DAY, Clock, lookup, wait_for
from .world import Violation, World

#: The step that ends all faults and follows the remedies. Every plan also ends with it.
HEAL = "heal"
_READ_ONLY_OPERATIONS = ("snapshot", "inspect", "pin")


@dataclass
class Outcome:
    violations: list[Violation] = field(default_factory=list)
    seen: list[str] = field(default_factory=list)
    #: Why the test itself failed, if it did.
    error: str = ""
    seconds: float = 0

    def save(self, path: Path) -> None:
        path.write_text(json.dumps(dataclasses.asdict(self), indent=1))

    @staticmethod
    def load(path: Path) -> Outcome:
        saved = json.loads(path.read_text())
        return Outcome([Violation(**item) for item in saved.pop("violations")], **saved)


@dataclass(frozen=True)
class Options:
    programs: Programs
    #: The signatures of violations that are not waited for.
    known_faults: set[str]
    #: Whether the run ends at its first violation that is not known. A plan that names one ends at that anyway.
    fails_fast: bool


def run(plan: Plan, options: Options, logs: Path) -> None:
    """Writes outcome.json and the logs to that directory."""
    began, outcome, world = time.monotonic(), Outcome(), None
    prepare_namespaces(options.programs, logs)
    try:
        upgrades = any(step.operation == "upgrade" for step in plan.steps)
        is_previous = upgrades and options.programs.previous != options.programs.quorate
        jumps = [round(step.arguments["days"] * DAY) for step in plan.steps if step.operation == "jump"]
        set_clock(clock := Clock(), -sum(jumps))
        world = World(plan.layout, clock, options.known_faults, "previous" if is_previous else "current")
        provisioning.build(world)
        oracles = Oracles(world, plan.seed)
        oracles.audit()
        for world.step, step in enumerate([*plan.steps, Step(HEAL)], 1):
            found = {violation.signature for violation in world.violations}
            if plan.violation in found or (options.fails_fast and found - options.known_faults):
                break
            world.log(f"step {world.step}: {step}")
            if is_final := world.step > len(plan.steps):
                finish_upgrade(world)
            _take(world, oracles, step)
            if step.mistake != "hasty":
                oracles.audit(is_final)
            world.end_faults()
    except Exception:  # noqa: BLE001 (whatever stops the test is its outcome)
        outcome.error = traceback.format_exc()
        print(outcome.error, flush=True)
    if world:
        outcome.violations, outcome.seen = world.violations, sorted(world.seen)
        for cluster in world.clusters.values() if world.violations or outcome.error else []:
            cluster.quorate("describe", cluster.name)
    outcome.seconds = time.monotonic() - began
    outcome.save(SHARED / "logs/outcome.json")
    # The end of the namespaces kills the hosts, so no thread is waited for.
    os._exit(0)


def _take(world: World, oracles: Oracles, step: Step) -> None:
    if step.operation == HEAL:
        heal(world)
        return
    if step.cluster not in world.clusters:
        return
    operation, attempt = OPERATIONS[step.operation], Attempt(world, step)
    cluster, commits = attempt.cluster, len(attempt.cluster.commits)
    # An upgrade is no reason for an alarm.
    world.is_disturbed |= (operation.is_mishap and step.operation != "upgrade") or step.mistake == "hasty"
    is_read_only = step.operation in _READ_ONLY_OPERATIONS and step.mistake != "interrupted"
    with oracles.quiet.undisturbed(cluster, step.operation) if is_read_only else contextlib.nullcontext():
        operation.perform(attempt)
    if attempt.partition:
        attempt.partition.hold()
    if step.mistake == "reverted":
        # Git takes back the step's commit or, if it made none, what its command has set in the spec.
        time.sleep(attempt.random.choice([0, 2, 10]))
        cluster.commits.append(copy.deepcopy(cluster.commits[commits - 1]))
        deploy(attempt)
    if step.mistake != "hasty":
        time.sleep(1)
        for other in world.clusters.values():
            wait_for(lambda: _has_settled(other), 10 if world.faults else 40, 1.5)  # noqa: B023


def _has_settled(cluster: Cluster) -> bool:
    """Whether the controller has done what it can. That it has not is no violation."""
    if not (stored := cluster.stored_object()):
        return True
    status = stored.get("status", {})
    cluster.follow_new_authority()
    is_observed: bool = status.get("observedGeneration") == lookup(stored, "metadata.generation")
    return is_observed and condition(status, "Progressing").get("status") != "True" and status.get("phase") != "Hibernating"
