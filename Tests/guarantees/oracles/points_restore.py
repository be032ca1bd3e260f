"""Promise 1: every point that is offered restores from the store alone, on a bare host, with exactly the data of that point."""

from __future__ import annotations

import random
from dataclasses import dataclass

from ..cluster import Cluster
from ..hosts import Result
from ..ledger import TIME_TARGET_SLACK, Write
from ..plan import Json
from ..stores import Store
from ..support import lookup, parse_time, timestamp
from ..world import Restored, World


@dataclass(frozen=True)
class Offer:
    """That a period can be restored from a store. Its ends are kept as printed, because a user types them like that."""

    #: Who offers it: the status, `quorate backups NAME`, or `quorate backups STORE`, called listing. The source
    #: "revision list" stands for the periods that `quorate backups NAME` offers only by revision.
    source: str
    store: Store
    earliest: str
    latest: str
    #: Only a listing names it.
    timeline: str = ""

    def covers(self, time: float) -> bool:
        return parse_time(self.earliest) <= time <= parse_time(self.latest)


def _controller_offers(world: World, cluster: Cluster, stored: Json, source: str) -> list[Offer]:
    stores = world.stores_of(stored.get("spec", {}))
    windows = {}
    if lookup(stored, "status.observedGeneration") != lookup(stored, "metadata.generation"):
        return []
    if source == "status":
        windows = {copy["name"]: [copy.get("recoveryWindow")] for copy in lookup(stored, "status.backup.copies", [])}
        windows[""] = [lookup(stored, "status.backup.recoveryWindow")]
    elif inside := (report := cluster.document("backups", cluster.name)).get("stored"):
        windows[""] = [
            {
                "earliest": max(period["earliest"], inside["earliest"], key=parse_time),
                "latest": min(period["latest"], inside["latest"], key=parse_time),
            }
            for period in report.get("revisionOnly" if source == "revision list" else "stretches", [])
        ]
    return [
        Offer(source, stores[name], window["earliest"], window["latest"])
        for name, periods in windows.items()
        for window in periods
        if window
        and name in stores
        and stores[name].can_be_audited
        and parse_time(window["earliest"]) <= parse_time(window["latest"])
    ]


def _listed_offers(store: Store, timelines: list[Json] | None) -> list[Offer]:
    return [
        Offer("listing", store, window["earliest"], window["latest"], timeline["clusterID"])
        for timeline in timelines or []
        for window in timeline["windows"]
    ]


def identify(cluster: Cluster, restored: Restored) -> Write | str:
    database = restored.database
    if orphans := [key for key, row in database.rows.items() if row.lease and row.lease not in database.leases]:
        return f"the leases of {orphans} are missing"
    return cluster.ledger.identify(database.rows)


def _try_any_point(world: World, cluster: Cluster, offer: Offer, draw: random.Random) -> None:
    earliest, latest = parse_time(offer.earliest), parse_time(offer.latest)
    writes = cluster.ledger.acknowledged(cluster.label)
    inside = [write for write in writes if earliest + 1 <= write.sent_at and (write.acknowledged_at or 0) <= latest - 1]
    if inside and draw.random() < 0.6:
        write = draw.choice(inside)
        _try_point(world, cluster, offer, timestamp(write.sent_at), write if draw.random() < 0.6 else None)
    else:
        _try_point(world, cluster, offer, draw.choice([offer.earliest, offer.latest, offer.latest]))


def _try_point(world: World, cluster: Cluster, offer: Offer, moment: str, write: Write | None = None) -> None:
    """Restores to a time or, if a write of that time is given, to its revision."""
    flags = ["--to-revision", str(write.revision)] if write else ["--to-time", moment]
    flags += ["--timeline", offer.timeline] if offer.timeline else []
    subject = f"{' '.join(flags)} from {offer.store.name}, in the {offer.source}'s {offer.earliest} to {offer.latest}"

    def refusal() -> tuple[str, str] | None:
        restored = world.restore_elsewhere(cluster, offer.store.location(cluster.prefix), *flags)
        if isinstance(restored, Result):
            # The window's end is a time, so it may lack the revisions of the seconds before it.
            is_at_end = write is not None and parse_time(offer.latest) - write.sent_at < TIME_TARGET_SLACK
            if is_at_end or ("--timeline" in restored.errors and not offer.timeline):
                return None
            kind = "revision" if offer.source == "revision list" else "point"
            problem = f"offered-{kind}-is-refused", f"{subject}: {restored}"
        elif isinstance(found := identify(cluster, restored), str):
            world.report(1, "restored-data-differs", f"{subject}: {found}")
            return None
        elif (found is write) if write else cluster.ledger.ends_at_time(found, cluster.label, parse_time(moment)):
            return None
        else:
            is_at_start = parse_time(moment) - parse_time(offer.earliest) < TIME_TARGET_SLACK
            is_later = found.sent_at > parse_time(moment)
            how = "revision" if write else "later" if is_later else "older-at-window-start" if is_at_start else "older"
            problem = f"restored-point-differs:{how}", f"{subject}: it has {found}, sent at {timestamp(found.sent_at)}"
        current = (
            _listed_offers(offer.store, world.list_store(cluster, offer.store))
            if offer.source == "listing"
            else _controller_offers(world, cluster, cluster.stored_object(), offer.source)
        )
        return problem if any(other.store is offer.store and other.covers(parse_time(moment)) for other in current) else None

    world.insist(1, refusal)


def _try_revisions(world: World, cluster: Cluster, offer: Offer) -> None:
    """Tries about eight writes across a period, because a gap may be anywhere in it."""
    earliest, latest = parse_time(offer.earliest) + 2, parse_time(offer.latest) - TIME_TARGET_SLACK
    writes = cluster.ledger.acknowledged(cluster.label)
    inside = [write for write in writes if earliest <= write.sent_at and (write.acknowledged_at or 0) <= latest]
    for write in inside[:: max(1, len(inside) // 8)]:
        _try_point(world, cluster, offer, timestamp(write.sent_at), write)


def _try_snapshot(world: World, cluster: Cluster, store: Store, row: Json) -> None:
    def refusal() -> tuple[str, str] | None:
        restored = world.restore_elsewhere(cluster, row["uri"])
        if isinstance(restored, Result):
            listed = [other["uri"] for timeline in world.list_store(cluster, store) or [] for other in timeline["snapshots"]]
            return ("offered-snapshot-is-refused", f"{row['uri']}: {restored}") if row["uri"] in listed else None
        found = identify(cluster, restored)
        if isinstance(found, str) or not cluster.ledger.ends_at_revision(found, max(1, row["revision"])):
            world.report(1, "restored-data-differs", f"{row['uri']}, listed with revision {row['revision']}: {found}")
        return None

    world.insist(1, refusal)


def check(
    world: World, cluster: Cluster, stored: Json, listings: dict[Store, list[Json]], draw: random.Random, is_final: bool
) -> None:
    for offer in _controller_offers(world, cluster, stored, "status") if is_final else []:
        for moment in (offer.earliest, offer.latest):
            _try_point(world, cluster, offer, moment)
    for store, timelines in listings.items() if is_final else []:
        for offer in _listed_offers(store, timelines)[-2:]:
            _try_point(world, cluster, offer, offer.earliest)
    if is_final and world.layout.partitions:
        for offer in _controller_offers(world, cluster, stored, "revision list")[-3:]:
            _try_revisions(world, cluster, offer)
    for _ in range(3 if is_final else 2):
        source = draw.choice(["status", "status", "backups", "listing", "snapshot"])
        if source == "snapshot":
            rows = [(store, row) for store, timelines in listings.items() for item in timelines for row in item["snapshots"]]
            if rows:
                _try_snapshot(world, cluster, *draw.choice(rows))
            continue
        offers = (
            [offer for store, timelines in listings.items() for offer in _listed_offers(store, timelines)]
            if source == "listing"
            else _controller_offers(world, cluster, stored, source)
        )
        if offers:
            _try_any_point(world, cluster, draw.choice(offers), draw)
