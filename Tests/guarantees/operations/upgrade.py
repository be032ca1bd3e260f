"""The upgrade from the previous release, host by host as the manual says. Other steps meet the mixed versions in between."""

from __future__ import annotations

from ..cluster import Cluster, condition, is_finished
from ..hosts import Host
from ..kubeadm import ControlPlane
from ..support import lookup
from ..world import World
from .attempt import Attempt
from .mishaps import mishap, restart_services
from .registry import anywhere


def _is_steady(world: World, cluster: Cluster) -> bool:
    """Whether it serves, and nothing but the upgrade could change that."""
    stored = cluster.stored_object()
    status = stored.get("status", {})
    is_idle = (
        status.get("observedGeneration") == lookup(stored, "metadata.generation")
        and status.get("phase") == "Running"
        and "operation" not in status
        and condition(status, "Progressing").get("status") != "True"
        and all(is_finished(request) for request in cluster.requests() if lookup(request, "spec.approved"))
    )
    return is_idle and not world.faults and cluster.writer.serves(2)


def _last_step(world: World, cluster: Cluster, host: Host) -> None:
    """Protects the host again, or restarts the members once all of their hosts are upgraded."""
    if isinstance(cluster, ControlPlane):
        if not host.service("run"):
            return
        result = cluster.quorate(*cluster.protect_words(), host=host, timeout=200)
    elif all(other.release == "current" for other in cluster.hosts):
        result = cluster.quorate("restart", cluster.name, "--approve", "--wait")
    else:
        return
    world.log(f"  the last step at {cluster.label}: {str(result)[:200]}")
    if result.code and not world.is_disturbed:
        world.report(6, "upgrade-cannot-be-finished", f"on {host.name}: {result}")


def _upgrade_host(world: World, host: Host, takes_last_step: bool) -> None:
    steady = [cluster for cluster in world.clusters.values() if host in cluster.hosts and _is_steady(world, cluster)]
    world.log(f"  {host.name} is upgraded")
    host.release = "current"
    restart_services([host], lambda: None)
    for cluster in steady:
        if takes_last_step:
            _last_step(world, cluster, host)
        # The application gets no new certificate here.
        if not cluster.writer.serves(60):
            world.report(3, "clients-are-locked-out", f"after the upgrade of {host.name}: {cluster.writer.last_error[:200]}")


def _remaining(world: World) -> list[Host]:
    """Controllers come before their agents."""
    return [host for host in dict.fromkeys(world.controllers + world.hosts) if host.release == "previous"]


@mishap("upgrade", anywhere(0.7), {"hosts": [1, 1, 1, 2, 9], "takes_last_step": [False, True]})
def upgrade(attempt: Attempt) -> None:
    """The next hosts get the new package. A plan that has this step begins on the previous release."""
    world = attempt.world
    hosts = _remaining(world) or world.hosts
    attempt.random.shuffle(hosts)
    for host in sorted(hosts, key=lambda host: host not in world.controllers)[: attempt.arguments["hosts"]]:
        _upgrade_host(world, host, attempt.arguments["takes_last_step"])


def finish_upgrade(world: World) -> None:
    for host in _remaining(world):
        _upgrade_host(world, host, takes_last_step=False)
