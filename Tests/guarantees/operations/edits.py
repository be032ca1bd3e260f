"""Changes that go through Git: edits of the spec, request annotations, request objects, and reverts."""

from __future__ import annotations

import copy
import functools
import re

from ..cluster import API_VERSION, Cluster
from ..hosts import Result
from ..kubeadm import ControlPlane
from ..ledger import Write
from ..plan import Json
from ..support import assign, lookup, wait_for
from ..writer import Connection
from .attempt import Attempt
from .fields import GROUPS, REQUIRED_PARENTS, FieldGroup, resolve
from .registry import Draw, anywhere, managed, operation


def deploy(attempt: Attempt, is_new_commit: bool = True) -> Result:
    """Previews the last commit and applies it, as the guide to specs in Git says. A commit that is refused is dropped."""
    cluster = attempt.cluster
    if isinstance(cluster, ControlPlane):
        result = cluster.apply([attempt.random.choice(cluster.hosts)] if attempt.is_astray else None)
    else:
        result = _plan_and_apply(attempt)
    if is_new_commit and (result.code == 2 or attempt.namespace != cluster.namespace):
        cluster.commits.pop()
    forget_declared_effects(attempt)
    return result


def forget_declared_effects(attempt: Attempt) -> None:
    """Applying a spec may undo what commands have set in it."""
    for subject in ("replicas", "paused", "deleted"):
        attempt.world.effects.pop(f"{attempt.cluster.label} {subject}", None)


def _plan_and_apply(attempt: Attempt) -> Result:
    cluster = attempt.cluster
    directory = cluster.check_out()
    before, requests = cluster.stored_object(), cluster.requests()
    if not before and cluster.host.service("run"):
        attempt.world.clear_mount_points(cluster)
        cluster.applied_snapshots.clear()
    # Without `spec.standby`, a site that has handed over wakes on its user's word.
    if "standby" not in cluster.spec and lookup(before, "status.site.role") in ("HandedOver", "Reclaiming"):
        cluster.ledger.fences.append(attempt.world.clock.now())
    plan = attempt.preview("plan", "-R", "-f", directory)
    if attempt.random.random() < 0.2:
        attempt.preview("apply", "-R", "-f", directory, "--dry-run")
    # If the real cluster is lost, the user takes one in another namespace for it, and expects its data there.
    is_stray = attempt.namespace != cluster.namespace
    store = attempt.world.store_of(cluster.spec) if is_stray and not before else None
    stored = attempt.world.latest_write(cluster, store)
    result = attempt.run("apply", "-R", "-f", directory, "--timeout", "60s")
    if is_stray:
        _remove_stray_cluster(attempt, stored, result.text)
    elif plan.code == 0 and result.code == 0 and before:
        known = {request["metadata"]["name"] for request in requests}
        added = [request for request in cluster.commits[-1].requests if request["metadata"]["name"] not in known]
        hidden = [request for request in added if request["metadata"]["name"] not in plan.text]
        after = cluster.stored_object()
        created = set(re.findall(r"etcdsnapshot/(\S+) created", result.text))
        if repeated := sorted(created & cluster.applied_snapshots):
            attempt.world.report(4, "request-runs-again:snapshot", f"applying the same files created {repeated} again")
        cluster.applied_snapshots |= created
        if hidden:
            detail = f"applying created {hidden[0]['metadata']['name']}, and the plan was: {plan.output.strip()[:200]}"
            attempt.world.report(4, "plan-is-incomplete:request", detail)
        elif after:
            changed = [
                name for name in {*before["spec"], *after["spec"]} if before["spec"].get(name) != after["spec"].get(name)
            ]
            if unnamed := sorted(name for name in changed if f"spec.{name}" not in plan.output):
                attempt.world.report(4, "plan-is-incomplete:field", f"applying changed {unnamed}, which the plan does not name")
    return result


def _remove_stray_cluster(attempt: Attempt, stored: Write, output: str) -> None:
    """The spec was applied in the wrong namespace. The user notices that after a while."""
    world, cluster, namespace = attempt.world, attempt.cluster, attempt.namespace
    world.is_disturbed = True
    cluster.quorate("wait", f"ec/{cluster.name}", "--for=condition=BackupReady", "--timeout=20s", "-n", namespace)
    status = cluster.document("get", "ec", cluster.name, "-n", namespace).get("status", {})
    world.stray_timelines.add(status.get("clusterID", ""))
    for member in cluster.members(namespace)[:1]:
        try:
            found = cluster.ledger.identify(Connection(member.url, cluster.issue_client_certificate(namespace)).read()[1])
        except OSError:
            continue
        is_restore_expected = lookup(cluster.spec, "bootstrap.mode") == "Auto" and cluster.namespace not in output
        if is_restore_expected and isinstance(found, Write) and not found.contains(stored):
            world.report(
                3, "starts-without-its-backups", f"in the namespace {namespace} it has {found}, and its store {stored}"
            )
    cluster.quorate("delete", "ec", cluster.name, "--approve", "--timeout=60s", "-n", namespace)


def _draw_edit(group: FieldGroup, draw: Draw) -> dict[str, Json]:
    path = draw.random.choice(list(group.values))
    # A field that the template lacks is set first, and one that was edited gets another value.
    current = draw.edits.get((draw.cluster, path), None if group.values[path][0] is True else "unknown")
    choices = [value for value in group.values[path] if value != current] or group.values[path]
    is_first_edit = (draw.cluster, path) not in draw.edits
    choices = [value for value in choices if not (is_first_edit and str(value).startswith("@first"))] or choices
    value = draw.edits[draw.cluster, path] = draw.random.choice(choices)
    return {"field": path, "value": value}


def edit(attempt: Attempt) -> None:
    world, cluster, path = attempt.world, attempt.cluster, attempt.arguments["field"]
    # etcd does not follow the clock of a run with jumps.
    if path == "engine.type" and world.clock.offset:
        return
    spec, value = cluster.next_commit().spec, attempt.arguments["value"]
    for parent, contents in REQUIRED_PARENTS.items():
        if value is not None and path.startswith(f"{parent}.") and lookup(spec, parent) is None:
            assign(spec, parent, resolve(contents, world, cluster))
    assign(spec, path, resolve(value, world, cluster))
    # An edit can stop service or backups, or announce a removal, and an alarm about that is right.
    world.is_disturbed |= not path.startswith(("options", "recovery", "maintenance", "tls", "replicas"))
    deploy(attempt)


for _name, _group in GROUPS.items():
    operation(f"edit-{_name}", _group.weight, functools.partial(_draw_edit, _group), ["apply", "plan"])(edit)


@operation("revert", anywhere(2))
def revert(attempt: Attempt) -> None:
    commits = attempt.cluster.commits
    commits.append(copy.deepcopy(commits[max(0, len(commits) - 2)]))
    deploy(attempt)


@operation("apply", managed(1), covers=["apply"])
def apply_again(attempt: Attempt) -> None:
    deploy(attempt, is_new_commit=False)


def add_request(cluster: Cluster, kind: str, spec: Json) -> str:
    """Commits a request object, and returns its name."""
    name = f"request-{len(cluster.commits)}"
    spec = {"clusterRef": cluster.name, **spec}
    cluster.next_commit().requests.append({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec})
    return name


@operation("request-snapshot", managed(1))
def request_snapshot(attempt: Attempt) -> None:
    add_request(attempt.cluster, "EtcdSnapshot", {})
    deploy(attempt)


ANNOTATIONS = (
    "restart",
    "maintenance",
    "replace-member",
    "rotate-authority",
    "pin-snapshots",
    "unpin-snapshots",
    "apply-retention",
    "accept-empty-store",
    "accept-rollback",
)


@operation("annotate", anywhere(2), {"name": ANNOTATIONS}, [f"requests.quorate.dev/{name}" for name in ANNOTATIONS])
def annotate(attempt: Attempt) -> None:
    world, cluster, name = attempt.world, attempt.cluster, attempt.arguments["name"]
    status = attempt.intended.status()
    ticket = f"ticket-{world.step}"
    candidates = {
        "restart": [ticket],
        "maintenance": [f"{ticket} {work}" for work in ("defragment", "compact", "compact 5")],
        "replace-member": [member["id"] for member in status.get("members", []) if "id" in member],
        "rotate-authority": [authority["id"] for authority in lookup(status, "tls.authorities", [])],
        "pin-snapshots": attempt.intended.snapshot_names(),
        "unpin-snapshots": list(attempt.intended.pins),
        "apply-retention": [removal["id"] for removal in lookup(status, "backup.pendingRemovals", [])],
        "accept-empty-store": [lookup(status, "backup.lastSnapshot.uri", "none").rpartition("/")[2]],
        "accept-rollback": [status.get("rollbackID", "0")],
    }
    if not (value := attempt.identifier(name, candidates[name])):
        return
    cluster.next_commit().annotations[name] = value
    if name == "unpin-snapshots":
        cluster.pins.pop(value, None)
    if name == "apply-retention":
        world.retention_approvals[cluster.label] = world.clock.now()
    deploy(attempt)
    if name == "pin-snapshots" and attempt.mistake is None and (store := world.store_of(cluster.spec)):

        def is_pinned() -> bool:
            rows = cluster.document("backups", cluster.name).get("snapshots", [])
            return any(row["name"] == value and row.get("pinned") for row in rows)

        if wait_for(is_pinned, 10, 2):
            cluster.pins[value] = store
