"""Makes a failing plan as short and its world as simple as they can be."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable

from .plan import Json, Layout, Plan

#: Runs the plans, which may be side by side, and returns whether each has the violation.
Test = Callable[[list[Plan]], list[bool]]
#: Changes a plan. Steps are found by identity, so that several changes can be combined.
Reduction = Callable[[Plan], Plan]


def _reductions(plan: Plan) -> list[Reduction]:
    def without_step(number: int) -> Reduction:
        return lambda other: dataclasses.replace(other, steps=tuple(s for s in other.steps if s is not plan.steps[number]))

    def without(number: int, **defaults: Json) -> Reduction:
        plain = dataclasses.replace(plan.steps[number], **defaults)
        return lambda other: dataclasses.replace(
            other, steps=tuple(plain if s is plan.steps[number] else s for s in other.steps)
        )

    def with_default(name: str) -> Reduction:
        return lambda other: dataclasses.replace(
            other, layout=dataclasses.replace(other.layout, **{name: getattr(Layout, name)})
        )

    numbers = range(len(plan.steps))
    return [
        *map(without_step, numbers),
        *(without(number, mistake=None) for number in numbers if plan.steps[number].mistake),
        *(without(number, cut={}) for number in numbers if plan.steps[number].cut),
        # Operations apply to one kind of world.
        *(with_default(name) for name in plan.layout.differences if name not in ("kubeadm", "partitions")),
    ]


def shrink(plan: Plan, test: Test) -> Plan:
    """A run takes minutes, but many fit side by side. So each round tries every reduction, and then all that worked at once."""
    while reductions := _reductions(plan):
        candidates = [reduce(plan) for reduce in reductions]
        harmless = [reduce for reduce, fails in zip(reductions, test(candidates), strict=True) if fails]
        if not harmless:
            break
        combined = [plan]
        for reduce in harmless:
            combined.append(reduce(combined[-1]))
        # The first is known to fail. Of the rest, the most reduced ones are tried first.
        plan = combined[1]
        for group in (combined[2:][-1:], combined[2:-1][::-1]):
            if failing := [candidate for candidate, fails in zip(group, test(group), strict=True) if fails]:
                plan = failing[0]
                break
    return plan
