"""Measures backups and restores against a bucket with 30 ms of latency. Run it with `scripts/checks/benchmark recovery`."""

import argparse
import signal
import sys
from contextlib import AbstractContextManager
from pathlib import Path

import deletion
import external
import harm
import history
import largest
import limits
import recovery_time
import scenarios
import worst
from environment import Environment
from meter import MB
from tables import print_columns

PARTS = ["aged", "small", "large", "worst", "history", "external", "deletion", *recovery_time.PARTS]
# They change this host's limits, so they run only when they are named.
LIMITED_PARTS = ["harm", "largest"]
ENGINES = ["native", "etcd"]
SIZES = {"small": 1.0, "large": 10.0}
MODES = ["plain", "encrypted"]
SCRATCH_ALLOWANCE = 256 * MB


def size(text: str) -> tuple[str, float]:
    """The title and the scale of a size."""
    return (text.capitalize(), SIZES[text]) if text in SIZES else (f"Scale {text}", float(text))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/checks/benchmark recovery", description=__doc__)
    parser.add_argument(
        "--only",
        action="append",
        choices=PARTS + LIMITED_PARTS,
        help="the part to run; `large` and `worst` need 25 GB in TMPDIR. Not by default: `harm`, which needs root and 30 GB, "
        "and `largest`, which needs 60 GB and takes most of the host's memory",
    )
    parser.add_argument(
        "--gigabytes", type=float, help="the database's size for `harm` (default: 2) and `largest` (default: 8)"
    )
    parser.add_argument("--cluster", action="append", choices=["external", "managed"], help="for `harm` (default: both)")
    parser.add_argument("--mode", action="append", choices=MODES, help="the kind of store (default: both)")
    parser.add_argument(
        "--segments", type=int, default=scenarios.SEGMENTS, help="WAL segments in the aged store (default: %(default)s)"
    )
    parser.add_argument(
        "--snapshots", type=int, default=scenarios.SNAPSHOTS, help="snapshots in the aged store (default: %(default)s)"
    )
    parser.add_argument("--interval", type=int, default=300, help="`worst`: seconds between scheduled snapshots (default: 300)")
    parser.add_argument(
        "--scale", type=float, default=10, help="`worst`: the database's size; 1 is `small` (default: 10, `large`)"
    )
    group = parser.add_argument_group(f"recovery time ({', '.join(recovery_time.PARTS)})")
    group.add_argument("--size", action="append", type=size, help="small, large, or a multiple of small (default: both)")
    group.add_argument("--engine", action="append", choices=ENGINES, help="the kind of member (default: both)")
    parser.add_argument("--keep", action="store_true", help="keep the directories, with a log of the bucket's requests")
    return parser.parse_args()


def environment(
    options: argparse.Namespace, part: str, mode: str, parent: Path | None = None
) -> AbstractContextManager[Environment]:
    return Environment.temporary(f"{part}, {mode}", is_encrypted=mode == "encrypted", keep=options.keep, parent=parent)


def measure_worst(options: argparse.Namespace, mode: str) -> dict[str, float]:
    with environment(options, "worst, scheduled snapshots alone", mode) as created:
        scheduled = worst.measure(created, options.scale, options.interval, has_checkpoints=False)
    with environment(options, "worst, with checkpoints", mode) as created:
        bounded = worst.measure(created, options.scale, options.interval, has_checkpoints=True)
    return {
        "Worst restore to the latest point, scheduled snapshots alone, s": scheduled,
        "Worst restore to the latest point, with checkpoints, s": bounded,
        "Worst restore to the latest point, with / without checkpoints": bounded / scheduled,
    }


def measure_history(options: argparse.Namespace, mode: str) -> dict[str, float]:
    rows: dict[str, float] = {}
    for kind in ("Managed", "External"):
        costs = []
        for writes in (100_000, 1_000_000):
            with environment(options, f"history, {kind.lower()}, {writes:,} writes", mode) as created:
                costs.append(history.measure(created, writes, is_external=kind == "External"))
        for title, cost in costs[1].items():
            rows[f"{kind}, a million writes, {title}, s"] = cost.seconds
            rows[f"{kind}, {title}, a million / 100,000 writes"] = cost.seconds / costs[0][title].seconds
        rows[f"{kind}, a million writes, heap of these, MB"] = max(cost.heap for cost in costs[1].values()) / MB
    return rows


def measure_recovery_time(options: argparse.Namespace, mode: str, parts: list[str]) -> dict[str, float]:
    rows: dict[str, float] = {}
    for name, scale in options.size or map(size, SIZES):
        for engine in options.engine or ENGINES:
            with environment(options, f"recovery time, {name.lower()}, {engine}", mode) as created:
                created.engine = engine
                run = recovery_time.RecoveryTime(created, scale)
                try:
                    run.measure(parts)
                finally:
                    print_columns({f"{name}, {engine}, {mode}": run.rows})
            rows |= {f"{name}, {engine}, {title}": value for title, value in run.rows.items()}
    return rows


def measure_harm(options: argparse.Namespace, mode: str) -> dict[str, float]:
    rows: dict[str, float] = {}
    database = int((options.gigabytes or 2) * 1000 * MB)
    for kind in options.cluster or ["external", "managed"]:
        with (
            limits.volume(4000 * MB + 13 * database) as volume,
            environment(options, f"harm, {kind}", mode, volume.path) as created,
        ):
            created.engine = "etcd"
            created.uses_directory = True
            results = harm.Harm(created, volume, is_external=kind == "external").measure(database)
        for title, latency in results.items():
            rows[f"{title}, {kind}, p99, ms"] = latency.p99 * 1000
            rows[f"{title}, {kind}, longest put, ms"] = latency.longest * 1000
        limit = max(0.25, 2 * results.pop(harm.BASELINE).longest)
        rows[f"Longest put / its limit, {kind} (at most 1)"] = max(latency.longest for latency in results.values()) / limit
    return rows


def measure_largest(options: argparse.Namespace, mode: str) -> dict[str, float]:
    with environment(options, "largest", mode) as created:
        created.engine = "etcd"
        created.uses_directory = True
        run = largest.Largest(created)
        run.measure(int((options.gigabytes or 8) * 1000 * MB))
    return run.rows


def measure(options: argparse.Namespace, mode: str) -> dict[str, float]:
    """Returns the rows of the table for one kind of store."""
    parts = options.only or PARTS
    rows: dict[str, float] = {}
    aged = None
    if "aged" in parts:
        with environment(options, "aged", mode) as created:
            aged = scenarios.aged(created, options.segments, options.snapshots)
        rows["First upload after a restart without a spool, s"] = aged.first_upload_seconds
        rows["Lag while retention removes a day's segments, s"] = aged.retention_lag_seconds
        rows["`quorate backups` after a restart, s"] = aged.backups.seconds
        rows["`quorate backups` after a restart, requests"] = aged.backups.traffic.requests
    sizes = {}
    for part, scale in SIZES.items():
        if part not in parts:
            continue
        with environment(options, part, mode) as created:
            result = sizes[part] = scenarios.restores(created, scale)
        name = part.capitalize()
        scratch = max(cost.scratch for cost in result.readers) - SCRATCH_ALLOWANCE
        rows[f"{name} restore from the bucket, s"] = result.from_bucket.seconds
        rows[f"{name} restore, bucket / directory, time"] = result.from_bucket.seconds / result.from_directory.seconds
        rows[f"{name} restore, preview, s"] = result.preview.seconds
        rows[f"{name} restore, approval to first write, s"] = result.first_write_seconds
        rows[f"{name} restore, heap of any command, MB"] = max(cost.heap for cost in result.readers) / MB
        rows[f"{name} restore, scratch space above 256 MB / snapshot"] = scratch / result.snapshot_bytes
        for title, cost in [("an object's history", result.history), ("an undelete preview", result.undelete)]:
            rows[f"{name}, {title} / restore, CPU"] = cost.cpu_seconds / result.from_bucket.cpu_seconds
    if small := sizes.get("small"):
        rows["Bytes uploaded / written, at 1,000 writes a second"] = small.archiver.traffic.uploaded / small.written_bytes
    if small and aged:
        rows["Archiver CPU, aged store / fresh store"] = aged.archiver.cpu_seconds / small.archiver.cpu_seconds
    if small and (large := sizes.get("large")):
        rows["Restore CPU, large / small"] = large.from_bucket.cpu_seconds / small.from_bucket.cpu_seconds
    if any(part in parts for part in recovery_time.PARTS):
        rows |= measure_recovery_time(options, mode, parts)
    if "harm" in parts:
        rows |= measure_harm(options, mode)
    if "largest" in parts:
        rows |= measure_largest(options, mode)
    if "worst" in parts:
        rows |= measure_worst(options, mode)
    if "history" in parts:
        rows |= measure_history(options, mode)
    if "external" in parts:
        with environment(options, "external", mode) as created:
            watched = external.measure(created)
        rows["External cluster, members' CPU with / without the controller"] = watched.cpu_ratio
        rows["External cluster, highest lag, s"] = watched.lag_seconds
        rows["External cluster, controller's heap, MB"] = watched.heap / MB
    if "deletion" in parts:
        with environment(options, "deletion", mode) as created:
            deleted = deletion.measure(created)
        rows["Deleting 50,000 keys, etcd's CPU archived / watched"] = deleted.archived_cpu_seconds / deleted.plain_cpu_seconds
        rows["Deleting 50,000 keys, highest lag, s"] = deleted.lag_seconds
    return rows


def main() -> None:
    options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    print_columns({mode.capitalize(): measure(options, mode) for mode in options.mode or MODES})


if __name__ == "__main__":
    main()
