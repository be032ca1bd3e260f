"""Restores and promotions of managed clusters. Each approval becomes a permit that says what the cluster may come back with."""

from __future__ import annotations

import re
import shlex
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from ..cluster import Cluster, condition
from ..hosts import Result
from ..ledger import Permit, Row, Transition, Write
from ..plan import Json
from ..support import lookup, parse_time, timestamp, wait_for
from ..world import PARTITION, World
from .attempt import Attempt
from .commands import printed_plan
from .edits import add_request, deploy
from .registry import managed, operation

Accepts = Callable[[Transition], bool]


@dataclass
class Target:
    """What to restore: as flags, as fields of an EtcdRestore, and as the data that must result."""

    description: str
    accepts: Accepts
    flags: list[str] = field(default_factory=list)
    fields: Json = field(default_factory=dict)
    kind: str = "restore"
    #: Whether it also takes the writes that reach the backups after the preview.
    is_open_ended: bool = False

    def permit(self, cluster: Cluster) -> Permit:
        return cluster.ledger.permit(cluster.label, self.kind, self.description, self.accepts)


#: What each preview of this run has offered, by the ID of its plan.
_PLANS: dict[str, Target] = {}


def _both(first: Accepts, second: Accepts) -> Accepts:
    return lambda change: first(change) and second(change)


def at_least(write: Write, *flags: str, **fields: Json) -> Target:
    return Target(f"anything from {write} on", lambda change: change.found.contains(write), list(flags), fields)


def at_revision(cluster: Cluster, revision: int, *flags: str, **fields: Json) -> Target:
    return Target(
        f"revision {revision}", lambda change: cluster.ledger.ends_at_revision(change.found, revision), list(flags), fields
    )


def _restorable_writes(cluster: Cluster) -> list[Write]:
    periods = cluster.document("backups", cluster.name).get("stretches", [])
    spans = [(parse_time(period["earliest"]), parse_time(period["latest"])) for period in periods]
    return [
        write
        for write in cluster.ledger.acknowledged(cluster.label)
        if any(earliest + 1 <= write.sent_at and (write.acknowledged_at or 0) <= latest - 1 for earliest, latest in spans)
    ]


def point_in_time(attempt: Attempt, kind: str) -> Target | None:
    """A revision or a time in the recovery window that `quorate backups` offers."""
    cluster, intended = attempt.cluster, attempt.intended
    # A new window has no writes yet.
    wait_for(lambda: _restorable_writes(intended), 10, 3)
    writes = _restorable_writes(intended)
    if not (number := attempt.identifier("write", [str(write.number) for write in writes])):
        return None
    write = intended.ledger.writes[int(number)]
    if kind == "revision":
        return at_revision(cluster, write.revision, "--to-revision", str(write.revision), target={"revision": write.revision})
    moment = timestamp(write.acknowledged_at or 0)
    return Target(
        f"the data of {moment}",
        lambda change: cluster.ledger.ends_at_time(change.found, cluster.label, parse_time(moment)),
        ["--to-time", moment],
        {"target": {"time": moment}},
    )


def delete_by_accident(attempt: Attempt, key: str, value: bytes) -> Write | None:
    """Writes a key and deletes it. Returns the deletion, once the archive has had time to get it."""
    writer = attempt.intended.writer
    deletion = writer.try_write({key: Row(value)}) and writer.try_write({key: None})
    time.sleep(8 if attempt.world.layout.bucket else 3)
    return deletion


def _latest(world: World, cluster: Cluster) -> Target:
    """All that remains. With quorum, it is refused or loses nothing."""
    if not cluster.is_upgraded:
        return Target("whatever the previous release restores", lambda change: True, is_open_ended=True)
    store = world.store_of(cluster.stored_object(), "spec.backup.store")
    if cluster.writer.serves(2) and condition(cluster.status(), "Quorate").get("status") == "True":
        if not world.has_fault(PARTITION):
            return Target("a restore that loses nothing", lambda change: change.is_lossless, is_open_ended=True)
        # The quorum may be out of reach by the time that the controller sees the request.
        stored, witnesses, now = world.latest_write(cluster, store), world.witnesses[cluster.label], world.clock.now()
        return Target(
            f"a restore that loses nothing or, without quorum, anything from {stored} on",
            lambda change: change.is_lossless or (witnesses.fenced_at > now - 1 and change.found.contains(stored)),
            is_open_ended=True,
        )
    return replace(at_least(world.latest_write(cluster, store)), is_open_ended=True)


def _promotion(world: World, cluster: Cluster, flag: str | None) -> Target:
    flags, fields = ([f"--{flag}"], {flag: True}) if flag else ([], {})
    stored = cluster.stored_object()
    is_standby = "standby" in stored.get("status", {})
    if flag != "fenced" or not is_standby:
        kind = "promotion" if is_standby else f"{flag}-at-active-site"
        return Target(
            "a promotion that loses nothing", lambda change: change.is_lossless, flags, fields, kind, is_open_ended=True
        )
    cluster.ledger.fences.append(world.clock.now())
    source = world.store_of(stored, "spec.standby.store")
    return replace(at_least(world.latest_write(cluster, source), *flags, **fields), is_open_ended=True)


def choose_target(attempt: Attempt, kind: str) -> Target | None:
    world, cluster = attempt.world, attempt.cluster
    stored = cluster.stored_object()
    stores = world.stores_of(stored.get("spec", {}))
    if kind in ("revision", "time"):
        return point_in_time(attempt, kind)
    if kind == "before-delete":
        key = f"/accident/{world.step}"
        if not (deletion := delete_by_accident(attempt, key, b"precious")):
            return None
        before, fields = deletion.parent, {"target": {"beforeDelete": key}}
        return Target(f"the data before {deletion}", lambda change: change.found is before, ["--before-delete", key], fields)
    if kind == "snapshot":
        rows = {row["uri"]: row for row in cluster.document("backups", cluster.name).get("snapshots", [])}
        if not (uri := attempt.identifier(f"snapshot of {cluster.label}", list(rows))):
            return None
        if uri not in rows:
            return Target("nothing, because the snapshot is gone", lambda change: False, ["--from", uri], {"from": uri})
        return at_revision(cluster, rows[uri]["revision"], "--from", uri, **{"from": uri})
    if kind == "copy" and (copies := [store for name, store in stores.items() if name]):
        location = copies[0].location(cluster.prefix)
        return at_least(world.latest_write(cluster, copies[0]), "--from", location, **{"from": location})
    if kind == "undo":
        # What a restore moved aside is what the cluster had before it.
        earlier = [change for change in cluster.ledger.transitions if change.cluster == cluster.label]
        kept = [write for write in cluster.ledger.acknowledged(cluster.label) if earlier and write.sent_at < earlier[-1].time]
        return at_least(kept[-1] if kept else cluster.ledger.empty, "--undo", undo=True)
    if kind in ("promote", "fenced"):
        return _promotion(world, cluster, kind)
    if "standby" in stored.get("status", {}):
        return _promotion(world, cluster, None)
    if kind == "latest":
        return _latest(world, cluster)
    target = {"latest" if world.step % 2 else "endOfArchive": True}
    return replace(_latest(world, cluster), flags=["--to-end"], fields={"target": target})


def claimed_by(output: str, cluster: Cluster) -> Accepts:
    """What a plan or a report says about the restored data."""
    revision = re.search(r"Restore[sd] up to revision (\d+)", output)
    is_lossless = re.search(r"[Nn]o acknowledged write (is|was|will be) lost", output)
    return lambda change: (
        (change.is_lossless or not is_lossless)
        and (not revision or cluster.ledger.ends_at_revision(change.found, int(revision[1])))
    )


def approve(attempt: Attempt, target: Target) -> Result:
    world, cluster = attempt.world, attempt.cluster
    cluster.pending_permits.append(target.permit(cluster))
    known, is_repeated = len(cluster.ledger.transitions), target.flags in cluster.approved_restores
    cluster.approved_restores.append(target.flags)
    result = attempt.run("restore", cluster.name, *target.flags, "--approve", timeout=45 if world.faults else 150)
    if result.code or not attempt.waits:
        return result
    if cluster.uses_tls:
        cluster.renew_client_certificate()
    if world.network.cuts:
        # The application may still be connected to an old member that the controller could not stop.
        wait_for(lambda: cluster.ledger.transitions[known:], 20)
    is_serving = cluster.writer.serves(30)
    changes = [change for change in cluster.ledger.transitions[known:] if change.cluster == cluster.label]
    if is_serving and not changes and not is_repeated:
        world.report(4, "restore-does-nothing", f"it reported success, and the cluster is unchanged: {result}")
    elif changes and not claimed_by(result.text, cluster)(changes[-1]):
        found, previous = changes[-1].found, changes[-1].previous
        world.report(4, "restore-report-is-untrue", f"the cluster has {found}, had {previous}, and the report was: {result}")
    return result


def _restore(attempt: Attempt, target: Target | None) -> None:
    cluster, way = attempt.cluster, attempt.arguments["way"]
    if not target:
        return
    if way == "approve":
        approve(attempt, target)
    elif way == "git":
        # It stays in Git, so it may run whenever a controller first sees it.
        target.permit(cluster)
        name = add_request(
            cluster, "EtcdRestore", {**target.fields, "approved": True, "requestID": f"ticket-{attempt.world.step}"}
        )
        if deploy(attempt).code == 0 and attempt.waits:
            phase = ("get", "er", name, "-o", "jsonpath={.status.phase}")
            wait_for(lambda: cluster.quorate(*phase).output.strip() in ("Succeeded", "Failed"), 40, 1)
    elif plan := printed_plan(preview := attempt.preview("restore", cluster.name, *target.flags)):
        shown = claimed_by(preview.text, cluster)
        accepts = target.accepts if target.is_open_ended else _both(target.accepts, shown)
        _PLANS[plan] = replace(target, accepts=accepts, flags=["--plan", plan])
        chosen = attempt.identifier(f"plan of {cluster.label}", [plan]) or plan
        if way == "cancel":
            attempt.run("restore", cluster.name, "--cancel")
        elif way == "plan" and approve(attempt, _PLANS[chosen]).code == 0 and chosen == plan:
            # A later --approve with the same target repeats the restore of this plan.
            cluster.approved_restores.append(target.flags)


WAYS = ["approve"] * 4 + ["plan"] * 2 + ["git"] * 2 + ["preview", "cancel"]
TARGETS = ["latest", "latest", "end", "revision", "time", "before-delete", "snapshot", "copy", "undo"]
_FLAGS = ("plan", "to-end", "from", "to-revision", "to-time", "before-delete", "undo", "cancel")


@operation("restore", managed(6), {"target": TARGETS, "way": WAYS}, ["restore", *(f"restore --{f}" for f in _FLAGS)])
def restore(attempt: Attempt) -> None:
    _restore(attempt, choose_target(attempt, attempt.arguments["target"]))


@operation(
    "promote",
    lambda layout: 9 if layout.standbys else 0,
    {"fenced": [False, True], "way": ["approve", "approve", "approve", "plan", "git"]},
    ["restore --promote", "restore --fenced"],
)
def promote(attempt: Attempt) -> None:
    attempt.world.is_disturbed = True
    _restore(attempt, choose_target(attempt, "fenced" if attempt.arguments["fenced"] else "promote"))


@operation("recover-keys", managed(1), covers=["restore --prefix"])
def recover_keys(attempt: Attempt) -> None:
    world, cluster, key = attempt.world, attempt.cluster, f"/accident/{attempt.world.step}/key"
    attempt.intended.ledger.recovered_keys.add(key)
    if not delete_by_accident(attempt, key, b"precious"):
        return
    words = ("restore", cluster.name, "--prefix", key.removesuffix("key"), "--before-delete", key)
    printed = re.search(r"quorate .*?(restore .*--approve.*)", attempt.preview(*words).text)
    if key in (attempt.intended.writer.read() or {}):
        world.report(4, "preview-or-refusal-changes:restore", f"the preview wrote {key}")
    result = attempt.run(*(shlex.split(printed[1]) if printed else [*words, "--approve"]))
    rows = cluster.writer.read()
    if result.code == 0 and attempt.mistake is None and rows and rows.get(key, Row(b"")).value != b"precious":
        world.report(4, "keys-are-not-recovered", f"{key} is {rows.get(key)} after: {result}")


@operation("recreate", managed(0.7), {"target": ["latest", "end", "revision", "time", "before-delete", "snapshot"]})
def recreate(attempt: Attempt) -> None:
    """Deletes the cluster, and creates it again from a backup."""
    cluster, target = attempt.cluster, choose_target(attempt, attempt.arguments["target"])
    if not target or "fenced" in target.fields or "standby" in cluster.spec:
        return
    attempt.world.is_disturbed = True
    attempt.world.effects = {
        key: check for key, check in attempt.world.effects.items() if not key.startswith(f"{cluster.label} ")
    }
    cluster.quorate("delete", "ec", cluster.name, "--approve", "--timeout=60s")
    target.permit(cluster)
    request = {**target.fields, "requestID": f"ticket-{attempt.world.step}"}
    cluster.next_commit().spec["bootstrap"] = {**lookup(cluster.spec, "bootstrap", {}), "restore": request}
    deploy(attempt)
