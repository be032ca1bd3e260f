"""Promise 5: at most one site of a cluster accepts writes, unless the user has confirmed a fence.

That nothing done to one cluster touches another follows from the other oracles, which give a bystander no permits.
"""

from __future__ import annotations

import contextlib
import functools
import itertools

from ..cluster import Cluster
from ..ledger import Write
from ..world import World
from ..writer import Connection


def _replaced_member(cluster: Cluster) -> tuple[str, str] | None:
    """The members that a restore has replaced must not have a quorum again. The writer would avoid them; a client cannot."""
    replaced = cluster.writer.former_ids - {0}
    for member in [member for member in cluster.members() if replaced and member.host.release == "current"]:
        with contextlib.suppress(OSError), contextlib.closing(Connection(member.url, cluster.writer.tls)) as connection:
            if connection.read()[0] in replaced:
                return "replaced-members-serve", f"{member.name} on {member.host.name} serves an earlier cluster"
    return None


def check(world: World) -> None:
    # Quorate does not start a control plane's members. During a partition, the witnesses judge what it cannot reach.
    for cluster in [] if world.layout.kubeadm or world.network.cuts else world.clusters.values():
        if world.layout.partitions:
            world.insist(5, functools.partial(_replaced_member, cluster))
        elif problem := _replaced_member(cluster):
            world.report(5, *problem)
    for ledger in {cluster.ledger.name: cluster.ledger for cluster in world.clusters.values()}.values():
        # The writes of each etcd cluster, in the order of their first writes.
        terms: dict[tuple[str, int], list[Write]] = {}
        for write in ledger.acknowledged():
            terms.setdefault((write.cluster, write.cluster_id), []).append(write)
        for older, newer in itertools.combinations(terms.values(), 2):
            began = newer[0].acknowledged_at or 0
            is_fenced = any(time < older[-1].sent_at for time in ledger.fences)
            if older[0].cluster != newer[0].cluster and older[-1].sent_at > began and not is_fenced:
                detail = f"{older[0].cluster} accepted {older[-1]} after {newer[0].cluster} had accepted {newer[0]}"
                world.report(5, "two-sites-accept-writes", detail)
