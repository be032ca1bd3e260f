"""Promise 5: at most one site of a cluster accepts writes, unless the user has confirmed a fence.

That nothing done to one cluster touches another follows from the other oracles, which give a bystander no permits.
"""

from __future__ import annotations

import itertools

from ..ledger import Write
from ..world import World


def check(world: World) -> None:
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
