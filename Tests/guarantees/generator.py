"""Draws a plan from a seed.

Each seed enables only a few operations and mistakes (swarm testing), so that those meet each other often. Nothing here knows a
particular fault.
"""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Sequence

from .operations import OPERATIONS
from .operations.cuts import MOVES, draw_cut_within_step
from .operations.registry import Draw
from .plan import MISTAKES, Json, Layout, Plan, Step
from .run import HEAL

DEFAULT_STEPS = 10


def draw_network(draw: random.Random, fixed: dict[str, Json], is_preferred: bool) -> dict[str, Json]:
    """Adds the fields for partitions to the fixed ones, if those ask for partitions, or allow them and they are preferred."""
    kinds: list[dict[str, Json]] = [
        *({"agents": True, "replicas": replicas} for replicas in (1, 1, 1, 3, 3, 3, 3, 3, 3)),
        {"kubeadm": True, "replicas": 3, "sibling": False},
        {"standbys": 1, "bucket": True},
    ]
    usual = {"agents": False, "kubeadm": False, "standbys": 0}
    possible = [kind for kind in kinds if all((usual | kind).get(name, value) == value for name, value in fixed.items())]
    possible = [kind for kind in possible if "standbys" in kind or not fixed.get("mirror")]
    if not fixed.get("partitions", is_preferred and possible):
        return fixed
    kind = draw.choice(possible or [{}])
    options = {"automatic_restore": draw.random() < 0.3, "short_wal": draw.random() < 0.3}
    return {"partitions": True} | kind | (options if kind.get("agents") else {}) | fixed


def draw_layout(draw: random.Random, fixed: dict[str, Json]) -> Layout:
    def choose(name: str, values: Sequence[Json]) -> Json:
        value = draw.choice(values)
        return fixed.get(name, value)

    kubeadm = choose("kubeadm", [False, False, not {"standbys", "mirror", "agents"} & fixed.keys()])
    standbys = choose(
        "standbys", [0] if kubeadm or fixed.get("agents") else [1, 1, 2] if fixed.get("mirror") else [0, 0, 0, 1, 1, 2]
    )
    agents = choose("agents", [False] if kubeadm or standbys else [False, False, False, True])
    shortest = choose("shortest", [False] if "keep_last" in fixed else [False, True, True])
    layout = Layout(
        kubeadm=kubeadm,
        standbys=standbys,
        agents=agents,
        engine=choose("engine", ["Etcd"] if kubeadm else ["Etcd", "Etcd", "Native"]),
        replicas=choose("replicas", [3] if agents else [1] if standbys else [1, 1, 3]),
        namespace=choose("namespace", ["default"] if kubeadm else ["default", "shop"]),
        bucket=choose("bucket", [False, False, False, True]),
        copy=choose("copy", [False, False, True]),
        fstab=choose("fstab", [False, True]),
        mirror=choose("mirror", [False, True] if standbys else [False]),
        sibling=choose("sibling", [False] if agents or standbys else [False, False, True]),
        encrypted=choose("encrypted", [False] if kubeadm else [False, True]),
        replica=choose("replica", [False] if standbys else [False, True]),
        auto_bootstrap=choose("auto_bootstrap", [False] if kubeadm else [False, True, True]),
        shortest=shortest,
        keep_last=choose("keep_last", [10] if shortest else [2, 3, 10]),
        encrypted_at_rest=choose("encrypted_at_rest", [False, True] if kubeadm else [False]),
    )
    return dataclasses.replace(layout, **fixed)


def generate(seed: int, steps: int = DEFAULT_STEPS, fixed: dict[str, Json] | None = None, required: Sequence[str] = ()) -> Plan:
    """`fixed` sets fields of the layout. `required` names operations and mistakes that are enabled, and drawn more often.

    Every fourth seed has partitions.
    """
    # The network has numbers of its own, so that it does not change the plans without partitions.
    draw, network = random.Random(seed), random.Random(f"network {seed}")
    asked = {"partitions": True} if "partition" in required else {}
    layout = draw_layout(draw, draw_network(network, asked | (fixed or {}), seed % 4 == 0))
    if layout.partitions:
        required = [*required, "partition", "outrun-wal", *network.sample(MOVES, 2)]
    weights = {name: item.weight(layout) for name, item in sorted(OPERATIONS.items()) if item.weight(layout)}
    enabled = {name for name in required if name in weights}
    for _ in range(max(1, draw.randint(4, 8) - len(enabled))):
        enabled.add(draw.choices(list(weights), list(weights.values()))[0])
    names = sorted(enabled)
    chances = [weights[name] ** 0.5 * (3 if name in required else 1) for name in names]
    mistakes = draw.sample(MISTAKES, draw.randint(0, 3)) + [mistake for mistake in MISTAKES if mistake in required] * 3
    edits: dict[tuple[str, str], Json] = {}
    plan: list[Step] = []
    for _ in range(steps):
        if plan and plan[-1].operation != HEAL and draw.random() < 0.08:
            plan.append(Step(HEAL))
            continue
        operation = OPERATIONS[draw.choices(names, chances)[0]]
        cluster = draw.choice(["a", *layout.clusters])
        mistake = draw.choice(mistakes) if mistakes and not operation.is_mishap and draw.random() < 0.4 else None
        arguments = operation.draw(Draw(draw, layout, cluster, edits))
        is_cut = layout.partitions and not operation.is_mishap
        is_cut = is_cut and network.random() < (0.6 if operation.name in required else 0.2)
        cut = draw_cut_within_step(network, layout, operation.name) if is_cut else {}
        plan.append(Step(operation.name, cluster, arguments, mistake, draw.randrange(1, 10_000), cut))
    return Plan(layout, tuple(plan), seed)
