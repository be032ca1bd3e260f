"""Measures what a controller costs for each one-member cluster with TLS and a WAL archive in a bucket."""

import argparse
import http.client
import json
import os
import resource
import signal
import ssl
import sys
import time
import urllib.parse
from pathlib import Path
from typing import Any

from environment import API, BenchmarkError, Environment, wait_for
from meter import Cost, heap_bytes, measure
from tables import print_columns

MIB = 1 << 20
# The controller observes a cluster less often after a minute without changes.
SETTLING_SECONDS = 70
# A put of 450 bytes, about the size of a Lease.
PUT = json.dumps({"key": "bGVhc2U=", "value": "bGVh" * 150}).encode()


class Fleet(Environment):
    def clusters(self) -> list[dict[str, Any]]:
        return list(json.load(self.get(f"{API}/etcdclusters"))["items"])

    def is_ready(self) -> bool:
        # Listing a large fleet is costly for the controller.
        time.sleep(1)
        return all(
            {"Ready", "BackupReady"} <= {row["type"] for row in cluster["status"]["conditions"] if row["status"] == "True"}
            for cluster in self.clusters()
        )

    def manifest(self, name: str) -> str:
        runtime = {"process": {"dataDirectory": str(self.members / name)}}
        spec = {"replicas": 1, "tls": {}, "runtime": runtime, "backup": self.backup_spec(schedule="@daily", archive={})}
        return json.dumps(
            {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": name}, "spec": spec}
        )

    def connect(self, name: str) -> http.client.HTTPSConnection:
        folder = self.root / f"{name}-client"
        self.run(self.program, "certificates", "client", name, "--no-common-name", "--output", str(folder))
        context = ssl.create_default_context(cafile=folder / "ca.crt")
        context.load_cert_chain(folder / "client.crt", folder / "client.key")
        address = urllib.parse.urlsplit(self.run(self.program, "endpoints", name).strip()).netloc
        return http.client.HTTPSConnection(address, timeout=30, context=context)

    @property
    def pid(self) -> int:
        assert self.controller
        return self.controller.pid


def write(members: list[http.client.HTTPSConnection], seconds: int) -> None:
    """Writes to each member once a second, at evenly spaced times."""
    began = time.monotonic()
    for count, member in enumerate(members * seconds, start=1):
        member.request("POST", "/v3/kv/put", PUT)
        response = member.getresponse()
        body = response.read()
        if response.status != 200:
            raise BenchmarkError(f"a member refused a write: {body!r}")
        time.sleep(max(0, began + count / len(members) - time.monotonic()))
    if (rate := seconds / (time.monotonic() - began)) < 0.9:
        print(f"  This host reached only {rate:.2f} writes a second for each cluster.", flush=True)
    for member in members:
        member.close()


def measure_fleet(fleet: Fleet, count: int, seconds: int) -> dict[str, float]:
    def rows(title: str, cost: Cost) -> dict[str, float]:
        if not fleet.is_ready():
            raise BenchmarkError(f"{title}: a cluster or its backups are no longer ready")
        return {
            f"{title}, CPU for each cluster, millicores": 1000 * cost.cpu_seconds / cost.seconds / count,
            f"{title}, bucket requests a minute for each cluster": 60 * cost.traffic.requests / cost.seconds / count,
            f"{title}, heap, MiB": heap_bytes(fleet.pid) / MIB,
        }

    names = [f"tenant-{number}" for number in range(count)]
    fleet.start()
    fleet.run(fleet.program, "apply", "-f", "-", input="\n---\n".join(map(fleet.manifest, names)))
    wait_for("the clusters and their backups", fleet.is_ready)
    members = [fleet.connect(name) for name in names]
    write(members, SETTLING_SECONDS)
    with measure("writing", fleet.pid, fleet.bucket, []) as cost:
        write(members, seconds)
    result = rows("One write a second", cost)
    time.sleep(SETTLING_SECONDS)
    with measure("idle", fleet.pid, fleet.bucket, []) as cost:
        time.sleep(seconds)
    result |= rows("Idle", cost)
    fleet.stop()
    fleet.start()
    with measure("restart", fleet.pid, fleet.bucket, []) as cost:
        write(members, 15)
        wait_for("the clusters after a restart", fleet.is_ready)
    peak = Path(f"/proc/{fleet.pid}/status").read_text().partition("VmHWM:")[2].split()[0]
    return result | {"Restart, peak heap, MiB": cost.heap / MIB, "Restart, peak resident memory, MiB": int(peak) / 1024}


def run(program: str, count: int, seconds: int) -> dict[str, float]:
    with Fleet.temporary(f"{count} clusters, {program}", program) as fleet:
        return measure_fleet(fleet, count, seconds)


def ratios(first: dict[str, float], second: dict[str, float]) -> dict[str, float]:
    return {title: value / second[title] if second[title] else float("nan") for title, value in first.items()}


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/checks/benchmark fleet", description=__doc__)
    parser.add_argument("--clusters", type=int, nargs="+", default=[10, 100], help="the fleet sizes (default: 10 100)")
    parser.add_argument("--seconds", type=int, default=60, help="the length of each measurement (default: %(default)s)")
    parser.add_argument("--baseline", metavar="BINARY", help="another build of quorate to compare with")
    options = parser.parse_args()
    if min(options.seconds, *options.clusters) < 1:
        parser.error("--clusters and --seconds must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    columns = {}
    for count in options.clusters:
        current = columns[f"{count} clusters"] = run(os.environ["QUORATE_BINARY"], count, options.seconds)
        if options.baseline:
            baseline = columns[f"{count}, baseline"] = run(options.baseline, count, options.seconds)
            columns[f"{count} / baseline"] = ratios(current, baseline)
    if (most := max(options.clusters)) > (fewest := min(options.clusters)):
        columns[f"{most} / {fewest}"] = ratios(columns[f"{most} clusters"], columns[f"{fewest} clusters"])
    print_columns(columns)


if __name__ == "__main__":
    main()
