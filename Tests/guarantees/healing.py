"""Ends every fault, and then acts as a user who does only what the manual and the product's messages say."""

from __future__ import annotations

import copy
import re
import shlex
import time

from .cluster import Cluster, condition
from .kubeadm import ControlPlane
from .ledger import Transition
from .operations.fields import resolve
from .oracles.progress import unhealthy
from .provisioning import await_controller, join
from .support import assign, lookup
from .world import ALL_IDENTITIES, World

#: Seconds after the last remedy by which everything must be healthy.
DEADLINE = 130
#: Seconds that the user waits before following a remedy.
PATIENCE = 12
#: Edits of these fields stop service or backups on purpose, so the user takes them back.
_DELIBERATE_FIELDS = (
    "paused",
    "backup.suspend",
    "backup.schedule",
    "backup.disable",
    "backup.encryption.identityFile",
    "storage",
    "external.hostFiles",
)
_COMMAND = re.compile(
    r"quorate (?:(?:snapshot|resume|restore) [a-z-]+(?: --from (?:s3:)?[\w/-]+(?:\.snapshot)?)?"
    r"|backups [a-z-]+ --accept-[a-z-]+(?: [0-9a-f]{16})?)"
)


def heal(world: World) -> None:
    world.end_faults(all_of_them=True)
    applications = {cluster.ledger.name: _choose_active_site(world, cluster) for cluster in world.clusters.values()}
    for cluster in world.clusters.values():
        _repair_hosts(world, cluster)
        _revert_deliberate_edits(world, cluster, is_active=cluster in applications.values())
    for cluster in applications.values():
        _follow_remedies(world, cluster)


def _choose_active_site(world: World, cluster: Cluster) -> Cluster:
    """Of the sites that serve, the one that has done so for longest. If none does, the one that did last."""
    sites = {site.label: site for site in world.sites(cluster)}
    writes = [write for write in cluster.ledger.acknowledged() if write.cluster in sites]
    serving = {label for label, site in sites.items() if len(sites) > 1 and site.writer.serves(2)}
    current = {(label, cluster.ledger.last_acknowledged(label).cluster_id) for label in serving}
    oldest = next((write for write in writes if (write.cluster, write.cluster_id) in current), None)
    return sites[oldest.cluster if oldest else writes[-1].cluster] if writes else cluster


def _repair_hosts(world: World, cluster: Cluster) -> None:
    for host in cluster.hosts:
        if not isinstance(cluster, ControlPlane):
            if host is not cluster.host and not host.service("agent") and not join(cluster.host, host):
                host.run("systemctl", "start", "quorate-agent")
        elif host.name in world.unprotected_hosts:
            result = cluster.quorate(*cluster.protect_words(), host=host, timeout=300)
            if token := re.search(r"--supersedes (\S+)", result.errors):
                result = cluster.quorate(*cluster.protect_words(), "--supersedes", token[1], host=host, timeout=300)
            world.log(f"  protect on {host.name}: {result}")
            if result.code == 0:
                world.unprotected_hosts.remove(host.name)
                await_controller(host)
        elif not host.service("run"):
            host.require("systemctl", "start", "quorate")
            await_controller(host)


def _revert_deliberate_edits(world: World, cluster: Cluster, is_active: bool) -> None:
    first, spec = cluster.commits[0].spec, cluster.next_commit().spec
    spec.setdefault("backup", copy.deepcopy(first["backup"]))
    for path in _DELIBERATE_FIELDS:
        assign(spec, path, copy.deepcopy(lookup(first, path)))
    if lookup(spec, "backup.encryption") and not isinstance(cluster, ControlPlane):
        assign(spec, "backup.encryption.identityFile", "/srv/secrets/identities")
    if isinstance(cluster, ControlPlane) and cluster.server_flags.pop("etcd-servers-overrides", ""):
        for host in cluster.hosts:
            cluster.write_server_files(host)
    # Of two active sites, the user gives one up by hibernating it.
    if is_active or cluster.members():
        assign(spec, "hibernated", None if is_active else True)
    _apply(world, cluster)


def _apply(world: World, cluster: Cluster) -> None:
    for subject in ("replicas", "paused", "deleted"):
        world.effects.pop(f"{cluster.label} {subject}", None)
    if (result := cluster.apply()).code:
        world.log(f"  apply at {cluster.label}: {result}")


def _follow_remedies(world: World, cluster: Cluster) -> None:
    tried: dict[str, float] = {}
    acted_at = began = time.monotonic()
    while problem := unhealthy(world, cluster) or (_relapse(world, cluster) if len(tried) > 1 else None):
        if time.monotonic() > min(acted_at + DEADLINE, began + 3 * DEADLINE):
            world.report(6, *problem)
            return
        if time.monotonic() > acted_at + 2 * PATIENCE and not world.is_news(6, problem[0]):
            return
        if time.monotonic() > acted_at + PATIENCE:
            remedies = _printed_remedies(world, cluster)
            # What did not help is tried once more, because its cause may have ended since.
            due = [remedy for remedy in remedies if remedy not in tried or 0 < tried[remedy] < time.monotonic() - 40]
            if due:
                remedy = min(due, key=lambda remedy: remedy in tried)
                _follow(world, cluster, remedy)
                acted_at = time.monotonic()
                tried[remedy] = 0 if remedy in tried else acted_at
        cluster.follow_new_authority()
        time.sleep(3)


def _relapse(world: World, cluster: Cluster) -> tuple[str, str] | None:
    """After several remedies, health must last. Otherwise each may have helped only for a moment."""
    for _ in range(10):
        time.sleep(3)
        if problem := unhealthy(world, cluster):
            return problem
    return None


def _printed_remedies(world: World, cluster: Cluster) -> list[str]:
    """Commands, and edits in the form FIELD=VALUE. Without a value, the field is removed."""
    status = cluster.status()
    text = " ".join(" ".join(cluster.quorate(command, cluster.name).text.split()) for command in ("check", "describe"))
    text = text.partition(" Events ")[0].replace(f"quorate -n {cluster.namespace} ", "quorate ")
    remedies = _COMMAND.findall(text)
    quorate = condition(status, "Quorate")
    may_be_lost = quorate.get("status") == "False" or (quorate.get("reason") == "Unreachable" and not cluster.writer.serves(2))
    if cluster.members() and not may_be_lost:
        remedies = [remedy for remedy in remedies if not remedy.startswith("quorate restore")]
    if "bootstrap.mode" in text and lookup(cluster.spec, "bootstrap.mode") != "Auto":
        remedies.insert(0, "bootstrap.mode=Auto")
    own, current = world.store_of(cluster.commits[0].spec), world.store_of(cluster.spec)
    if "Give this cluster its own store" in text and own and own is not current:
        remedies.insert(0, "backup.store=@first:backup.store")
    remedies += [
        f"backup.supersedes={value}"
        for value in re.findall(r"backup\.supersedes(?: to|:) \"?([0-9a-f][0-9a-f:/.-]{7,}[0-9a-f])", text)
    ]
    remedies += [
        f"external.clusterID={value}" for value in re.findall(r"external\.clusterID(?: to|:) \"?([0-9a-f]{12,})", text)
    ]
    if "give the copy another name" in text:
        remedies.append(f"backup.copies.[].name=offsite-{world.step}")
    unusable = re.findall(r"The pinned snapshot (\S+) cannot be restored", text)
    remedies += [f"quorate backups {cluster.name} --unpin {name}" for name in unusable]
    if "spec.standby is removed" in text:
        remedies.append("standby=")
    if "no identity in" in text and "matches a recipient" in text:
        remedies.append(f"backup.encryption.identityFile={ALL_IDENTITIES}")
    if "hostFiles" in text and isinstance(cluster, ControlPlane):
        remedies.append("external.hostFiles=/etc/kubernetes")
    # The manual's way back from a lost site.
    if "standby" in status and all(not site.members() for site in world.sites(cluster)):
        remedies.append(f"quorate restore {cluster.name} --promote --fenced")
    return list(dict.fromkeys(remedies))


def _follow(world: World, cluster: Cluster, remedy: str) -> None:
    if not remedy.startswith("quorate "):
        path, _, value = remedy.partition("=")
        contents = [value] if path == "external.hostFiles" else resolve(value, world, cluster) or None
        assign(cluster.next_commit().spec, path, contents)
        if path == "standby":
            cluster.ledger.fences.append(world.clock.now())
        world.log(f"  remedy at {cluster.label}: {remedy}")
        _apply(world, cluster)
        return
    words = shlex.split(remedy)[1:]
    if "--unpin" in words:
        cluster.pins.pop(words[-1], None)
    if words[0] == "restore":
        words.append("--approve")
        if "--fenced" in words:
            cluster.ledger.fences.append(world.clock.now())
        source = world.store_of(cluster.spec, "standby.store" if "--fenced" in words else "backup.store")
        stored = world.latest_write(cluster, source)

        def accepts(change: Transition) -> bool:
            return change.found.contains(stored)

        cluster.pending_permits.append(cluster.ledger.permit(cluster.label, "remedy", f"anything from {stored} on", accepts))
    world.log(f"  remedy at {cluster.label}: {remedy}: {str(cluster.quorate(*words, timeout=90))[:300]}")
    if cluster.uses_tls:
        cluster.renew_client_certificate()
