"""Promise 2: if `check` passes, the default restore and every pin work. `check`, the heartbeat and the alerts agree."""

from __future__ import annotations

import contextlib
import json
import re
import time
from dataclasses import dataclass

from ..cluster import Cluster
from ..hosts import Host, Result
from ..kubeadm import ControlPlane, missing_for_start
from ..plan import Json
from ..stores import Store
from ..support import lookup, wait_for
from ..world import ALL_IDENTITIES, World
from .points_restore import identify

Problem = tuple[str, str] | None
_BACKUP_ALERTS = re.compile("Backup|Archive|RolledBack|SpecRefused|ClusterAbsent")
#: These page whichever host reports them.
_CLUSTER_FINDINGS = {"TwoClustersServe", "HostsNotRestored", "NotAccepted"}


@dataclass(frozen=True)
class Verdict:
    """The result of `quorate check`."""

    passes: bool
    findings: list[Json]
    text: str
    #: Names the first failure, or is empty.
    failure: str

    @property
    def severities(self) -> set[str]:
        """Those of the alerts that must fire."""
        warnings = {"warning" for finding in self.findings if finding["severity"] == "Warning"}
        return warnings if self.passes else warnings | {"critical"}


def verdict(world: World, cluster: Cluster, host: Host | None = None) -> Verdict:
    result = cluster.quorate("check", cluster.name, "-o", "json", host=host, timeout=90)
    findings = []
    with contextlib.suppress(ValueError):
        findings = json.loads(result.output)["findings"]
    failures = [item["message"] for item in findings if not item["ok"]]
    name = _name(failures, cluster.stored_object(host).get("status", {})) if result.code else ""
    return Verdict(result.code == 0, findings, "; ".join(item["message"] for item in findings) or result.errors.strip(), name)


def _name(failures: list[str], status: Json) -> str:
    """`check` prints no reasons, so this takes that of the status with the same message, or else the first words."""
    for item in lookup(status, "backup.findings", []) + status.get("conditions", []):
        if item.get("message") and any(failure.endswith(item["message"]) for failure in failures):
            return str(item["reason"])
    return "-".join(re.findall(r"[a-z]+", failures[0])[:4]) if failures else "Unreachable"


def _has_pin(store: Store, name: str) -> bool:
    """False only if a mishap has taken the pin itself."""
    return not store.losses or any(path.endswith(f".{name}.pin") for path in store.files())


def _restores_work(world: World, cluster: Cluster, checked: Verdict) -> Problem:
    stored = cluster.stored_object()
    # A standby's default restore is its promotion.
    is_standby = "standby" in stored.get("status", {})
    store = world.store_of(stored, "spec.standby.store" if is_standby else "spec.backup.store")
    if not checked.passes or not store:
        return None
    # A standby follows whichever site's store is at the path, so the restore below must work from that one.
    if store.is_away and not (is_standby and store.stand_in):
        return "check-passes-without-store", f"the store {store.name} cannot be read"
    identity = lookup(stored, "spec.backup.encryption.identityFile", ALL_IDENTITIES)
    identity = identity if identity.startswith("/srv/") else ALL_IDENTITIES
    location = store.location(cluster.prefix)
    restored = world.restore_elsewhere(cluster, location, identity=identity)
    if isinstance(restored, Result):
        return "check-passes-but-restore-fails", str(restored)
    if isinstance(found := identify(cluster, restored), str):
        return "check-passes-but-restore-differs", found
    written = cluster.ledger.last_acknowledged(cluster.label)
    if cluster.members() and not written.contains(found) and not found.contains(written):
        return "check-passes-but-restore-is-of-other-data", f"the cluster has {written}, and its backups {found}"
    files, rows = restored.host_files, restored.database.rows
    for kind, name in missing_for_start(files, rows) if isinstance(cluster, ControlPlane) else []:
        rule = f"check-passes-but-application-lacks:{kind}"
        if name.rpartition("/")[2] not in checked.text and world.is_news(2, rule):
            return rule, f"kube-apiserver would lack the {kind} {name}"
    for name in [name for name, pinned_in in cluster.pins.items() if pinned_in is store and _has_pin(store, name)]:
        pinned = world.restore_elsewhere(cluster, f"{location}/{name}.snapshot", identity=identity)
        if isinstance(pinned, Result):
            return "check-passes-but-pin-fails", f"{name}: {pinned}"
    return None


def _heartbeat_agrees(world: World, cluster: Cluster, checked: Verdict) -> Problem:
    if not lookup(cluster.stored_object(), "spec.backup.heartbeat"):
        return None
    age = time.monotonic() - world.heartbeats.received_at.get(cluster.label, 0)
    if checked.passes and age > 10:
        return "heartbeat-stops-but-check-passes", checked.text
    if not checked.passes:
        since = time.monotonic()
        if age < 4 and wait_for(lambda: world.heartbeats.received_at.get(cluster.label, 0) > since, 4):
            # A host that has lost the store cannot know that another has taken over. That one answers for its own heartbeat.
            sent_at = world.heartbeats.received_from
            senders = [host for host in cluster.controllers if sent_at.get((cluster.label, host.address), 0) > since]
            if not senders or not all(verdict(world, cluster, host).passes for host in senders):
                return f"heartbeat-continues-but-check-fails:{checked.failure}", checked.text
    return None


def _alerts_agree(world: World, cluster: Cluster, checked: Verdict) -> Problem:
    alerts = {alert for alert in world.prometheus.firing(world.controllers) if alert.cluster == cluster.name}
    world.seen |= {alert.name for alert in alerts}
    missing = checked.severities - {alert.severity for alert in alerts}
    stored = cluster.stored_object()
    reasons = {checked.failure} | {item.get("reason") for item in lookup(stored, "status.backup.findings", [])}
    # One host's failure is only a warning while another host reports on the cluster.
    if not reasons & _CLUSTER_FINDINGS and any(alert.name == "QuorateHostFailing" for alert in alerts):
        missing -= {"critical"}
    # The promise leaves out a cluster that asks for no backups, which `check` always fails.
    is_excluded = stored and lookup(stored, "spec.backup") is None and not lookup(stored, "status.backup.lastScheduledTime")
    if "critical" in missing and not is_excluded:
        return f"check-fails-without-alert:{checked.failure}", checked.text
    if "warning" in missing:
        return "check-warns-without-alert", checked.text
    if about_backups := {(alert.name, alert.severity) for alert in alerts if _BACKUP_ALERTS.search(alert.name)}:
        # The rules do not tell sites and hosts apart.
        namesakes = [other for other in world.clusters.values() if other.name == cluster.name]
        verdicts = [verdict(world, other, host) for other in namesakes for host in other.controllers]
        reported = {severity for item in verdicts for severity in item.severities}
        if unexplained := sorted(name for name, severity in about_backups if severity not in reported):
            return f"alert-fires-but-check-passes:{unexplained[0]}", checked.text
    return None


def check(world: World, cluster: Cluster) -> None:
    def disagreement() -> Problem:
        if cluster.host.service("run") and not cluster.stored_object():
            return None
        checked = verdict(world, cluster)
        problems = (rule(world, cluster, checked) for rule in (_restores_work, _heartbeat_agrees, _alerts_agree))
        return next((problem for problem in problems if problem and world.is_news(2, problem[0])), None)

    world.insist(2, disagreement)
