"""Promise 3: no acknowledged write and no recovery point disappears, unless an approval, a policy or a fault explains it."""

from __future__ import annotations

import contextlib
import datetime
import json
from dataclasses import dataclass, field, replace

from ..cluster import Cluster, is_finished
from ..hosts import WITNESS
from ..ledger import Transition
from ..plan import Json
from ..stores import Store
from ..support import DAY, lookup, parse_duration, parse_time, timestamp
from ..world import World

_PERIODS = {"hourly": "%Y%m%d%H", "daily": "%Y%m%d", "weekly": "%G%V", "monthly": "%Y%m", "yearly": "%Y"}


@dataclass(frozen=True)
class Snapshot:
    name: str
    timeline: str
    taken_at: float
    #: Retention rules do not count checkpoints.
    is_checkpoint: bool
    is_of_default_schedule: bool = False


@dataclass
class Policy:
    retention: Json
    has_archive: bool
    #: When it was last known to be in force.
    seen_at: float
    #: Whether these are the rules as the spec states them. No default may take away what they keep.
    ignores_defaults: bool = False

    def keeps(self, snapshot: Snapshot, snapshots: list[Snapshot]) -> bool:
        """Whether a rule keeps a snapshot. `snapshots` are all that the store has ever had, including those that are gone."""
        snapshots = [other for other in snapshots if not (self.ignores_defaults and other.is_of_default_schedule)]
        if snapshot.is_checkpoint or snapshot not in snapshots:
            return False
        newer = [other.taken_at for other in snapshots if other.taken_at >= snapshot.taken_at and other is not snapshot]
        if len(newer) < self.retention.get("keepLast", 10):
            return True
        if max(newer) - snapshot.taken_at < parse_duration(self.retention.get("window", "")):
            return True
        for rule, pattern in _PERIODS.items():
            own, *later = (
                datetime.datetime.fromtimestamp(t, datetime.UTC).strftime(pattern) for t in [snapshot.taken_at, *newer]
            )
            if own not in later and len(set(later)) < self.retention.get(rule, 0):
                return True
        return False

    @property
    def keeps_wal(self) -> bool:
        return self.has_archive and not self.retention.get("walOnlyInWindow")


def _rules_in_force(spec: Json, of_copy: Json) -> Json:
    """A copy's retention if it has one, or else the first store's, with the default window where that applies."""
    rules = of_copy or lookup(spec, "backup.retention", {})
    disabled = lookup(spec, "backup.disable", [])
    if "window" in disabled:
        return rules
    has_default_archive = lookup(spec, "backup.archive") is None and "archive" not in disabled
    if has_default_archive and any(rules.get(rule) for rule in ("weekly", "monthly", "yearly")):
        return {"window": "7d"} | rules | {"walOnlyInWindow": True}
    has_default_schedule = lookup(spec, "backup.schedule") is None and "schedule" not in disabled
    is_replaced = rules.get("keepLast", 10) < 10 or rules.get("daily", 0) >= 7
    needs_window = not is_replaced or (has_default_schedule and lookup(spec, "backup.archive") is not None)
    return {"window": "7d"} | rules if needs_window and not of_copy else rules


@dataclass
class StoreHistory:
    """What one store has offered for one cluster."""

    policies: list[Policy] = field(default_factory=list)
    snapshots: dict[str, Snapshot] = field(default_factory=dict)
    listed: set[str] = field(default_factory=set)
    #: The recovery windows of the last listing, by timeline.
    windows: dict[str, list[tuple[float, float]]] = field(default_factory=dict)
    losses: int = 0


class History:
    def __init__(self, world: World) -> None:
        self._world = world
        self._explained: set[Transition] = set()
        self._stores: dict[tuple[str, Store], StoreHistory] = {}

    def check_writes(self) -> None:
        world = self._world
        for cluster in world.clusters.values():
            # Read before the transitions, so that no restore ends between the two.
            is_idle = bool(cluster.pending_permits) and self._has_no_restore(cluster)
            if cluster.writer.read() is None and cluster.label in world.witnesses:
                for url in list(world.witnesses[cluster.label].serving(seconds=3))[:1]:
                    cluster.writer.read_from(WITNESS, url)
            for mismatch in cluster.writer.mismatches[:1]:
                world.report(3, "live-data-differs", f"{cluster.label}: {mismatch}")
            for change in cluster.ledger.transitions[:]:
                if change.cluster == cluster.label and change not in self._explained:
                    self._explain(cluster, change)
            while is_idle and cluster.pending_permits:
                cluster.ledger.withdraw(cluster.pending_permits.pop())

    @staticmethod
    def _has_no_restore(cluster: Cluster) -> bool:
        status = cluster.status()
        is_running = any(lookup(request, "spec.approved") and not is_finished(request) for request in cluster.requests())
        return bool(status) and "operation" not in status and not is_running and cluster.writer.serves(2)

    def _explain(self, cluster: Cluster, change: Transition) -> None:
        self._explained.add(change)
        permits = cluster.ledger.explain(change)
        self._world.log(f"  {cluster.label} went from {change.previous} to {change.found}")
        is_automatic = any(lookup(commit.spec, "recovery.quorumLoss.mode") == "Automatic" for commit in cluster.commits)
        # Only a disturbed cluster loses its quorum.
        if change.permit or (change.is_lossless and is_automatic and self._world.is_disturbed):
            return
        allowed = "; ".join(permit.description for permit in permits) or "nothing"
        detail = f"{cluster.label} had {change.previous}, and now has {change.found}. Allowed was: {allowed}"
        kind = permits[-1].kind if permits else "unexplained"
        if change.is_lossless:
            self._world.report(4, f"restore-has-other-data:{kind}", detail)
        else:
            self._world.report(3, f"writes-are-lost:{kind}", detail)

    def check_recovery_points(self, cluster: Cluster, stored: Json) -> dict[Store, list[Json]]:
        """Returns the timelines of each store that the cluster has ever written to and that can be listed."""
        for spec in (cluster.spec, stored.get("spec", {})):
            self._note_policies(cluster, spec)
        listings = {}
        for (label, store), history in self._stores.items():
            if label == cluster.label and (timelines := self._world.list_store(cluster, store)) is not None:
                self._compare(cluster, store, history, timelines)
                listings[store] = timelines
        return listings

    def _note_policies(self, cluster: Cluster, spec: Json) -> None:
        retention = {copy["name"]: copy.get("retention") for copy in lookup(spec, "backup.copies", [])}
        for name, store in self._world.stores_of(spec).items():
            policies = self._stores.setdefault((cluster.label, store), StoreHistory()).policies
            has_archive, now = "archive" not in lookup(spec, "backup.disable", []), self._world.clock.now()
            stated = retention.get(name) or lookup(spec, "backup.retention", {})
            # A new cluster's own counts stay beside the default schedule. One of the previous release keeps all that it did.
            is_old = self._world.first_release == "previous"
            stated = {rule: value for rule, value in stated.items() if is_old or rule != "window"}
            policies.append(Policy(stated, is_old and has_archive and "archive" in spec["backup"], now, ignores_defaults=True))
            if cluster.is_upgraded:
                policies.append(Policy(_rules_in_force(spec, retention.get(name)), has_archive, now))

    def _compare(self, cluster: Cluster, store: Store, history: StoreHistory, timelines: list[Json]) -> None:
        world = self._world
        listed = set()
        for timeline in timelines:
            for row in timeline["snapshots"]:
                listed.add(name := row["uri"].rpartition("/")[2].removesuffix(".snapshot"))
                if (earlier := history.snapshots.get(name)) and earlier.taken_at != parse_time(row["takenAt"]):
                    # The name of a removed snapshot was used again. Both have counted for retention.
                    former = f"{name} of {timestamp(earlier.taken_at)}"
                    history.snapshots[former] = replace(history.snapshots.pop(name), name=former)
                if name not in history.snapshots:
                    # A snapshot whose manifest is gone already counts for as little as a checkpoint.
                    manifest = self._manifest(store, name) or {"checkpoint": True}
                    kinds = bool(manifest.get("checkpoint")), bool(manifest.get("defaultSchedule"))
                    history.snapshots[name] = Snapshot(name, timeline["clusterID"], parse_time(row["takenAt"]), *kinds)
        windows = {
            item["clusterID"]: [(parse_time(w["earliest"]), parse_time(w["latest"])) for w in item["windows"]]
            for item in timelines
        }
        since = max(world.clock.now() - DAY, world.retention_approvals.get(cluster.label, 0))
        policies = [policy for policy in history.policies[:-1] if policy.seen_at > since] + history.policies[-1:]
        counted = [snapshot for snapshot in history.snapshots.values() if not snapshot.is_checkpoint]
        kept = {snapshot: [policy for policy in policies if policy.keeps(snapshot, counted)] for snapshot in counted}
        # A snapshot can be pinned and removed between two listings.
        pinned = {name for name, pinned_in in cluster.pins.items() if pinned_in is store}
        for name in (pinned if store.disturbed_at is None else pinned & history.listed) - listed:
            if history.losses == store.losses:
                world.report(3, "pinned-snapshot-is-removed", f"{name} is gone from {store.name}")
        if history.losses == store.losses:
            for snapshot in (history.snapshots[name] for name in sorted(history.listed - listed - world.approved_removals)):
                if kept.get(snapshot):
                    rules = kept[snapshot][0].retention
                    world.report(3, "kept-snapshot-is-removed", f"{snapshot.name} is gone from {store.name}, despite {rules}")
            removed = [other for other in history.snapshots.values() if other.name in world.approved_removals]
            for snapshot, keepers in kept.items():
                # After a gap, a later snapshot is what begins the window.
                is_cut = any(other.timeline == snapshot.timeline and other.taken_at >= snapshot.taken_at for other in removed)
                if snapshot.name in listed and any(policy.keeps_wal for policy in keepers) and not is_cut:
                    self._require_window(store, snapshot, history.windows, windows)
        history.listed, history.windows, history.losses = listed, windows, store.losses

    def _require_window(
        self,
        store: Store,
        snapshot: Snapshot,
        before: dict[str, list[tuple[float, float]]],
        after: dict[str, list[tuple[float, float]]],
    ) -> None:
        """What was offered after a snapshot that is kept with its WAL must still be."""
        for earliest, latest in before.get(snapshot.timeline, []):
            start = max(earliest, snapshot.taken_at) + 2
            for time in (start, latest - 2) if start < latest - 2 else ():
                if not any(first <= time <= last for first, last in after.get(snapshot.timeline, [])):
                    detail = f"{store.name} no longer offers {timestamp(time)}, although {snapshot.name} is kept"
                    left = ", ".join(" to ".join(map(timestamp, window)) for window in after.get(snapshot.timeline, []))
                    self._world.report(3, "recovery-window-shrinks", f"{detail}. Left: {left}")

    @staticmethod
    def _manifest(store: Store, name: str) -> Json:
        with contextlib.suppress(OSError, ValueError, StopIteration):
            path = next(path for path in store.files() if path.rpartition("/")[2] == f"{name}.manifest.json")
            return json.loads(store.read(path))
        return None
