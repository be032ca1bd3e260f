"""The application: a client that never stops writing to one cluster, and records in the ledger what it finds there."""

from __future__ import annotations

import base64
import contextlib
import http.client
import itertools
import json
import random
import re
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable
from dataclasses import dataclass

from .hosts import Host
from .ledger import HEAD, Ledger, Row, Transition, Write
from .plan import Json
from .support import Clock, wait_for

Changes = dict[str, Row | None]
ROOT_PASSWORD = "correct-horse"


@dataclass(frozen=True)
class Member:
    """A running member, as its host's process list shows it."""

    host: Host
    pid: int
    name: str
    data_directory: str
    url: str


def running_members(host: Host) -> list[Member]:
    members = []
    for pid, words in host.processes():
        flags = {word: following for word, following in itertools.pairwise(words) if "=" not in word}
        flags |= dict(word.split("=", 1) for word in words if "=" in word)
        if url := flags.get("--advertise-client-urls"):
            members.append(Member(host, pid, flags.get("--name", ""), flags.get("--data-dir", ""), url.split(",")[-1]))
    return members


def encode(text: str | bytes) -> str:
    return base64.b64encode(text.encode() if isinstance(text, str) else text).decode()


class Connection:
    """A connection to a member's JSON gateway. Every failure is an OSError."""

    def __init__(self, url: str, tls: ssl.SSLContext | None, source: str | None = None) -> None:
        self.url = url
        address, bound = urllib.parse.urlsplit(url), (source, 0) if source else None
        self._headers: dict[str, str] = {}
        self._http = (
            http.client.HTTPSConnection(address.netloc, timeout=4, source_address=bound, context=tls)
            if address.scheme == "https"
            else http.client.HTTPConnection(address.netloc, timeout=4, source_address=bound)
        )

    def call(self, path: str, body: Json) -> Json:
        try:
            self._http.request("POST", f"/v3/{path}", json.dumps(body), self._headers)
            response = self._http.getresponse()
            text = response.read()
            # With TLS, a request without a token has the name in the gateway's own certificate.
            if re.search(rb"user name is empty|permission denied", text) and not self._headers and "auth/" not in path:
                token = self.call("auth/authenticate", {"name": "root", "password": ROOT_PASSWORD})["token"]
                self._headers = {"Authorization": token}
                return self.call(path, body)
            if response.status != 200:
                raise OSError(f"{path}: {response.status} {text[:200]!r}")
            return json.loads(text)
        except (http.client.HTTPException, ValueError) as error:
            raise OSError(f"{path}: {error!r}") from error

    def read(self) -> tuple[int, dict[str, Row]]:
        """The etcd cluster ID and the application's rows, by a linearizable read."""
        response = self.call("kv/range", {"key": encode("/"), "range_end": encode("0")})
        return int(response["header"]["cluster_id"]), {
            base64.b64decode(row["key"]).decode(): Row(
                base64.b64decode(row.get("value", "")), int(row.get("lease", 0)), int(row["mod_revision"])
            )
            for row in response.get("kvs", [])
        }

    def close(self) -> None:
        self._http.close()


class Writer(threading.Thread):
    """Finds members by their processes, so it also sees those that the controller does not report."""

    def __init__(self, cluster: str, ledger: Ledger, clock: Clock, members: Callable[[], list[Member]], seed: int) -> None:
        super().__init__(daemon=True)
        self.tls: ssl.SSLContext | None = None
        #: Makes the key and the value of an ordinary write from a number and random text.
        self.make_row: Callable[[int, str], tuple[str, bytes]] = lambda number, text: (f"/app/{number}", text.encode())
        #: How the live data differed from the ledger.
        self.mismatches: list[str] = []
        #: The etcd cluster IDs that the cluster has left. A member that returns with one is not the cluster any more.
        self.former_ids: set[int] = set()
        #: The members to use, if any of them runs.
        self.preferred_urls: set[str] = set()
        self.last_error = ""
        self.is_stopped = False
        self._cluster, self._ledger, self._clock, self._members = cluster, ledger, clock, members
        self._random = random.Random(seed)
        self._lock = threading.Lock()
        self._connection: Connection | None = None
        self._cluster_id = 0
        self._head = ledger.empty
        #: The newest write that this cluster must not lose.
        self._confirmed = ledger.empty

    def run(self) -> None:
        while not self.is_stopped:
            time.sleep(self._random.uniform(0.2, 1.4))
            self.try_write(None)

    def serves(self, seconds: float) -> bool:
        """Whether a write is acknowledged within that time."""
        return wait_for(lambda: self.try_write(None), seconds)

    def try_write(self, changes: Changes | None) -> Write | None:
        """Makes these changes, or random ones. Returns the write if it was acknowledged."""
        with self._lock:
            try:
                connection = self._connect()
                return self._write(connection, self._draw_changes(connection) if changes is None else changes)
            except OSError as error:
                self.last_error = str(error)
                self._disconnect()
                return None

    def request(self, path: str, body: Json) -> Json:
        """Sends a request that leaves the ledger's keys alone. Returns None if it fails."""
        with self._lock, contextlib.suppress(OSError):
            return self._connect().call(path, body)
        return None

    def read(self) -> dict[str, Row] | None:
        """The live rows, after comparing them with the ledger. None if the cluster does not respond."""
        with self._lock, contextlib.suppress(OSError):
            return self._synchronize(self._connect())
        return None

    def read_from(self, source: str, url: str) -> None:
        """Compares the live rows with the ledger from another address, for when the application's own is cut off."""
        with self._lock, contextlib.suppress(OSError), contextlib.closing(Connection(url, self.tls, source=source)) as other:
            self._synchronize(other)

    def _disconnect(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def _connect(self) -> Connection:
        preferred = self.preferred_urls
        if self._connection and (not preferred or self._connection.url in preferred):
            return self._connection
        self._disconnect()
        if not (urls := [member.url for member in self._members()]):
            raise OSError("no member is running")
        connection = Connection(self._random.choice([url for url in urls if url in preferred] or urls), self.tls)
        try:
            self._synchronize(connection)
        except OSError:
            connection.close()
            raise
        self._connection = connection
        return connection

    def _synchronize(self, connection: Connection) -> dict[str, Row]:
        cluster_id, rows = connection.read()
        if cluster_id in self.former_ids:
            raise OSError("a member of an earlier cluster responded")
        found = self._ledger.identify(rows)
        if isinstance(found, str):
            self.mismatches.append(found)
            raise OSError(found)
        is_new = cluster_id != self._cluster_id
        if is_new or not found.contains(self._confirmed):
            # A new cluster continues the application's data, wherever that was last written.
            previous = self._ledger.last_acknowledged() if is_new else self._confirmed
            # After a split brain, a site that was given up is compared with the one whose data it has taken.
            if self._ledger.fences and previous.cluster == self._cluster and found.parent and found.cluster != self._cluster:
                previous = self._ledger.last_acknowledged(found.cluster)
            self._ledger.transitions.append(Transition(self._cluster, self._clock.now(), previous, found, cluster_id))
            self.former_ids |= {self._cluster_id} - {cluster_id}
            self._confirmed = found
        self._cluster_id, self._head = cluster_id, found
        return rows

    def _draw_changes(self, connection: Connection) -> Changes:
        changes: Changes = {}
        for number in self._random.sample(range(24), self._random.randint(1, 3)):
            key, value = self.make_row(number, self._random.randbytes(self._random.choice([4, 40, 600])).hex())
            # No lease expires during a run, so only the writer changes its keys.
            lease = int(connection.call("lease/grant", {"TTL": 10**8})["ID"]) if self._random.random() < 0.02 else 0
            changes[key] = Row(value, lease) if self._random.random() < 0.75 else None
        return changes

    def _write(self, connection: Connection, changes: Changes) -> Write:
        parent = self._head
        write = self._ledger.begin(parent, changes, self._cluster, self._clock.now())
        condition: Json = (
            {"target": "VALUE", "value": encode(self._ledger.head_value(parent))}
            if parent.parent
            else {"target": "VERSION", "version": 0}
        )
        requests = [
            {"request_put": {"key": encode(key), "value": encode(row.value), "lease": row.lease}}
            if row
            else {"request_delete_range": {"key": encode(key)}}
            for key, row in [*changes.items(), (HEAD, Row(self._ledger.head_value(write)))]
        ]
        response = connection.call("kv/txn", {"compare": [{"key": encode(HEAD), **condition}], "success": requests})
        if not response.get("succeeded"):
            raise OSError("the data does not end with the last write")
        write.revision, write.cluster_id = int(response["header"]["revision"]), int(response["header"]["cluster_id"])
        write.acknowledged_at = self._clock.now()
        self._head = self._confirmed = write
        return write
