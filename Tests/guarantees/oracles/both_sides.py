"""The parts of promises 2, 3, 5 and 6 that need the witnesses, because no single host sees the whole cluster."""

from __future__ import annotations

import itertools
import re

from ..cluster import Cluster, condition, is_finished
from ..hosts import Host
from ..plan import Json
from ..support import lookup, parse_duration, parse_time, timestamp
from ..witnesses import Acknowledgement, Witnesses
from ..world import PARTITION, World
from .agreement import Problem, verdict

#: Seconds beyond `archive.maxLag` after which a write must be in the store, if backups are called current.
LAG_SLACK = 15
#: Seconds beyond `memberLoss.replaceAfter` in which a cluster must be whole. A request to an agent takes 60 s to time out.
REPAIR_DEADLINE = 210
#: A cluster that has acknowledged writes throughout this many seconds before a verdict had not lost its quorum.
SERVING_SECONDS = 10
#: Seconds for which an election, which is too short for the witnesses to notice, may be reported as a loss of quorum.
ELECTION_SECONDS = 20


def side_by_side(acknowledgements: list[Acknowledgement], fenced_at: float) -> tuple[Acknowledgement, Acknowledgement] | None:
    """The last write that an unfenced cluster took after a newer one had acknowledged its first, and that first."""
    first: dict[int, Acknowledgement] = {}
    for item in acknowledgements:
        first.setdefault(item.cluster_id, item)
    for older, newer in itertools.combinations(first.values(), 2):
        late = [item for item in acknowledgements if item.cluster_id == older.cluster_id and item.sent_at > newer.received_at]
        if late and older.received_at > fenced_at:
            return late[-1], newer
    return None


def has_served(acknowledgements: list[Acknowledgement], start: float, end: float) -> bool:
    """Whether writes were acknowledged throughout a period, with no longer pause than that of one election."""
    times = [start, *(item.received_at for item in acknowledgements if start <= item.received_at <= end), end]
    return all(later - earlier < 3 for earlier, later in itertools.pairwise(times))


def _is_automatic(request: Json) -> bool:
    return bool(re.search(r"-auto-\d+$", request["metadata"]["name"]))


def confirms_fence(request: Json) -> bool:
    """Whether it approves a plan that was made without quorum."""
    had_quorum = lookup(request, "status.basis.quorate")
    return had_quorum is False and bool(lookup(request, "spec.approved")) and not _is_automatic(request)


def note_fences(world: World, cluster: Cluster) -> None:
    witnesses = world.witnesses[cluster.label]
    for request in filter(confirms_fence, cluster.requests()):
        witnesses.fenced_at = max(witnesses.fenced_at, parse_time(request["metadata"]["creationTimestamp"]))


def _check_restores(world: World, cluster: Cluster, witnesses: Witnesses) -> None:
    acknowledgements = witnesses.acknowledgements[:]
    if pair := side_by_side(acknowledgements, max([witnesses.fenced_at, *cluster.ledger.fences])):
        late, first = pair
        detail = f"{late.host} acknowledged a write to {late.cluster_id:x} {late.sent_at - first.received_at:.0f} s after"
        world.report(5, "two-clusters-accept-writes", f"{detail} {first.host} had begun to serve {first.cluster_id:x}")
    for request in filter(_is_automatic, cluster.requests()):
        requested_at = parse_time(request["metadata"]["creationTimestamp"])
        is_replaced = (
            len({item.cluster_id for item in acknowledgements if item.received_at > requested_at - SERVING_SECONDS}) > 1
        )
        has_run = is_replaced and lookup(request, "status.phase") != "Failed"
        if has_run and has_served(acknowledgements, requested_at - SERVING_SECONDS, requested_at):
            detail = f"{request['metadata']['name']} was requested at {timestamp(requested_at)}, while clients wrote"
            world.report(3, "serving-cluster-is-restored", detail)


def _cluster_id(status: Json) -> int:
    return int(status.get("clusterID") or "0", 16)


def _serving(world: World, cluster: Cluster, status: Json) -> list[Host]:
    """The hosts whose members serve the cluster that the status is about."""
    names = world.witnesses[cluster.label].serving(_cluster_id(status)).values() if _cluster_id(status) else ()
    return [host for host in cluster.hosts if host.name in names]


def _false_loss(world: World, cluster: Cluster) -> Problem:
    quorate = condition(status := cluster.status(), "Quorate")
    is_lost = quorate.get("status") == "False" and quorate["reason"] == "QuorumLost"
    if not (is_lost or status.get("phase") == "QuorumLost") or not (hosts := _serving(world, cluster, status)):
        return None
    problem = "serving-cluster-is-reported-lost", f"{hosts[0].name} acknowledges writes, and: {quorate.get('message')}"
    # A verdict may be out of date for a while. One that was never true is not waited for.
    if is_lost and (since := parse_time(quorate["lastTransitionTime"])) + ELECTION_SECONDS < world.clock.now():
        seen = [item for item in world.witnesses[cluster.label].acknowledgements if item.cluster_id == _cluster_id(status)]
        if has_served(seen, since - SERVING_SECONDS, since + ELECTION_SECONDS):
            world.report(2, *problem)
    return problem


def _stale_backups(world: World, cluster: Cluster) -> Problem:
    stored = cluster.stored_object()
    backup, status = lookup(stored, "spec.backup"), stored.get("status", {})
    store = world.store_of(stored, "spec.backup.store")
    if not store or not store.can_be_audited or "archive" in backup.get("disable", []) or "standby" in status:
        return None
    due = world.clock.now() - parse_duration(lookup(backup, "archive.maxLag", "5s")) - LAG_SLACK
    overdue = [write for write in cluster.ledger.acknowledged(cluster.label) if (write.acknowledged_at or 0) < due]
    if not overdue or overdue[-1].cluster_id != _cluster_id(status):
        return None
    is_ready = condition(status, "BackupReady").get("status") == "True"
    if not is_ready and not verdict(world, cluster).passes:
        return None
    # Until a rollback is accepted, a restore has to name its timeline.
    flags = ["--timeline", status["timelineID"]] if status.get("rollbackID") else []
    if not (found := world.latest_write(cluster, store, *flags)).contains(overdue[-1]):
        claim, age = "BackupReady is True" if is_ready else "check passes", world.clock.now() - overdue[-1].sent_at
        return "backups-are-called-current", f"{claim}; {store.name} has {found}, and not {overdue[-1]} of {age:.0f} s ago"
    return None


def _can_be_whole(world: World, cluster: Cluster, stored: Json) -> bool:
    """Whether there are enough hosts that reach each other and the controller, with a majority of the members among them."""
    status, spec = stored["status"], stored["spec"]
    is_held_back = spec.get("paused") or spec.get("hibernated") or lookup(spec, "runtime.hosts.names") or status.get("alarms")
    if is_held_back or lookup(status, "rollout.failure") or any(fault.description != PARTITION for fault in world.faults):
        return False
    if any(lookup(request, "spec.approved") and not is_finished(request) for request in cluster.requests()):
        return False
    voters = [member.get("host") for member in status.get("members", []) if member.get("state") != "Learner"]
    serving = set(_serving(world, cluster, status))
    for hosts in itertools.combinations([host for host in cluster.hosts if host.service("agent")], spec["replicas"]):
        is_cut = any(world.network.blocks(*pair) for pair in itertools.permutations([cluster.host, *hosts], 2))
        if not is_cut and 2 * sum(host.name in voters and host in serving for host in hosts) > len(voters):
            return True
    return False


def _missing_members(world: World, cluster: Cluster) -> Problem:
    stored = cluster.stored_object()
    if not lookup(stored, "status") or not _can_be_whole(world, cluster, stored):
        return None
    status, replicas = stored["status"], stored["spec"]["replicas"]
    serving = sorted(host.name for host in _serving(world, cluster, status))
    if len(serving) >= replicas and (world.network.cuts or status.get("readyReplicas") == replicas):
        return None
    rule = "spare-host-is-not-used" if world.network.cuts else "cluster-is-not-whole"
    return rule, f"{serving} serve, of {replicas} members: {condition(status, 'Ready').get('message')}"


def _duplicate_member(cluster: Cluster) -> Problem:
    hosts: dict[str, list[str]] = {}
    for host in cluster.hosts:
        for name in cluster.member_directories(host):
            hosts.setdefault(name, []).append(host.name)
    return next((("member-is-on-two-hosts", f"{name} is on {on}") for name, on in hosts.items() if len(on) > 1), None)


def check(world: World, cluster: Cluster, is_final: bool) -> None:
    if world.network.cuts:
        world.insist(2, lambda: _false_loss(world, cluster))
        world.insist(2, lambda: _stale_backups(world, cluster))
    if not world.layout.kubeadm:
        _check_restores(world, cluster, world.witnesses[cluster.label])
    is_healed = is_final and not any(violation.promise == 6 for violation in world.violations)
    if world.layout.agents and is_healed:
        world.insist(5, lambda: _duplicate_member(cluster))
    if world.layout.agents and (is_healed or world.network.cuts):
        patience = parse_duration(lookup(cluster.stored_object(), "spec.recovery.memberLoss.replaceAfter", ""))
        world.insist(6, lambda: _missing_members(world, cluster), patience + REPAIR_DEADLINE)
