"""How an operation is declared, so that the generator can draw it and a run can perform it."""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from ..plan import Json, Layout
from .attempt import Attempt


@dataclass
class Draw:
    """What an operation draws its arguments from."""

    random: random.Random
    layout: Layout
    cluster: str
    #: The value that earlier steps of the plan have given each field, by cluster and path.
    edits: dict[tuple[str, str], Json] = field(default_factory=dict)


Arguments = dict[str, Sequence[Json]] | Callable[[Draw], dict[str, Json]]
Perform = Callable[[Attempt], None]


@dataclass(frozen=True)
class Operation:
    name: str
    perform: Perform
    #: The values that each argument may take, or a function that draws them all.
    arguments: Arguments
    #: How likely a seed is to enable it in a layout, and a step to draw it, relative to others. 0 if it does not apply.
    weight: Callable[[Layout], float]
    #: The commands, flags and request annotations that it exercises.
    covers: tuple[str, ...]
    #: Whether it happens to the user. Otherwise the user does it, and can make mistakes.
    is_mishap: bool

    def draw(self, draw: Draw) -> dict[str, Json]:
        if callable(self.arguments):
            return self.arguments(draw)
        return {name: draw.random.choice(values) for name, values in self.arguments.items()}


OPERATIONS: dict[str, Operation] = {}


def anywhere(weight: float) -> Callable[[Layout], float]:
    return lambda layout: weight


def managed(weight: float) -> Callable[[Layout], float]:
    return lambda layout: 0 if layout.kubeadm else weight


def kubeadm(weight: float) -> Callable[[Layout], float]:
    return lambda layout: weight if layout.kubeadm else 0


def operation(
    name: str,
    weight: Callable[[Layout], float],
    arguments: Arguments | None = None,
    covers: Sequence[str] = (),
    is_mishap: bool = False,
) -> Callable[[Perform], Perform]:
    def register(perform: Perform) -> Perform:
        OPERATIONS[name] = Operation(name, perform, arguments or {}, weight, tuple(covers), is_mishap)
        return perform

    return register
