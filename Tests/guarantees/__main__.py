"""Tries to break the promises of docs/guarantees.md with generated plans.

examples:
  scripts/checks/guarantees                            what CI runs: a few short seeds, and the saved plans of fixed faults
  scripts/checks/guarantees --seeds 1-40               a campaign
  scripts/checks/guarantees --seeds 1-40 --layout standbys=1 --layout mirror=true --with edit-hibernation
  scripts/checks/guarantees --seeds 1-40 --with partition
  scripts/checks/guarantees --seeds 7 --print          show a plan, and run nothing
  scripts/checks/guarantees --replay PLAN.json ...     run saved plans
  scripts/checks/guarantees --shrink RUN/plan.json     make a failed run's plan short, and save it beside that

QUORATE_BINARY names the program, by default the last debug build. QUORATE_PREVIOUS names the release that plans with an upgrade
begin on; without it, an upgrade only restarts the services. Exits with 1 after a violation that no plan in plans/open has.
"""

from __future__ import annotations

import argparse
import dataclasses
import itertools
import json
import os
import pickle
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .campaign import Campaign, has_failed, missing_requirement, never_seen, saved_plans
from .generator import DEFAULT_STEPS, generate
from .hosts import Programs
from .operations import OPERATIONS
from .plan import MISTAKES, Layout, Plan
from .run import Outcome, run
from .shrinking import shrink
from .support import REPOSITORY

#: Between them: both engines, a copy, two clusters, a control plane and a standby.
CI_SEEDS = (11, 15, 17)
CI_STEPS = 4


def _seeds(text: str) -> list[int]:
    ranges = [part.split("-") for part in text.split(",")]
    return [seed for bounds in ranges for seed in range(int(bounds[0]), int(bounds[-1]) + 1)]


def _layout_field(text: str) -> tuple[str, object]:
    name, _, value = text.partition("=")
    if name not in (names := [field.name for field in dataclasses.fields(Layout)]):
        raise argparse.ArgumentTypeError(f"use one of {', '.join(names)}")
    return name, value if isinstance(getattr(Layout, name), str) else json.loads(value or "true")


def _parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "scripts/checks/guarantees", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("--seeds", type=_seeds, default=[], metavar="1-40,77", help="generate a plan from each")
    add("--steps", type=int, default=DEFAULT_STEPS, help="the steps of each generated plan (default: %(default)s)")
    add("--layout", type=_layout_field, action="append", default=[], metavar="FIELD=VALUE", help="fix a part of the world")
    add(
        "--with",
        dest="required",
        choices=[*sorted(OPERATIONS), *MISTAKES],
        action="append",
        default=[],
        metavar="NAME",
        help="enable an operation or a mistake, and draw it more often",
    )
    add("--print", action="store_true", help="print the plans, and run nothing")
    add(
        "--replay",
        type=Path,
        nargs="+",
        default=[],
        metavar="PLAN",
        help="run saved plans; each fails if it still has its violation",
    )
    add("--shrink", type=Path, metavar="PLAN", help="shrink the plan of a run that failed")
    add("--violation", default="", metavar="SIGNATURE", help="with --shrink, the one to keep (default: the run's first)")
    add("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="runs side by side (default: %(default)s)")
    add("--output", type=Path, default=REPOSITORY / ".build/guarantees", metavar="DIRECTORY", help="for plans and logs")
    add("--fail-fast", action="store_true", help="end each run at its first violation that is not a known fault")
    add("--resume", action="store_true", help="keep the outcomes that the output directory has already")
    return parser.parse_args()


def _programs() -> Programs:
    quorate = Path(os.environ.get("QUORATE_BINARY", REPOSITORY / ".build/debug/quorate")).resolve()
    previous = Path(os.environ.get("QUORATE_PREVIOUS", quorate)).resolve()
    etcd = Path(os.environ.get("QUORATE_ETCD_35", REPOSITORY / ".tools/etcd-3.5")).resolve()
    for path in (quorate, previous, etcd / "etcd", REPOSITORY / ".tools/bin/promtool"):
        if not os.access(path, os.X_OK):
            sys.exit(f"guarantees: {path} is missing; run scripts/setup and scripts/build")
    return Programs(quorate, previous, etcd)


def _shrink(campaign: Campaign, path: Path, signature: str) -> int:
    plan, outcome = Plan.load(path), path.with_name("outcome.json")
    violations = Outcome.load(outcome).violations if outcome.exists() else []
    if violation := next((item for item in violations if signature in ("", item.signature)), None):
        plan = dataclasses.replace(plan, steps=plan.steps[: violation.step], violation=violation.signature)
    if not plan.violation:
        sys.exit(f"guarantees: {path} has no such violation")
    numbers = itertools.count(1)

    def fails(candidate: Plan) -> bool:
        outcome = campaign.run(f"shrink-{plan.seed}-{next(numbers)}", candidate)
        return any(item.signature == plan.violation for item in outcome.violations)

    def test(candidates: list[Plan]) -> list[bool]:
        print(
            f"trying {len(candidates)} plans of at most {max((len(c.steps) for c in candidates), default=0)} steps", flush=True
        )
        with ThreadPoolExecutor(campaign.jobs) as pool:
            return list(pool.map(fails, candidates))

    shrunk = shrink(plan, test)
    shrunk.save(path.with_name("shrunk.json"))
    print(f"{shrunk}\nsaved as {path.with_name('shrunk.json')}")
    return 0


def main() -> int:
    if sys.argv[1:2] == ["--inside"]:
        run(*pickle.load(sys.stdin.buffer))
    options = _parse()
    plans = {f"seed-{seed}": generate(seed, options.steps, dict(options.layout), options.required) for seed in options.seeds}
    plans |= {f"{path.resolve().parent.name}-{path.stem}": Plan.load(path) for path in options.replay}
    plans = plans or {f"seed-{seed}": generate(seed, CI_STEPS) for seed in CI_SEEDS} | saved_plans("fixed")
    if options.print:
        print(*plans.values(), sep="\n")
        return 0
    if reason := missing_requirement():
        print(f"guarantees: the plans cannot run, because {reason}", file=sys.stderr)
        return 1 if os.environ.get("CI") or len(sys.argv) > 1 else 0
    campaign = Campaign(_programs(), options.output.resolve(), options.jobs, options.resume, options.fail_fast)
    if options.shrink:
        return _shrink(campaign, options.shrink, options.violation)
    outcomes = campaign.run_all(plans)
    failed = [name for name, outcome in outcomes.items() if has_failed(plans[name], outcome)]
    if options.seeds:
        print(f"\n{never_seen(list(outcomes.values()))}")
    for name in failed:
        print(
            f"\n{name} failed. Its logs are beside its plan:  "
            f"scripts/checks/guarantees --shrink {campaign.directory / name}/plan.json"
        )
    print(f"\nplans: {len(outcomes) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


sys.exit(main())
