"""Times each command, API request and dashboard page beside its floor, against a bucket with 30 ms of latency.

A floor is a process's start, the round trips to the bucket that depend on each other, and one SHA-256 of what must be read.
CPU time is that of the command and the controller. One controller serves all rows of an input, so its caches may be warm.
"""

import argparse
import contextlib
import dataclasses
import hashlib
import http.client
import math
import os
import random
import select
import shutil
import signal
import sys
import time
import timeit
import urllib.parse
from collections.abc import Callable, Iterator, Sequence

import scenarios
import writer
from aging import rfc3339
from bucket import PAGE_SIZE
from environment import API, CLUSTER, LATENCY, STORE_URI, BenchmarkError, Environment, wait_for
from history import encode, put
from meter import MB, children_cpu_seconds
from protobuf import bytes_field, number_field
from tables import print_rows

# Each is what a row must read, followed by the rows. A row is the arguments of `quorate`, `GET` and a path of the controller's
# API, or `PAGE` and one of the dashboard. After a question mark, a preview is expected. Rows that change the cluster come last.
ROWS = """
nothing     version
nothing     validate spec.json
nothing     get ec
nothing     get es
nothing     get events {cluster}
nothing     describe {cluster}
nothing     endpoints {cluster}
nothing     logs {member}
nothing     plan {cluster}
nothing     apply -f spec.json
nothing     wait ec/{cluster} --for=condition=Available
nothing     report {cluster} --output scratch/new/report.tar.gz
nothing     diagnose --endpoints {endpoint} --seconds 1
nothing     GET {api}/etcdclusters
nothing     GET {api}/etcdsnapshots
nothing     GET {api}/etcdclusters/{cluster}/plan
nothing     GET {api}/etcdclusters/{cluster}/log?member={member}
nothing     GET /metrics
nothing     PAGE /
nothing     PAGE {api}/etcdclusters
nothing     PAGE {api}/etcdsnapshots
nothing     PAGE /api/v1/namespaces/default/events
nothing     PAGE /trends/{cluster}
listing     backups {cluster}
listing     GET {api}/etcdclusters/{cluster}/backups
listing     PAGE /backups/{cluster}
listing     backups {store}
listing     check {cluster}
listing     check {store}
file        inspect {file}
file        verify {file}
file        restore-files --from {file} --data-dir scratch/new/data
file        objects usage --from {file}
database    inspect {data}
database    diff --from {file} --to {data}
latest      restore-files --from {store} --data-dir scratch/new/data
latest      restore-files --from {store} --snapshot-file scratch/new/restored.db
latest      rehearse {store}
store       verify {store}
store       verify {cluster}
changes     objects changes --since {since}
changes     objects changes --since {since} --from {store}
latest      objects history cm/settings -n web --since {since}
latest      objects get cm/settings -n web --at-time {since}
latest      objects list -n shop --at-time {since}
latest      objects export -n shop --at-time {since}
latest      objects usage --since {since}
listing     objects records
latest      ? objects undelete cm/c0 -n shop
latest      ? objects revert cm/settings -n web --to-time {since}
latest      ? objects undo --deleted --since {since}
latest      ? restore {cluster} --to-end
latest      ? restore {cluster} --to-time {since}
latest      ? restore {cluster} --before-delete /config/a
latest      ? restore {cluster} --prefix /config/ --before-delete /config/a
latest      restore {cluster} --prefix /config/ --before-delete /config/a --approve
changes     objects reindex --since {since}
upload      snapshot {cluster} --wait
nothing     pause {cluster}
nothing     resume {cluster}
nothing     compact {cluster} --keep 1 --approve --wait
database    defragment {cluster} --approve --wait
database    restart {cluster} --approve --wait
database    replace {cluster} --member {member} --approve --wait
latest      restore {cluster} --to-end --approve --wait
database    scale {cluster} --replicas 3 --wait
nothing     delete ec/{cluster} --approve --wait
"""


@dataclasses.dataclass(frozen=True)
class Floor:
    size: int = 0
    round_trips: int = 0


def write_ordinary(environment: Environment, numbers: Sequence[int]) -> int:
    return environment.write(numbers)


def write_tiny(environment: Environment, numbers: Sequence[int]) -> int:
    return environment.write(numbers, math.inf, (10, 50), writer.MAX_OPERATIONS)


def write_huge(environment: Environment, numbers: Sequence[int]) -> int:
    size = 1_400_000
    for number in numbers:
        data = bytes_field(1, b"data") + bytes_field(2, random.Random(number).randbytes(size // 2).hex().encode())
        put(environment, b"huge", b"c%d" % number, bytes_field(3, data))
    return size * len(numbers)


def write_leased(environment: Environment, numbers: Sequence[int]) -> int:
    """Each key gets a new lease."""
    first, pairs = environment.revision(), list(writer.objects(numbers, (100, 300)))
    with contextlib.closing(writer.Connection(environment.endpoint)) as connection:
        for lease in range(first, first + len(pairs)):
            connection.send(number_field(1, 24 * 3600) + number_field(2, lease), b"Lease/LeaseGrant")
        connection.wait_for_responses()
        for lease, (key, value) in enumerate(pairs, first):
            connection.send(bytes_field(1, key) + bytes_field(2, value) + number_field(3, lease), b"KV/Put")
    if environment.revision() != first + len(pairs):
        raise BenchmarkError("the member refused leases")
    return sum(len(key) + len(value) for key, value in pairs)


# How each input's keys are written, and how many it has at a scale of 1.
INPUTS: dict[str, tuple[Callable[[Environment, Sequence[int]], int], int]] = {
    "small": (write_ordinary, 100),
    "keys": (write_tiny, 1_000_000),
    "values": (write_huge, 200),
    "leases": (write_leased, 100_000),
    "old": (write_ordinary, 100),
}


class Survey:
    def __init__(self, environment: Environment, name: str, scale: float) -> None:
        """Fills the cluster and takes a snapshot. Then it changes a tenth of the keys, deletes a few, and compacts."""
        self.environment = environment
        write, count = INPUTS[name]
        keys, snapshots = range(max(10, int(count * scale))), max(16, int(scenarios.SNAPSHOTS * scale))
        if name == "old":
            scenarios.build_aged_store(environment, max(1000, int(scenarios.SEGMENTS * scale)), snapshots)
        environment.start()
        if name != "old":
            environment.apply()
        write(environment, keys)
        for number in range(10):
            put(environment, b"shop", b"c%d" % number)
        put(environment, b"web", b"settings")
        environment.call("kv/put", key=encode(b"/config/a"))
        environment.apply(archive={}, retention={"keepLast": 2 * snapshots})
        environment.lag()
        environment.run(environment.program, "snapshot", CLUSTER, "--wait")
        # A time is known to the second.
        time.sleep(2)
        self.since = rfc3339(time.time())
        time.sleep(1)
        changes = write(environment, random.Random(8).sample(keys, len(keys) // 10))
        put(environment, b"web", b"settings", bytes_field(3, bytes_field(1, b"new") + bytes_field(2, b"value")))
        for prefix in (b"/config", b"/registry/configmaps/shop"):
            environment.call("kv/deleterange", key=encode(prefix + b"/"), range_end=encode(prefix + b"0"))
        environment.lag()
        environment.call("kv/compaction", revision=environment.revision(), physical=True)
        environment.lag()
        shutil.copy(max(environment.store.glob("*.snapshot")), file := environment.root / "newest.db")
        size, database = file.stat().st_size, int(environment.call("maintenance/status")["dbSize"])
        stored = [item.size for item in environment.bucket.index.copy().values()]
        print(f"  The snapshot has {size / MB:.1f} MB, and the store {sum(stored) / MB:.1f} MB in {len(stored):,} files.")
        # A reader needs a listing, the manifests or an index, and the data. An upload has three steps, and a manifest.
        self.floors = {
            "nothing": Floor(),
            "listing": Floor(0, 2),
            "file": Floor(size),
            "database": Floor(database),
            "changes": Floor(changes, 3),
            "latest": Floor(size + changes, 3),
            "store": Floor(sum(stored), math.ceil(len(stored) / PAGE_SIZE) + 2),
            "upload": Floor(database, 4),
        }
        self.start_seconds = min(timeit.repeat(lambda: environment.run(environment.program, "version"), number=1))
        self.hash_rate = len(writer.NOISE) / min(timeit.repeat(lambda: hashlib.sha256(writer.NOISE), number=1))

    def arguments(self, row: str) -> list[str]:
        environment = self.environment
        member = environment.cluster()["status"]["members"][0]
        names = {"cluster": CLUSTER, "api": API, "store": STORE_URI, "file": "./newest.db", "since": self.since}
        names |= {
            "member": member["name"],
            "endpoint": member["endpoint"],
            "data": f"{environment.members}/{member['name']}/data",
        }
        return [word.format_map(names) for word in row.split()]

    @contextlib.contextmanager
    def dashboard(self) -> Iterator[None]:
        environment = self.environment
        with environment.spawn(["dashboard", "--port", "0"]) as process:
            try:
                log = environment.root / "command.log"
                wait_for("the dashboard", lambda: "Open this URL" in log.read_text(), timeout=30)
                self.page = urllib.parse.urlsplit(log.read_text().split()[0])
                yield
            finally:
                process.terminate()

    def perform(self, words: list[str], limit: float) -> None:
        if words[0] == "GET":
            response = self.environment.get(words[1])
        elif words[0] == "PAGE":
            connection = http.client.HTTPConnection(self.page.netloc)
            connection.request("GET", self.page.path + words[1][1:])
            response = connection.getresponse()
        else:
            is_preview = words[0] == "?"
            with self.environment.spawn(words[is_preview:]) as process:
                try:
                    # `wait` with a timeout polls, which would add up to 50 ms.
                    with os.fdopen(os.pidfd_open(process.pid), "rb", buffering=0) as ended:
                        if not select.select([ended], [], [], limit)[0]:
                            raise BenchmarkError(f"{' '.join(words)} took more than {limit:g} s")
                    return self.environment.check_exit(process, 3 if is_preview else 0)
                finally:
                    process.kill()
        body = response.read()
        if response.status != 200:
            raise BenchmarkError(f"{words[1]} was answered with {response.status}: {body[:500]!r}")

    def measure(self, reads: str, row: str, limit: float) -> list[str | float]:
        environment, floor, words = self.environment, self.floors[reads], self.arguments(row)
        title = row.replace("{api}", "").replace("? ", "preview: ")
        (environment.scratch / "new").mkdir()
        try:
            with environment.measure_controller(title) as cost:
                before = children_cpu_seconds()
                self.perform(words, limit)
                cost.cpu_seconds += children_cpu_seconds() - before
        except BenchmarkError as error:
            print(f"  {error}", flush=True)
            return [f"`{title}`", FAILED, *[""] * 7]
        finally:
            shutil.rmtree(environment.scratch / "new")
        # What a row has started is not the next one's.
        if cost.traffic.uploaded:
            scenarios.wait_until_idle(environment)
        least = self.start_seconds + floor.round_trips * LATENCY + floor.size / self.hash_rate
        times = [round(seconds, 2) for seconds in (cost.seconds, least, cost.cpu_seconds)]
        sizes = [round(size / MB, 1) for size in (cost.traffic.downloaded, floor.size)]
        return [
            f"`{title}`",
            times[0],
            times[1],
            round(cost.seconds / least, 1),
            times[2],
            cost.traffic.requests,
            floor.round_trips,
            *sizes,
        ]


FAILED = "**failed**"
HEADER = ["Time, s", "Floor, s", "Ratio", "CPU, s", "Requests", "Round trips needed", "Downloaded, MB", "To be read, MB"]


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/checks/benchmark commands", description=__doc__)
    parser.add_argument(
        "--only", action="append", default=[], help=f"an input ({', '.join(INPUTS)}), or text in a row; may be repeated"
    )
    parser.add_argument("--scale", type=float, default=1, help="multiplies the sizes of the inputs (default: 1)")
    parser.add_argument("--limit", type=float, default=120, help="the seconds after which a command fails (default: 120)")
    parser.add_argument("--keep", action="store_true", help="keep the directories, with a log of the bucket's requests")
    options = parser.parse_args()
    texts = [text for text in options.only if text not in INPUTS] or [""]
    rows = [line.split(maxsplit=1) for line in ROWS.strip().splitlines()]
    if not (rows := [[reads, row] for reads, row in rows if any(text in row for text in texts)]):
        parser.error("--only matches no row")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    has_failed = False
    for name in [name for name in INPUTS if name in options.only] or INPUTS:
        with Environment.temporary(f"{name}, scale {options.scale:g}", keep=options.keep) as environment:
            survey = Survey(environment, name, options.scale)
            scenarios.wait_until_idle(environment)
            with survey.dashboard():
                table = [survey.measure(reads, row, options.limit) for reads, row in rows]
        print_rows([name.capitalize(), *HEADER], table)
        has_failed |= any(FAILED in row for row in table)
    sys.exit(has_failed)


if __name__ == "__main__":
    main()
