"""Measures restores and starts until the first write, and puts during a compaction, as ratios to etcd. Needs 35 GB."""

import argparse
import collections
import contextlib
import itertools
import os
import random
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import limits
import writer
from environment import BenchmarkError, Environment
from inputs import Input
from meter import MB
from standalone import Member
from tables import number, print_rows

LARGE, SMALL = (2000, 10000), (150, 350)
INPUTS = [
    Input("history", "2 GB, half of it history", 130_000, LARGE, is_snapshot=True, history=0.5, was_compacted=True),
    Input("live", "6.9 GB, without history", 950_000, LARGE, is_snapshot=True),
    Input("large", "7.5 GB, 950,000 keys", 950_000, LARGE, is_snapshot=False, history=0.1),
    Input("many", "2 GB, 4 million keys", 4_000_000, SMALL, is_snapshot=False, history=0.1),
]
TITLES = {
    "restore": "Snapshot file to first write, s",
    "restore.files": "Of which the restore, s",
    "restore.start": "Of which etcd's start, s",
    "restore.size": "The restored database, MB",
    "first": "First start on etcd's directory, s",
    "warm": "Warm cache, s",
    "cold": "Cold cache, s",
    "kill": "After `kill -9`, s",
    "compaction": "Longest put during a compaction, s",
    "compaction.time": "That compaction, s",
}
ROWS = [row for row in TITLES if "." not in row]
# The highest ratios, by row or by row and input.
GOALS = {"restore/history": 0.5, "restore/live": 0.6, "warm": 0.1, "cold": 0.2, "kill": 0.2, "compaction": 1.0}
ENGINES = ["native", "etcd"]
# A member runs under so many writes, for five seconds, before it is stopped or killed.
WRITES, RATE = 5000, 1000

Results = dict[str, float]


def make_cold(path: Path) -> None:
    os.sync()
    limits.evict(path)


def make_warm(directory: Path) -> None:
    os.sync()
    for path in filter(Path.is_file, directory.rglob("*")):
        with path.open("rb") as file:
            while file.read(1 << 20):
                pass


def check_keys(environment: Environment, source: Input) -> None:
    # One more key is that of the first write.
    if (count := environment.count_keys()) != source.keys + 1:
        raise BenchmarkError(f"{source.name}: the member has {count} keys instead of {source.keys + 1}")


def measure_restore(environment: Environment, source: Input, snapshot: Path, engine: str) -> Results:
    command = ["etcdutl", "snapshot", "restore"] if engine == "etcd" else [environment.program, "restore-files", "--from"]
    with Member(environment, "etcd") as member:
        make_cold(snapshot)
        began = time.monotonic()
        environment.run(*command, str(snapshot), *member.identity, "--bump-revision=1000000000", "--mark-compacted")
        files, size = time.monotonic() - began, member.database.stat().st_size
        start = member.start()
        check_keys(environment, source)
        revision = environment.revision()
    limits.evict(snapshot)
    return {
        "restore": files + start,
        "restore.files": files,
        "restore.start": start,
        "restore.size": size / MB,
        "revision": revision,
    }


def measure_compaction(environment: Environment, source: Input) -> Results:
    """One client sends a put whenever the last has been answered, until a second after the rows have been removed."""
    revision = environment.revision()

    def compact() -> float:
        began = time.monotonic()
        if "header" not in (response := environment.call("kv/compaction", revision=revision, physical=True)):
            raise BenchmarkError(f"the compaction failed: {response}")
        seconds = time.monotonic() - began
        time.sleep(1)
        return seconds

    durations = []
    with contextlib.closing(writer.Connection(environment.endpoint)) as connection, ThreadPoolExecutor(1) as pool:
        compaction = pool.submit(compact)
        for pair in writer.objects(itertools.cycle(range(source.keys)), source.sizes):
            began = time.monotonic()
            connection.send(writer.transaction([pair]))
            connection.wait_for_responses()
            durations.append(time.monotonic() - began)
            if compaction.done():
                break
    if environment.revision() != revision + len(durations):
        raise BenchmarkError("the member refused writes during the compaction")
    return {"compaction": max(durations), "compaction.time": compaction.result()}


def measure_member(environment: Environment, source: Input, directory: Path, engine: str, rows: list[str]) -> Results:
    keys = random.Random(7).choices(range(source.keys), k=WRITES)
    with Member(environment, engine) as member:

        def keys_and_kill() -> Iterator[int]:
            yield from keys
            member.kill()

        shutil.copytree(directory, member.data)
        # The original would take page cache from the copy.
        make_cold(directory)
        make_warm(member.data)
        results = {"first": member.start()}
        environment.write(keys, RATE, source.sizes)
        for row, prepare in [("warm", make_warm), ("cold", make_cold)]:
            if row in rows:
                member.stop()
                prepare(member.data)
                results[row] = member.start()
                check_keys(environment, source)
        if "kill" in rows:
            make_warm(member.data)
            with contextlib.suppress(ConnectionError):
                writer.write(environment.endpoint, keys_and_kill(), RATE, source.sizes)
            if member.process and member.process.poll() != -signal.SIGKILL:
                raise BenchmarkError("the writes ended before the member was killed")
            results["kill"] = member.start()
            check_keys(environment, source)
        if "compaction" in rows:
            make_warm(member.data)
            results |= measure_compaction(environment, source)
            check_keys(environment, source)
    return results


def measure(environment: Environment, source: Input, path: Path, rows: list[str], rounds: int) -> list[list[str | float]]:
    """Returns the rows of the table, with the medians of the rounds."""
    samples: dict[tuple[str, str], list[float]] = collections.defaultdict(list)
    for count in range(rounds):
        for engine in ENGINES[:: -1 if count % 2 else 1]:
            if source.is_snapshot:
                results = measure_restore(environment, source, path, engine)
            else:
                results = measure_member(environment, source, path, engine, rows)
            print(
                f"  {source.name}, {engine}:", ", ".join(f"{row} {number(value)}" for row, value in results.items()), flush=True
            )
            for row, value in results.items():
                samples[row, engine].append(value)
    if len(revisions := {revision for engine in ENGINES for revision in samples["revision", engine]}) > 1:
        raise BenchmarkError(f"{source.name}: the restores differ in their revisions: {revisions}")
    table: list[list[str | float]] = []
    for row, title in TITLES.items():
        if samples[row, "etcd"]:
            ours, theirs = (statistics.median(samples[row, engine]) for engine in ENGINES)
            goal = GOALS.get(f"{row}/{source.name}", GOALS.get(row))
            verdict = "" if goal is None else f"{goal:g}, {'met' if ours <= goal * theirs else '**missed**'}"
            table.append([source.title, title, ours, theirs, ours / theirs, verdict])
    return table


def rows_of(source: Input, only: list[str]) -> list[str]:
    return [
        row
        for row in ROWS
        if (row == "restore") == source.is_snapshot and (not only or {row, source.name, f"{row}/{source.name}"} & set(only))
    ]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/checks/benchmark first-write", description=__doc__)
    names = [source.name for source in INPUTS]
    pairs = [f"{row}/{source.name}" for source in INPUTS for row in rows_of(source, [])]
    parser.add_argument(
        "--only",
        action="append",
        default=[],
        choices=ROWS + names + pairs,
        metavar="ROW/INPUT",
        help=f"a row, an input, or both; may be repeated: {', '.join(pairs)}",
    )
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of keys (default: 1)")
    parser.add_argument("--inputs", type=Path, metavar="DIR", help="keep the inputs here for later runs; they take 19 GB")
    parser.add_argument("--rounds", type=int, default=1, help="alternating rounds; 0 only generates the inputs (default: 1)")
    return parser.parse_args()


def main() -> None:
    options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if options.inputs:
        options.inputs.mkdir(parents=True, exist_ok=True)
    restores: list[list[str | float]] = []
    members: list[list[str | float]] = []
    # Beside the inputs, so that a finished one can be renamed into place.
    with Environment.temporary(f"first write, scale {options.scale:g}", parent=options.inputs) as environment:
        etcd = environment.run("etcd", "--version").splitlines()[0].replace(" Version:", "")
        for source in (source.scaled(options.scale) for source in INPUTS):
            if rows := rows_of(source, options.only):
                path = source.provide(environment, (options.inputs or environment.root).resolve())
                (restores if source.is_snapshot else members).extend(measure(environment, source, path, rows, options.rounds))
    heading = "Input" if options.scale == 1 else f"Input, times {options.scale:g}"
    if restores:
        print_rows([heading, f"Cold cache, until {etcd} serves", "`restore-files`", "`etcdutl`", "Ratio", "Goal"], restores)
    if members:
        print_rows([heading, "From exec to the first write", "Native", etcd, "Ratio", "Goal"], members)


if __name__ == "__main__":
    main()
