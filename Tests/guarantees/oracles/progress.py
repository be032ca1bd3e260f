"""Promise 6: every request ends, or says what it waits for. Once faults stop, the printed remedies lead back to health.

`healing` follows the remedies. This module judges where they have led.
"""

from __future__ import annotations

from ..cluster import Cluster, condition, is_finished
from ..plan import Json
from ..support import lookup
from ..world import World
from .agreement import verdict


def note_status(world: World, status: Json) -> None:
    conditions = status.get("conditions", [])
    world.seen |= {status.get("phase", ""), *(item["reason"] for item in conditions)}
    world.seen |= {item["type"] for item in conditions if item["status"] == "True"}
    world.seen |= {
        item["reason"]
        for item in lookup(status, "backup.findings", []) + lookup(status, "backup.copies", [])
        if "reason" in item
    }


def check_controllers(world: World) -> None:
    """Nothing ends, or says what it waits for, if the controller has crashed."""
    for host in world.controllers:
        is_excused = world.has_fault(f"the controller of {host.name} is stopped") or world.has_fault(
            f"the disk of {host.name} is full"
        )
        if host.is_up and not host.service("run") and not is_excused and host.name not in world.unprotected_hosts:
            world.report(6, "controller-exits", f"the controller of {host.name} is not running")
            host.require("systemctl", "start", "quorate")


def unhealthy(world: World, cluster: Cluster) -> tuple[str, str] | None:
    """The rule that a cluster breaks if it stays as it is, and a detail."""
    status = cluster.status()
    note_status(world, status)
    if not cluster.writer.serves(3):
        reason = condition(status, "Available").get("reason") or status.get("phase", "Absent")
        blocked = "; ".join(item["reason"] for item in status.get("blocked", []))
        client = f"The client got: {cluster.writer.last_error[:200]}"
        rule = "cluster-stays-down" if cluster.ledger.acknowledged(cluster.label) else "site-cannot-take-over"
        return f"{rule}:{reason}", f"{cluster.label}: {condition(status, 'Ready').get('message')} {blocked} {client}"
    if not (checked := verdict(world, cluster)).passes:
        return f"check-keeps-failing:{checked.failure}", f"{cluster.label}: {checked.text}"
    for request in cluster.requests():
        world.seen |= {lookup(request, "status.phase", ""), lookup(request, "status.reason", "")}
        if (
            not is_finished(request)
            and lookup(request, "status.phase") != "AwaitingApproval"
            and not lookup(request, "status.message")
        ):
            return "request-hangs", f"{request['metadata']['name']} is {lookup(request, 'status.phase')}, and does not say why"
    return None
