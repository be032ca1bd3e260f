"""One oracle for each promise of docs/guarantees.md. None knows which features or operations a run has used."""

from __future__ import annotations

import random

from ..world import World
from . import (
    agreement,
    both_sides,
    commands_stay_done,
    defaults,
    nothing_disappears,
    one_writer,
    points_restore,
    progress,
    quiet,
)


class Oracles:
    def __init__(self, world: World, seed: int) -> None:
        self._world = world
        self._random = random.Random(seed)
        self._history = nothing_disappears.History(world)
        self._defaults = defaults.Oracle(world)
        self.quiet = quiet.Oracle(world)

    def audit(self, is_final: bool = False) -> None:
        """Checks what must hold after every step, whatever has failed."""
        world = self._world
        witnessed = [cluster for cluster in world.clusters.values() if cluster.label in world.witnesses]
        for cluster in witnessed:
            both_sides.note_fences(world, cluster)
        self._history.check_writes()
        for cluster in witnessed:
            both_sides.check(world, cluster, is_final)
        one_writer.check(world)
        commands_stay_done.check(world)
        progress.check_controllers(world)
        for cluster in world.clusters.values():
            if timeline := cluster.status().get("timelineID"):
                world.timeline_ledgers.setdefault(timeline, cluster.ledger)
        for cluster in list(world.clusters.values()):
            stored, written = cluster.stored_object(), cluster.ledger.last_acknowledged(cluster.label)
            progress.note_status(world, stored.get("status", {}))
            listings = self._history.check_recovery_points(cluster, stored)
            points_restore.check(world, cluster, stored, listings, self._random, is_final)
            agreement.check(world, cluster)
            self._defaults.check_clients(cluster)
            if is_final:
                self._defaults.check_protection(cluster, written)
        self.quiet.check()
