"""Clients that write at a fixed rate, and record how long each put takes."""

import base64
import contextlib
import dataclasses
import http.client
import json
import random
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator, Sequence

from writer import NOISE


@dataclasses.dataclass
class Latency:
    """In seconds."""

    duration: float = 0
    p99: float = 0
    longest: float = 0


@dataclasses.dataclass
class Put:
    due: float
    done: float
    cluster_id: str


class Clients:
    """One client for each endpoint. A put counts from when it was due, and is repeated until it succeeds."""

    # After a longer stall, in seconds, the puts that were missed are not made up for.
    MAX_BACKLOG = 1
    # Of all clients together. With so many, one slow put does not delay the next.
    CONNECTIONS = 24

    def __init__(self, endpoints: Sequence[Callable[[], str]], keys: int, rate: float) -> None:
        """`rate` is the puts a second of all clients together."""
        self.puts: list[Put] = []
        self.keys = keys
        self.interval = self.CONNECTIONS / rate
        self.stopped = threading.Event()
        # When each connection's unfinished put was due.
        self.waiting = [time.monotonic() + number / rate for number in range(self.CONNECTIONS)]
        self.threads = [
            threading.Thread(target=self.run, args=(number, endpoints[number % len(endpoints)]), daemon=True)
            for number in range(self.CONNECTIONS)
        ]
        for thread in self.threads:
            thread.start()

    def close(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def run(self, number: int, endpoint: Callable[[], str]) -> None:
        generator, due = random.Random(number), self.waiting[number]
        connection: http.client.HTTPConnection | None = None
        while not self.stopped.wait(max(0, due - time.monotonic())):
            self.waiting[number] = due
            index = generator.randrange(self.keys)
            key = b"/registry/configmaps/n%d/p%07d" % (index % 100, index)
            value = NOISE[: generator.randint(2000, 10000)]
            request = {"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}
            try:
                connection = connection or http.client.HTTPConnection(urllib.parse.urlsplit(endpoint()).netloc, timeout=30)
                connection.request("POST", "/v3/kv/put", json.dumps(request).encode())
                cluster_id = json.load(connection.getresponse())["header"]["cluster_id"]
            except (OSError, LookupError, ValueError, http.client.HTTPException):
                if connection:
                    connection.close()
                connection = None
                time.sleep(self.interval)
                continue
            now = time.monotonic()
            self.puts.append(Put(due, now, cluster_id))
            due = self.waiting[number] = max(due + self.interval, now - self.MAX_BACKLOG)

    @contextlib.contextmanager
    def measure(self, title: str) -> Iterator[Latency]:
        """Covers the puts that were due during the block, also those that end after it."""
        latency, began = Latency(), time.monotonic()
        yield latency
        ended = time.monotonic()
        while min(self.waiting) < ended and time.monotonic() < ended + 600:
            time.sleep(0.01)
        durations = sorted(put.done - put.due for put in self.puts if began <= put.due < ended) or [0]
        latency.duration = ended - began
        latency.p99, latency.longest = durations[len(durations) * 99 // 100], durations[-1]
        print(
            f"  {title:40}{latency.duration:6.1f} s, puts: p99 {latency.p99 * 1000:5.0f} ms, "
            f"longest {latency.longest * 1000:5.0f} ms",
            flush=True,
        )
