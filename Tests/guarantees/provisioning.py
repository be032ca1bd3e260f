"""Builds the world of a layout, and installs Quorate on hosts, as the manual says."""

from __future__ import annotations

import shlex

from .cluster import Cluster
from .hosts import SHARED, Host
from .kubeadm import SPEC_FILE, ControlPlane
from .ledger import Ledger
from .plan import Json
from .support import SetupError, lookup, wait_for
from .witnesses import Witnesses
from .world import ALL_IDENTITIES, World
from .writer import ROOT_PASSWORD

#: Once a year, so that only steps take snapshots until an edit changes it.
RARE_SCHEDULE = "0 3 29 2 *"


def build(world: World) -> None:
    (SHARED / "secrets/password").write_text(ROOT_PASSWORD)
    if world.layout.kubeadm:
        _build_control_planes(world)
    else:
        _build_managed_sites(world)
    if world.layout.partitions:
        world.witnesses = {label: Witnesses(cluster, world.clock) for label, cluster in world.clusters.items()}


def backup_policy(world: World, label: str) -> Json:
    """The fields of `spec.backup` that both kinds of cluster have."""
    layout = world.layout
    # An oracle needs the heartbeat.
    policy: Json = {"heartbeat": {"urlFile": world.heartbeats.url_file(label), "interval": "2s"}}
    if not layout.shortest:
        policy |= {
            "schedule": RARE_SCHEDULE,
            "archive": {"maxLag": "10s"},
            "retention": {"keepLast": layout.keep_last},
        }
    if layout.copy and label == "a":
        policy["copies"] = [{"name": "offsite", "store": world.stores["copy"].spec()}]
    if layout.replica or layout.standbys:
        policy["replica"] = {}
    return policy


def template(world: World, label: str, host: Host) -> Json:
    layout = world.layout
    # Each cluster has its own prefix in a bucket, but needs its own directory.
    store = world.stores["a" if label == "sibling" and layout.bucket else label]
    spec: Json = {
        "replicas": layout.replicas,
        "engine": {"type": layout.engine},
        "runtime": {"process": {"host": host.address}},
        "recovery": {"quorumLoss": {"waitFor": "20s"}, "memberLoss": {"replaceAfter": "30s"}},
        "backup": {"store": store.spec(), **backup_policy(world, label)},
    }
    if layout.agents:
        spec["runtime"] = {"hosts": {}, "ports": {}} if layout.partitions else {"hosts": {}}
        if not layout.shortest or world.first_release == "previous":
            spec["tls"] = {}
    # Release 0.1.0 has no default for the TLS that hosts need, or for the WAL archive that a standby needs.
    if layout.standbys and world.first_release == "previous":
        spec["backup"].setdefault("archive", {})
    if layout.automatic_restore:
        spec["recovery"]["quorumLoss"]["mode"] = "Automatic"
    if layout.short_wal:
        spec["options"] = {"snapshotCount": 10, "extraArgs": ["--max-wals=1"]}
    if layout.auto_bootstrap:
        spec["bootstrap"] = {"mode": "Auto"}
    if layout.encrypted:
        spec["backup"]["encryption"] = {"recipients": world.recipients[:1], "identityFile": ALL_IDENTITIES}
    if label in ("b", "c"):
        spec["standby"] = {"store": world.stores["mirror" if layout.mirror else "a"].spec(), "maxLag": "20s"}
    return spec


def start_controller(world: World, host: Host, *once: str) -> bool:
    """Starts the service, with further flags for this start only. Returns whether it responds."""
    flags = ["--key-file", str(SHARED / f"secrets/{host.name}.key")]
    flags += ["--join-listen", f"{host.address}:7301"] * world.layout.agents
    host.require("systemctl", "enable", "quorate")
    if once:
        # A controller that is still exiting would make the first start do nothing.
        host.require("systemctl", "stop", "quorate")
    for words in ([*flags, *once], flags):
        host.write("/etc/default/quorate", "".join(f"{word}\n" for word in words))
        host.require("systemctl", "start", "quorate")
    return await_controller(host)


def await_controller(host: Host) -> bool:
    """Returns whether a controller that was just started responds."""
    wait_for(lambda: host.service("run"), 3, 0.05)
    wait_for(lambda: not host.service("run") or host.get("etcdclusters"), 120, 0.3)
    return host.service("run") is not None


def join(controller: Host, host: Host) -> bool:
    token = controller.run("quorate", "host", "token")
    label = ["--label", f"zone={host.zone}"] * bool(host.zone)
    if token.code or host.run(*shlex.split(token.output), *label, "--join-only").code:
        return False
    host.require("systemctl", "enable", "quorate-agent")
    host.sync()
    host.require("systemctl", "start", "quorate-agent")
    return True


def _require(cluster: Cluster, condition: str) -> None:
    result = cluster.quorate("wait", f"ec/{cluster.name}", f"--for=condition={condition}", "--timeout=180s", timeout=200)
    if result.code:
        raise SetupError(f"the cluster {cluster.label} does not get the condition {condition}: {result}")


def _add(world: World, cluster: Cluster) -> None:
    world.clusters[cluster.label] = cluster
    if "standby" not in cluster.spec:
        cluster.ledger.permit(
            cluster.label, "creation", "a new cluster without data", lambda change: change.found is cluster.ledger.empty
        )


def _build_managed_sites(world: World) -> None:
    layout = world.layout
    for label in layout.clusters:
        if label == "sibling":
            hosts, name, ledger = world.clusters["a"].hosts, "carts", Ledger("carts")
        else:
            hosts, name = [world.add_host(label, world.first_release)], "orders"
            ledger = world.clusters["a"].ledger if world.clusters else Ledger(name)
            if not start_controller(world, hosts[0]):
                raise SetupError(f"the controller of {label} does not start")
            # One host is a spare. With partitions, there is one also after scaling to three members.
            count = max(layout.replicas, 3 * layout.partitions) + 1
            for number in range(1, count + 1) if layout.agents else []:
                hosts.append(world.add_host(f"{label}{number}", world.first_release))
                # The spare shares a zone, so the best host for a member can be one that is cut off.
                hosts[-1].zone = f"zone-{number % 3}" * layout.partitions
                if not join(hosts[0], hosts[-1]):
                    raise SetupError(f"{hosts[-1].name} cannot join")
        cluster = Cluster(label, name, layout.namespace, hosts, ledger, world.clock, template(world, label, hosts[0]))
        _add(world, cluster)
        if (result := cluster.apply()).code:
            raise SetupError(f"the first spec of {label} is refused: {result}")
        cluster.writer.start()
    for cluster in world.clusters.values():
        # Release 0.1.0 has no default schedule, which would take the first snapshot.
        if layout.shortest and world.first_release == "previous" and "standby" not in cluster.spec:
            _require(cluster, "Ready")
            cluster.quorate("snapshot", cluster.name, "--wait")
        for condition in ["StandbyReady"] if "standby" in cluster.spec else ["Ready", "BackupReady"]:
            _require(cluster, condition)
        if cluster.uses_tls:
            cluster.renew_client_certificate()
    if layout.standbys:
        source = world.clusters["a"]
        source.spec["standby"] = {"store": world.stores["b"].spec(), "maxLag": "20s"}
        source.apply()


def _build_control_planes(world: World) -> None:
    layout = world.layout
    for label in layout.clusters:
        count = 1 if label == "sibling" else layout.replicas
        hosts = [world.add_host(f"{label}{number + 1}", world.first_release) for number in range(count)]
        cluster = ControlPlane(label, hosts, world.stores[label], world.clock, layout.encrypted_at_rest)
        _add(world, cluster)
        cluster.create_first_objects()
        cluster.writer.start()
        for host in hosts:
            host.sync()
            if (result := cluster.quorate(*cluster.protect_words(), host=host, timeout=240)).code:
                raise SetupError(f"protect fails on {host.name}: {result}")
        cluster.commits[-1].spec = spec = cluster.stored_object()["spec"]
        # A shorter retention than that of `protect` has a grace period, and rightly an alert.
        world.is_disturbed |= layout.keep_last < spec["backup"]["retention"]["keepLast"]
        spec["backup"] |= backup_policy(world, label)
        spec["backup"]["encryption"]["identityFile"] = lookup(spec, "backup.encryption.identityFile", ALL_IDENTITIES)
        if (result := cluster.apply()).code:
            raise SetupError(f"{SPEC_FILE} is refused: {result}")
        _require(cluster, "BackupReady")
