"""What promise 3 needs of the defaults: a cluster has every protection that its spec does not turn off, whichever release
created it. And no default changes how its clients connect, neither in an upgrade nor in a recovery.
"""

from __future__ import annotations

from ..cluster import Cluster
from ..kubeadm import ControlPlane
from ..ledger import Write
from ..support import lookup, parse_time
from ..world import World

#: For each default schedule: the field that replaces it, its status, and the most seconds until its next run.
_SCHEDULES = {
    "schedule": ("schedule", "status.backup", 7 * 3600),
    "verification": ("verification.schedule", "status.backup.verification", 26 * 3600),
}


class Oracle:
    def __init__(self, world: World) -> None:
        self._world = world
        #: The scheme of each application's client URLs when it was first seen.
        self._schemes: dict[str, str] = {}

    def check_clients(self, cluster: Cluster) -> None:
        world, ledger = self._world, cluster.ledger
        specs = [(site.commits[0].spec, commit.spec) for site in world.sites(cluster) for commit in site.commits]
        if world.layout.kubeadm or any(
            first.get(name) != spec.get(name) for first, spec in specs for name in ("tls", "runtime")
        ):
            return
        schemes = {member.url.partition(":")[0] for member in cluster.members()}
        # A cluster that has come back without data is a new one. Only a read shows that.
        if (
            not schemes
            or not cluster.writer.read()
            or any(t.previous.parent and not t.found.parent for t in ledger.transitions)
        ):
            return
        first = self._schemes.setdefault(ledger.name, "https" if world.first_release == "current" else min(schemes))
        if schemes != {first}:
            rule = "clients-are-locked-out" if first == "http" else "cluster-is-in-plaintext"
            world.report(3, rule, f"the members of {cluster.label} serve {sorted(schemes)}, not {first}")

    def check_protection(self, cluster: Cluster, written: Write) -> None:
        """For a cluster that has been healed, and has acknowledged that write."""
        if not any(violation.promise == 6 for violation in self._world.violations) and cluster.writer.serves(1):
            self._world.insist(3, lambda: self._missing_protection(cluster, written))

    def _missing_protection(self, cluster: Cluster, written: Write) -> tuple[str, str] | None:
        world, stored = self._world, cluster.stored_object()
        if not (store := world.store_of(stored, "spec.backup.store")):
            return None
        backup = stored["spec"]["backup"]
        disabled = backup.get("disable", [])
        for part, (field, status, seconds) in _SCHEDULES.items():
            due = lookup(stored, f"{status}.nextScheduledTime")
            is_default = part not in disabled and not lookup(backup, field)
            if is_default and (not due or parse_time(due) > world.clock.now() + seconds):
                return f"protection-is-missing:{part}", f"the next run at {cluster.label} is {due or 'not planned'}"
        # Each host of a control plane has a UID of its own.
        sign = ".life." if isinstance(cluster, ControlPlane) else f".life.{stored['metadata']['uid']}.json"
        if not any(sign in name for name in store.files()):
            return "protection-is-missing:sign-of-life", f"{store.name} has none of {cluster.label}"
        if "archive" not in disabled and not (found := world.latest_write(cluster, store)).contains(written):
            return "protection-is-missing:archive", f"{store.name} has {found}, and {cluster.label} had {written}"
        return None
