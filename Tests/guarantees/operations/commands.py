"""The commands of daily work."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path

from ..hosts import SHARED, Result
from ..ledger import Write
from ..support import lookup
from ..world import ALL_IDENTITIES
from ..writer import encode
from .attempt import Attempt
from .edits import deploy
from .registry import anywhere, managed, operation


def _stays(attempt: Attempt, subject: str, result: Result, undone: Callable[[], str | None]) -> None:
    """Records what a command that succeeded has done, in place of what an earlier one did to the same subject."""
    key = f"{attempt.cluster.label} {subject}"
    attempt.world.effects.pop(key, None)
    if result.code == 0 and attempt.namespace == attempt.cluster.namespace:
        attempt.world.effects[key] = undone


def _spec_stays(attempt: Attempt, field: str, value: object, result: Result) -> None:
    cluster = attempt.cluster

    def undone() -> str | None:
        spec = cluster.stored_object().get("spec")
        return f"spec.{field} is {spec.get(field)}, not {value}" if spec and spec.get(field, False) != value else None

    _stays(attempt, field, result, undone)


@operation("scale", managed(2), {"replicas": [1, 2, 3]}, ["scale"])
def scale(attempt: Attempt) -> None:
    cluster, replicas = attempt.cluster, attempt.arguments["replicas"]
    waiting = [] if attempt.mistake == "hasty" else ["--wait", "--timeout=60s"]
    result = attempt.run("scale", cluster.name, "--replicas", str(replicas), *waiting)
    _spec_stays(attempt, "replicas", replicas, result)


@operation("pause", managed(0.7), {"command": ["pause", "resume"]}, ["pause", "resume"])
def pause(attempt: Attempt) -> None:
    command = attempt.arguments["command"]
    attempt.world.is_disturbed = True
    _spec_stays(attempt, "paused", command == "pause", attempt.run(command, attempt.cluster.name))


@operation("snapshot", anywhere(7), {"pin": [False, False, True], "count": [1, 1, 3]}, ["snapshot", "snapshot --pin"])
def snapshot(attempt: Attempt) -> None:
    world, cluster = attempt.world, attempt.cluster
    for number in range(attempt.arguments["count"]):
        pin = ["--pin"] * (attempt.arguments["pin"] and number == 0)
        cluster.writer.serves(1)
        before, store = (
            cluster.ledger.last_acknowledged(cluster.label),
            world.store_of(cluster.stored_object(), "spec.backup.store"),
        )
        result = attempt.run("snapshot", cluster.name, "--wait", *pin, "-o", "json", timeout=20 if world.faults else 90)
        if result.code or attempt.mistake == "hasty" or not store:
            return
        uri = lookup(json.loads(result.output), "status.artifact.uri")
        if pin:
            cluster.pins[Path(uri).stem] = store
        restored = world.restore_elsewhere(cluster, uri)
        found = cluster.ledger.identify(restored.database.rows) if not isinstance(restored, Result) else str(restored)
        # A snapshot may come from a follower, which can be a little behind.
        is_current = isinstance(found, Write) and (found.number >= before.number or before.sent_at - found.sent_at < 10)
        # After a second request, retention may have removed the first snapshot.
        if not is_current and attempt.mistake is None and not world.faults:
            world.report(4, "snapshot-is-not-usable", f"{uri}, requested after {before}: {found}")


@operation("pin", anywhere(2), {"flag": ["--pin", "--pin", "--unpin"]}, ["backups", "backups --pin", "backups --unpin"])
def pin(attempt: Attempt) -> None:
    cluster, flag = attempt.cluster, attempt.arguments["flag"]
    names = attempt.intended.snapshot_names() if flag == "--pin" else list(attempt.intended.pins)
    if name := attempt.identifier("snapshot", names):
        store = attempt.world.store_of(cluster.stored_object(), "spec.backup.store")
        if flag == "--unpin":
            cluster.pins.pop(name, None)
        if attempt.run("backups", cluster.name, flag, name).code == 0 and flag == "--pin" and store:
            cluster.pins[name] = store


@operation("remove-snapshot", anywhere(1), covers=["backups --remove", "requests.quorate.dev/remove-backups"])
def remove_snapshot(attempt: Attempt) -> None:
    if name := attempt.identifier("snapshot", attempt.intended.snapshot_names()):
        # The command must refuse to remove a pinned snapshot, or another cluster's.
        if name not in attempt.cluster.pins and attempt.cluster is attempt.intended:
            attempt.world.approved_removals.add(name)
        attempt.run("backups", attempt.cluster.name, "--remove", name, "--approve", timeout=60)


APPROVALS = ("--apply-retention", "--remove-predecessors", "--accept-empty-store", "--accept-rollback")


@operation("approve", anywhere(1.5), {"flag": APPROVALS}, [f"backups {flag}" for flag in APPROVALS])
def approve(attempt: Attempt) -> None:
    world, cluster, flag = attempt.world, attempt.cluster, attempt.arguments["flag"]
    words = [flag]
    if flag == "--accept-rollback":
        words.append(attempt.identifier("rollback", [attempt.intended.status().get("rollbackID", "0")]) or "0")
    elif flag != "--accept-empty-store":
        words.append("--approve")
    if flag == "--apply-retention":
        world.retention_approvals[cluster.label] = world.clock.now()
    if flag == "--remove-predecessors":
        report = cluster.document("backups", cluster.name)
        rows = report.get("snapshots", []) + report.get("others", [])
        world.approved_removals |= {row["name"] for row in rows if "predecessor" in row.get("keptBy", [])}
    attempt.run("backups", cluster.name, *words, timeout=60)


MAINTENANCE = ("compact", "defragment", "restart", "replace", "certificates rotate", "certificates client")


@operation("maintain", managed(3), {"command": MAINTENANCE}, MAINTENANCE)
def maintain(attempt: Attempt) -> None:
    command = attempt.arguments["command"]
    members = [member.get("id", member["name"]) for member in attempt.intended.status().get("members", [])]
    flags = {
        "compact": ["--keep", str(attempt.random.choice([0, 5])), "--approve", "--timeout=40s"],
        "defragment": ["--approve", "--timeout=40s"],
        "restart": ["--approve"],
        "replace": ["--member", attempt.identifier("member", members) or "none", "--approve", "--timeout=60s"],
    }
    attempt.run(*command.split(), attempt.cluster.name, *flags.get(command, []), timeout=70)


@operation("drain", lambda layout: 3 if layout.agents else 0, {"command": ["cordon", "drain"]}, ["cordon", "drain", "uncordon"])
def drain(attempt: Attempt) -> None:
    cluster, command = attempt.cluster, attempt.arguments["command"]
    host = attempt.random.choice(cluster.hosts[1:]).name
    attempt.run(command, host, *["--timeout=60s"] * (command == "drain"))

    def uncordon() -> None:
        cluster.quorate("uncordon", host)

    attempt.world.begin_fault(f"{host} is cordoned", attempt.random.randrange(3), uncordon)


@operation("delete", managed(1.5), {"applies_again": [True, True, False]}, ["delete"])
def delete(attempt: Attempt) -> None:
    world, cluster = attempt.world, attempt.cluster
    policy = lookup(cluster.stored_object(), "spec.deletionPolicy", "Retain")
    world.is_disturbed = True
    result = attempt.run("delete", "ec", cluster.name, "--approve", "--timeout=60s")
    if policy != "Retain" and attempt.namespace == cluster.namespace:
        world.permit_loss(cluster, f"a deletion with the policy {policy}")
    for subject in ("replicas", "paused"):
        world.effects.pop(f"{cluster.label} {subject}", None)
    if attempt.waits:
        _stays(attempt, "deleted", result, lambda: "members run" if cluster.members() else None)
    if attempt.arguments["applies_again"]:
        deploy(attempt, is_new_commit=False)


@operation(
    "release",
    lambda layout: 0 if layout.kubeadm or layout.agents else 0.7,
    covers=["release", "adopt", "requests.quorate.dev/release"],
)
def release(attempt: Attempt) -> None:
    """Stops managing the cluster, previews its adoption, and takes it back with the spec that the release wrote."""
    cluster, directory = attempt.cluster, SHARED / f"scratch/units-{attempt.world.step}"
    attempt.world.is_disturbed = True
    attempt.preview("release", cluster.name, "--directory", str(directory))
    attempt.run("release", cluster.name, "--directory", str(directory), "--approve", timeout=60)
    for member in cluster.members()[:1]:
        attempt.preview("adopt", cluster.name, "--endpoints", member.url, "--in-place")
    for path in directory.glob("*.yaml"):
        cluster.quorate("apply", "-f", str(path))


INSPECTIONS = ("verify", "rehearse", "describe", "report", "drill", "plan", "diagnose")


@operation("inspect", anywhere(2), {"command": INSPECTIONS}, INSPECTIONS)
def inspect(attempt: Attempt) -> None:
    """Runs a command that only reads the cluster."""
    cluster, command = attempt.cluster, attempt.arguments["command"]
    if command == "diagnose":
        for member in cluster.members()[:1]:
            member.host.run("quorate", "diagnose", "--endpoints", member.url, "--seconds", "1")
    elif command == "drill":
        attempt.preview("drill", "restore", cluster.name)
    else:
        attempt.preview(command, cluster.name, *["--identity", ALL_IDENTITIES] * (command in ("verify", "rehearse")))


@operation("write-much", anywhere(0.7))
def write_much(attempt: Attempt) -> None:
    """Writes more than a WAL segment, which also exceeds a small quota."""
    writer = attempt.cluster.writer
    attempt.world.is_disturbed |= lookup(attempt.cluster.spec, "storage.quota") is not None
    for _ in range(26):
        writer.request("kv/put", {"key": encode("~large"), "value": encode(bytes(700_000))})
    if response := writer.request("kv/deleterange", {"key": encode("~large")}):
        writer.request("kv/compaction", {"revision": response["header"]["revision"]})


def printed_plan(result: Result) -> str | None:
    """The ID that a preview printed for `--plan`."""
    match = re.search(r"--plan (\S+)", result.text)
    return match[1] if match else None
