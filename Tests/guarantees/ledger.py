"""The model that the oracles compare with: every write, and every approval or fault that may take writes back.

Each write is a transaction that also sets the key HEAD to its own number, on condition that HEAD names its parent. So any
database, live or restored, says which write it ends with, and the ledger knows what else it must contain. Restores and second
sites make the writes a tree.
"""

from __future__ import annotations

import math
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

HEAD = "/ledger/head"
#: A restore to a time may lack the writes of this many seconds before it.
TIME_TARGET_SLACK = 10
#: A restore that raises the revision adds at least this much.
SMALLEST_BUMP = 1000


class Row(NamedTuple):
    value: bytes
    lease: int = 0
    mod_revision: int = 0


@dataclass(eq=False)
class Write:
    number: int
    parent: Write | None
    #: All rows after this write, without HEAD.
    rows: dict[str, Row]
    #: The cluster that it was sent to, as steps call it.
    cluster: str = ""
    sent_at: float = 0
    #: None while the outcome is unknown. The revision and the etcd cluster ID are known with it.
    acknowledged_at: float | None = None
    revision: int = 0
    cluster_id: int = 0

    def contains(self, other: Write) -> bool:
        """Whether data that ends with this write has seen the other one."""
        write: Write | None = self
        while write and write.number > other.number:
            write = write.parent
        return write is other

    def __str__(self) -> str:
        return f"write {self.number} (revision {self.revision or 'unknown'})" if self.parent else "no data"


@dataclass(eq=False)
class Transition:
    """A cluster was found with a new etcd cluster ID, or without a write that it had acknowledged."""

    cluster: str
    time: float
    #: The last write that was acknowledged before.
    previous: Write
    found: Write
    #: The etcd cluster ID with which it was found.
    cluster_id: int
    permit: Permit | None = None
    #: The other permits that were open and accepted it when it was explained.
    alternatives: list[Permit] = field(default_factory=list)

    @property
    def is_lossless(self) -> bool:
        return self.found.contains(self.previous)


@dataclass(eq=False)
class Permit:
    """An approval, a policy or a fault that explains one transition of a cluster."""

    cluster: str
    #: Such as "restore" or "fault". It tells violations apart.
    kind: str
    #: What it allows, for the report of a violation.
    description: str
    accepts: Callable[[Transition], bool]


@dataclass
class Ledger:
    """The history of one application's data, at all of its sites."""

    name: str
    writes: list[Write] = field(default_factory=lambda: [Write(0, None, {})])
    transitions: list[Transition] = field(default_factory=list)
    permits: list[Permit] = field(default_factory=list)
    #: Keys that commands are asked to write. The operation that asks checks them itself.
    recovered_keys: set[str] = field(default_factory=set)
    #: When the user confirmed that another site is fenced.
    fences: list[float] = field(default_factory=list)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    @property
    def empty(self) -> Write:
        return self.writes[0]

    def begin(self, parent: Write, changes: dict[str, Row | None], cluster: str, now: float) -> Write:
        rows = {key: row for key, row in parent.rows.items() if key not in changes}
        rows |= {key: row for key, row in changes.items() if row}
        with self._lock:
            self.writes.append(Write(len(self.writes), parent, rows, cluster, now))
            return self.writes[-1]

    def head_value(self, write: Write) -> bytes:
        return f"{self.name} {write.number}".encode()

    def acknowledged(self, cluster: str | None = None) -> list[Write]:
        """Oldest first."""
        return [write for write in self.writes if write.acknowledged_at and cluster in (None, write.cluster)]

    def last_acknowledged(self, cluster: str | None = None) -> Write:
        return next(reversed(self.acknowledged(cluster)), self.empty)

    def identify(self, rows: dict[str, Row]) -> Write | str:
        """The write that these rows are the result of, or how they differ from every write."""
        write = self.empty
        if head := rows.get(HEAD):
            name, _, number = head.value.decode().partition(" ")
            if name != self.name:
                return f"the data is that of {name}, not of {self.name}"
            write = self.writes[int(number)]
            if write.acknowledged_at and head.mod_revision != write.revision:
                return f"{write} has revision {head.mod_revision} there"
        for key in sorted({*rows, *write.rows} - {HEAD} - self.recovered_keys):
            found, expected = rows.get(key), write.rows.get(key)
            if (found and found[:2]) != (expected and expected[:2]):
                return f"after {write}, {key} is {str(found)[:80]}, not {str(expected)[:80]}"
        return write

    def ends_at_revision(self, write: Write, revision: int) -> bool:
        """Whether data that ends with this write is that of this revision. Commands' own writes take revisions too."""
        following = [other for other in self.acknowledged() if other.parent is write and other.cluster_id == write.cluster_id]
        return write.revision <= revision and not any(0 <= revision - other.revision < SMALLEST_BUMP for other in following)

    def ends_at_time(self, write: Write, cluster: str, time: float) -> bool:
        """Whether data that ends with this write is what a cluster had at this time, as far as the manual promises that."""
        if write.sent_at > time:
            return False
        acknowledged = self.acknowledged(cluster)
        required = [other for other in acknowledged if (other.acknowledged_at or 0) <= time - TIME_TARGET_SLACK]
        until = next((other.sent_at for other in acknowledged if other.sent_at > time), math.inf)
        if not required or write.contains(required[-1]):
            return True
        # If the cluster was restored around that time, either side of the restore is right.
        return any(change.cluster == cluster and required[-1].sent_at < change.time <= until for change in self.transitions)

    def permit(self, cluster: str, kind: str, description: str, accepts: Callable[[Transition], bool]) -> Permit:
        permit = Permit(cluster, kind, description, accepts)
        with self._lock:
            self.permits.append(permit)
        return permit

    def withdraw(self, permit: Permit) -> None:
        with self._lock:
            self.permits = [other for other in self.permits if other is not permit]

    def explain(self, transition: Transition) -> list[Permit]:
        """Uses up the newest permit that accepts the transition. If none does, returns the cluster's open permits.

        Requests that wait together run oldest first, so an earlier transition may have used the permit of this one. It gives
        that back if a permit that accepted it then is still open.
        """
        candidates = [permit for permit in self.permits if permit.cluster == transition.cluster]
        if accepting := [permit for permit in reversed(candidates) if permit.accepts(transition)]:
            transition.permit, *transition.alternatives = accepting
            self.withdraw(accepting[0])
            return []
        for earlier in self.transitions:
            spare = next((permit for permit in earlier.alternatives if permit in candidates), None)
            if spare and earlier.permit and earlier.permit.accepts(transition):
                transition.permit, earlier.permit = earlier.permit, spare
                self.withdraw(spare)
                return []
        return candidates
