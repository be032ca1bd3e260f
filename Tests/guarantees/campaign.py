"""Runs plans side by side, each in namespaces of its own, and sums up what they found."""

from __future__ import annotations

import pickle
import shutil
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from . import schema
from .hosts import Programs
from .plan import Plan
from .run import Options, Outcome
from .support import REPOSITORY

PLANS = Path(__file__).with_name("plans")
#: Guards against a hang of the test itself. Every wait within a run has a shorter deadline.
RUN_SECONDS = 5400
_NAMESPACES = [
    "setpriv",
    "--pdeathsig",
    "KILL",
    "unshare",
    "--net",
    "--mount",
    "--pid",
    "--fork",
    "--mount-proc",
    "--kill-child",
]
#: As PID 1, a shell reaps the commands whose nsenter was killed. A host's namespace cannot end before that.
_INIT = ["bash", "-c", '"$@"; exit', "init"]


def saved_plans(kind: str) -> dict[str, Plan]:
    return {f"{kind}-{path.stem}": Plan.load(path) for path in sorted((PLANS / kind).glob("*.json"))}


def open_faults() -> set[str]:
    """The signatures of the faults that are known and not fixed yet."""
    return {plan.violation for plan in saved_plans("open").values()}


def missing_requirement() -> str | None:
    """Why this machine cannot run plans."""
    if subprocess.run([*_NAMESPACES, "losetup", "--find"], capture_output=True, check=False).returncode:
        return "they need root, namespaces and loop devices"
    programs = ("clang", "age-keygen", "mkfs.ext4", "ip", "nft")
    return next((f"{name} is missing" for name in programs if not shutil.which(name)), None)


@dataclass
class Campaign:
    programs: Programs
    #: Has a directory for each run, with its plan, its logs and its outcome.
    directory: Path
    jobs: int
    #: Whether a run that has an outcome in the directory is not repeated.
    resumes: bool
    fails_fast: bool

    def run(self, name: str, plan: Plan) -> Outcome:
        """A plan that names a violation ends there, and does not wait for other known faults."""
        logs = self.directory / name
        if not (self.resumes and (logs / "outcome.json").exists()):
            shutil.rmtree(logs, ignore_errors=True)
            logs.mkdir(parents=True)
            plan.save(logs / "plan.json")
            (logs / "run.log").write_text(f"{plan}\n")
            options = Options(self.programs, open_faults() - {plan.violation}, self.fails_fast)
            words = [*_NAMESPACES, *_INIT, sys.executable, "-m", __package__, "--inside"]
            with (logs / "run.log").open("a") as log:
                try:
                    request = pickle.dumps((plan, options, logs))
                    subprocess.run(
                        words, input=request, cwd=REPOSITORY / "Tests", stdout=log, stderr=log, timeout=RUN_SECONDS, check=False
                    )
                except subprocess.TimeoutExpired:
                    print(f"the run took over {RUN_SECONDS} s", file=log)
        if not (logs / "outcome.json").exists():
            return Outcome(error=(logs / "run.log").read_text()[-2000:])
        return Outcome.load(logs / "outcome.json")

    def run_all(self, plans: dict[str, Plan]) -> dict[str, Outcome]:
        """Prints each plan before it runs, and its violations afterwards."""

        def run(name: str) -> Outcome:
            print(f"== {name}, {plans[name]}", flush=True)
            outcome = self.run(name, plans[name])
            lines = [f"== {name}: {'FAILED' if has_failed(plans[name], outcome) else 'ok'}, {outcome.seconds:.0f} s"]
            for violation in outcome.violations:
                label = "known fault" if violation.signature in open_faults() else "violation"
                lines.append(f"  {label} {violation.signature}, after step {violation.step}: {violation.detail}")
            lines += [textwrap.indent(outcome.error, "  ")] * bool(outcome.error)
            print("\n".join(lines), flush=True)
            return outcome

        with ThreadPoolExecutor(self.jobs) as pool:
            return dict(zip(plans, pool.map(run, plans), strict=True))


def has_failed(plan: Plan, outcome: Outcome) -> bool:
    """A known fault fails only the plan that was saved for it."""
    known = open_faults() - {plan.violation}
    return bool(outcome.error) or any(violation.signature not in known for violation in outcome.violations)


def never_seen(outcomes: list[Outcome]) -> str:
    """What the runs did not reach, so that their silence says nothing about it."""
    seen = {name for outcome in outcomes for name in outcome.seen}
    commands = [name for name, flags in schema.commands().items() if "--approve" in flags]
    refusals = {name.split()[0] for name in commands if f"refusal of {name.split()[0]}" not in seen}
    sections = {
        "Conditions, reasons and findings that were never seen": schema.status_names() - seen,
        "Commands that never refused anything": refusals,
    }
    return "\n".join(textwrap.fill(f"{title}: {', '.join(sorted(names))}", 128) for title, names in sections.items())
