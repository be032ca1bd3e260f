"""Network partitions between steps. `Step.cut` has those that begin within another operation."""

from __future__ import annotations

from ..support import wait_for
from ..writer import encode
from .attempt import Attempt
from .cuts import Partition, draw_cut
from .mishaps import mishap
from .registry import operation

#: With this many writes of `_LARGE`, a member begins another WAL file.
_WRITES_PER_FILE = 46
_LARGE = 1_400_000


@mishap("partition", lambda layout: 12 if layout.partitions else 0, lambda draw: draw_cut(draw.random, draw.layout))
def partition(attempt: Attempt) -> None:
    Partition(attempt.world, attempt.cluster, attempt.arguments, attempt.random.getrandbits(32)).hold()


@operation("outrun-wal", lambda layout: 12 if layout.short_wal else 0, {"files": [1, 2]})
def outrun_wal(attempt: Attempt) -> None:
    """Writes until the members have removed the WAL files that they had, and compacts. Then only an archive has the writes."""
    cluster, writer = attempt.cluster, attempt.cluster.writer
    attempt.world.is_disturbed = True
    attempt.begin_change()
    serving = attempt.world.witnesses[cluster.label].serving() if attempt.world.witnesses else None
    members = [member for member in cluster.members() if serving is None or member.url in serving]
    files = [path for member in members for path in member.host.path(member.data_directory).glob("member/wal/*.wal")]
    # A branch that is not taken is in the WAL, but not in the database.
    unused = {"failure": [{"request_put": {"key": encode("~large"), "value": encode(bytes(_LARGE))}}]}
    for _ in range(attempt.arguments["files"] * _WRITES_PER_FILE):
        if not writer.request("kv/txn", unused) and not writer.serves(10):
            return
    # etcd looks for files to remove every 30 s.
    wait_for(lambda: not any(path.exists() for path in files), 60, 1)
    if write := writer.try_write(None):
        writer.request("kv/compaction", {"revision": write.revision})
