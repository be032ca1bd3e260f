"""A client beside each member, which no cut affects. Together they know what serves, whatever the controller can reach."""

from __future__ import annotations

import contextlib
import threading
import time
from dataclasses import dataclass

from .cluster import Cluster
from .hosts import WITNESS
from .support import Clock
from .writer import Connection, Member, encode

#: Seconds for which a member counts as serving after it has acknowledged a write.
RECENT = 8


@dataclass(frozen=True)
class Acknowledgement:
    host: str
    url: str
    cluster_id: int
    sent_at: float
    received_at: float


class Witnesses:
    """Each deletes a key that does not exist, once a second. That needs a quorum like any write, but changes no data."""

    def __init__(self, cluster: Cluster, clock: Clock) -> None:
        self._cluster, self._clock = cluster, clock
        #: Oldest first.
        self.acknowledgements: list[Acknowledgement] = []
        #: When each etcd cluster first acknowledged a write, by its ID.
        self._began_at: dict[int, float] = {}
        #: The user has answered for the hosts of all clusters that began before this time.
        self.fenced_at = 0.0
        self._lock = threading.Lock()
        for number in range(len(cluster.hosts)):
            threading.Thread(target=self._watch, args=(number,), daemon=True).start()

    def serving(self, cluster_id: int | None = None, seconds: float = RECENT) -> dict[str, str]:
        """The names of the hosts whose members serve, by client URL. Without an ID, those of the newest cluster that does."""
        since = self._clock.now() - seconds
        recent = [item for item in self.acknowledgements[-200:] if item.received_at > since]
        if recent and not cluster_id:
            cluster_id = max(recent, key=lambda item: self._began_at[item.cluster_id]).cluster_id
        return {item.url: item.host for item in recent if item.cluster_id == cluster_id}

    def leader(self) -> str | None:
        for url, host in self.serving().items():
            with contextlib.suppress(OSError), contextlib.closing(self._connect(url)) as connection:
                status = connection.call("maintenance/status", {})
                if status.get("leader") == status["header"]["member_id"]:
                    return host
        return None

    def _connect(self, url: str) -> Connection:
        return Connection(url, self._cluster.writer.tls, source=WITNESS)

    def _watch(self, host_number: int) -> None:
        connections: dict[Member, Connection] = {}
        while not self._cluster.writer.is_stopped:
            time.sleep(1)
            members = self._cluster.members_on(self._cluster.hosts[host_number])
            for member in {*members, *connections}:
                connection = connections.pop(member, None) or self._connect(member.url)
                if member in members and self._write(member, connection):
                    connections[member] = connection
                else:
                    connection.close()
            # As a load balancer would, this leads the application to members that serve.
            self._cluster.writer.preferred_urls = set(self.serving(seconds=3))

    def _write(self, member: Member, connection: Connection) -> bool:
        sent_at = self._clock.now()
        try:
            cluster_id = int(connection.call("kv/deleterange", {"key": encode("~witness")})["header"]["cluster_id"])
        except OSError:
            return False
        with self._lock:
            self._began_at.setdefault(cluster_id, now := self._clock.now())
            self.acknowledgements.append(Acknowledgement(member.host.name, member.url, cluster_id, sent_at, now))
        return True
