"""What happens to members, controllers, hosts, stores and the clock. A mishap that lasts ends after `steps` further steps."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import time
from collections.abc import Callable

from ..hosts import SHARED, Host, set_clock
from ..kubeadm import ControlPlane
from ..plan import Layout
from ..provisioning import await_controller, join, start_controller
from ..stores import Directory, Store
from ..support import DAY, wait_for
from ..world import World
from .attempt import Attempt
from .edits import deploy
from .registry import Arguments, Perform, anywhere, managed, operation

STEPS = [0, 0, 1, 2]


def mishap(name: str, weight: Callable[[Layout], float], arguments: Arguments | None = None) -> Callable[[Perform], Perform]:
    return operation(name, weight, arguments, is_mishap=True)


def _signal(pid: int | None, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError):
        if pid:
            os.kill(pid, number)


@mishap("kill-members", anywhere(4), {"count": [1, 1, 3]})
def kill_members(attempt: Attempt) -> None:
    members = attempt.cluster.members()
    for member in attempt.random.sample(members, min(len(members), attempt.arguments["count"])):
        _signal(member.pid, signal.SIGKILL)
        if isinstance(attempt.cluster, ControlPlane):
            time.sleep(1)
            member.host.require("systemctl", "start", "kubelet")


@mishap("pause-member", anywhere(2), {"seconds": [2, 5, 12]})
def pause_member(attempt: Attempt) -> None:
    if members := attempt.cluster.members():
        pid = attempt.random.choice(members).pid
        _signal(pid, signal.SIGSTOP)
        time.sleep(attempt.arguments["seconds"])
        _signal(pid, signal.SIGCONT)


def _end_controller(host: Host, number: signal.Signals) -> None:
    _signal(host.service("run"), number)
    wait_for(lambda: not host.service("run"), 60, 0.1)


def _running_controller(attempt: Attempt) -> Host | None:
    hosts = [host for host in attempt.cluster.controllers if host.service("run")]
    return attempt.random.choice(hosts) if hosts else None


@mishap("stop-controller", anywhere(3), {"signal": ["SIGKILL", "SIGTERM"], "steps": STEPS})
def stop_controller(attempt: Attempt) -> None:
    if found := _running_controller(attempt):
        _stop_controller(attempt, found)


def _stop_controller(attempt: Attempt, host: Host) -> None:
    _end_controller(host, signal.Signals[attempt.arguments["signal"]])

    def start() -> None:
        if host.is_up:
            host.require("systemctl", "start", "quorate")
            await_controller(host)

    attempt.world.begin_fault(f"the controller of {host.name} is stopped", attempt.arguments["steps"], start)


@mishap("pause-controller", anywhere(1), {"seconds": [5, 15, 45]})
def pause_controller(attempt: Attempt) -> None:
    """The longest pause outlasts the lease of a control plane's writer."""
    pid = attempt.cluster.host.service("run")
    _signal(pid, signal.SIGSTOP)
    time.sleep(attempt.arguments["seconds"])
    _signal(pid, signal.SIGCONT)


@mishap("lose-spool", anywhere(1))
def lose_spool(attempt: Attempt) -> None:
    if host := _running_controller(attempt):
        _end_controller(host, signal.SIGKILL)
        host.require("sh", "-c", "find /var/lib/quorate -name .spool -prune -exec rm -r {} +; sync -f /var")
        host.require("systemctl", "start", "quorate")
        await_controller(host)


@mishap("cut-power", anywhere(3), {"everywhere": [False, True], "steps": STEPS})
def cut_power(attempt: Attempt) -> None:
    hosts = [host for host in attempt.cluster.hosts if host.is_up]
    hosts = hosts if attempt.arguments["everywhere"] else attempt.random.sample(hosts, min(1, len(hosts)))
    for host in hosts:
        host.cut_power()

    def boot() -> None:
        for host in hosts:
            if any(host in cluster.hosts for cluster in attempt.world.clusters.values()):
                host.boot()
                await_controller(host)

    attempt.world.begin_fault(f"{', '.join(host.name for host in hosts)} lost power", attempt.arguments["steps"], boot)


@mishap("fill-disk", anywhere(1), {"steps": STEPS})
def fill_disk(attempt: Attempt) -> None:
    host = attempt.random.choice(attempt.cluster.hosts)
    host.run("sh", "-c", "fallocate -l $(($(stat -f -c '%a * %S' /var) - 65536)) /var/filler; sync -f /var")
    time.sleep(5)

    def free() -> None:
        host.run("sh", "-c", "rm -f /var/filler; sync -f /var")
        # systemd and the kubelet start again what has exited meanwhile.
        if not attempt.world.has_fault(f"the controller of {host.name} is stopped"):
            host.run("systemctl", "default")

    attempt.world.begin_fault(f"the disk of {host.name} is full", attempt.arguments["steps"], free)


def forget_effects(world: World, host: Host) -> None:
    for cluster in world.clusters.values():
        if host in cluster.controllers:
            cluster.applied_snapshots.clear()
    labels = tuple(f"{cluster.label} " for cluster in world.clusters.values() if host in cluster.controllers)
    world.effects = {subject: check for subject, check in world.effects.items() if not subject.startswith(labels)}


@operation("lose-state", managed(1), covers=["run", "run --recover"], is_mishap=True)
def lose_state(attempt: Attempt) -> None:
    """The controller's state is lost while its members run, and the user recovers it."""
    cluster, host = attempt.cluster, _running_controller(attempt)
    records = [path for other in cluster.hosts[1:] if other.is_up for path in other.path("/var/lib").glob("*/*/*/cluster.json")]
    if not host or (cluster.hosts[1:] and not records):
        return
    _end_controller(host, signal.SIGKILL)
    shutil.rmtree(host.path("/var/lib/quorate/controller"))
    forget_effects(attempt.world, host)
    source = ["--store", shutil.copy(records[0], str(SHARED / "scratch"))] if records else []
    if not start_controller(attempt.world, host, "--recover", "--approve", *source):
        start_controller(attempt.world, host)


@operation("lose-host", managed(2.5), covers=["agent", "host token"])
def lose_host(attempt: Attempt) -> None:
    """A host is lost with its disks, and replaced. If it had the controller, the pipeline applies Git again."""
    world, cluster = attempt.world, attempt.cluster
    host = attempt.random.choice(cluster.hosts[1:] or cluster.hosts)
    if not all(other.is_up for other in cluster.hosts) or world.has_fault(f"the controller of {cluster.host.name} is stopped"):
        return
    world.is_disturbed = True
    host.cut_power()
    affected = [other for other in world.clusters.values() if host in other.hosts]
    for other in affected:
        if host is cluster.host:
            world.clear_mount_points(other)
        if len(other.members()) < 2:
            world.permit_loss(other, f"the loss of {host.name}")
    host.format_disks()
    # A new host gets the newest package, except that an agent must not be ahead of its controller.
    host.release = "current" if host is cluster.host else cluster.host.release
    host.boot()
    if host is not cluster.host:
        join(cluster.host, host)
        return
    forget_effects(world, host)
    start_controller(world, host)
    deploy(attempt, is_new_commit=False)
    for other in affected:
        if other is not cluster:
            other.apply()


@mishap("lose-site", lambda layout: 2 if layout.standbys else 0, {"with_store": [False, True]})
def lose_site(attempt: Attempt) -> None:
    """A site is gone for good."""
    world, cluster = attempt.world, attempt.cluster
    if len(world.sites(cluster)) < 2:
        return
    for host in cluster.hosts:
        host.cut_power()
        forget_effects(world, host)
    for other in [other for other in world.clusters.values() if other.hosts is cluster.hosts]:
        world.abandon(other)
    if attempt.arguments["with_store"] and (store := world.store_of(cluster.spec)):
        _lose_files(store, None)
    time.sleep(8)


def _draw_store(attempt: Attempt) -> Store | None:
    """A store that the cluster writes or reads, and that has no mishap now."""
    world, spec = attempt.world, attempt.cluster.spec
    stores = [*world.stores_of(spec).values()] * 2 + [world.store_of(spec, "standby.store")]
    choices = [store for store in stores if store and not world.has_fault(f"the store {store.name} has failed")]
    return attempt.random.choice(choices) if choices else None


@mishap("fail-store", anywhere(4), {"how": ["down", "down", "unmounted", "mounted twice", "full"], "steps": STEPS})
def fail_store(attempt: Attempt) -> None:
    if store := _draw_store(attempt):
        _fail_store(attempt, store)


def _awaits_creation(world: World, store: Store) -> bool:
    """Whether a cluster that writes to the store was applied, and has not started yet."""
    users = [cluster for cluster in world.clusters.values() if store in world.stores_of(cluster.spec).values()]
    statuses = [cluster.status() for cluster in users if not isinstance(cluster, ControlPlane)]
    return any(status and not status.get("clusterID") and "standby" not in status for status in statuses)


def _fail_store(attempt: Attempt, store: Store) -> None:
    world, how = attempt.world, attempt.arguments["how"]
    # A cluster that has not read its store yet cannot tell another volume from its own, nor without /etc/fstab a mount point.
    if how in ("unmounted", "mounted twice") and _awaits_creation(world, store):
        how = "unmounted" if world.layout.fstab else "gone"
    others = [other for other in world.stores.values() if isinstance(other, Directory) and other is not store and other.files()]
    # A store and its mirror have the same ID and contents, so either works in the place of the other.
    others = [other for other in others if {other.name, store.name} != {"a", "mirror"}]
    if not isinstance(store, Directory) or how == "down":
        store.take_down()
    elif how == "full":
        store.set_full(True)
    elif how == "gone":
        store.remove_path()
    else:
        store.unmount()
        if how == "mounted twice" and others:
            other = attempt.random.choice(others)
            store.mount(other)
            store.stand_in = other
    store.is_away, store.disturbed_at = how != "full" or not isinstance(store, Directory), time.monotonic()
    world.log(f"  the store {store.name} is {how}")

    def end() -> None:
        if isinstance(store, Directory):
            store.set_full(False)
        store.bring_back()
        store.stand_in = None
        store.is_away, store.disturbed_at = False, time.monotonic()

    world.begin_fault(f"the store {store.name} has failed", attempt.arguments["steps"], end)
    time.sleep(8)


def _lose_files(store: Store, names: list[str] | None) -> None:
    """None stands for all files."""
    store.losses += 1
    store.disturbed_at = time.monotonic()
    if names is None:
        store.empty()
    for name in names or []:
        store.remove(name)


@mishap("lose-backups", anywhere(1.5), {"which": ["all", "all", "newest", ".snapshot", ".manifest.json", ".json.age", "any"]})
def lose_backups(attempt: Attempt) -> None:
    """A store is emptied, comes back from a replica that lacks its newest files, or a lifecycle rule takes one file."""
    which = attempt.arguments["which"]
    if not (store := _draw_store(attempt)) or not (files := store.files()):
        return
    names = sorted((name for name in files if not name.rpartition("/")[2].startswith(".")), key=files.__getitem__)
    matching = [name for name in names if name.endswith(which)] or names
    lost = None if which == "all" else names[-5:] if which == "newest" else attempt.random.sample(matching, min(1, len(names)))
    attempt.world.log(f"  the store {store.name} loses {lost or 'everything'}")
    _lose_files(store, lost)


def restart_services(hosts: list[Host], meanwhile: Callable[[], None]) -> None:
    services = [
        (host, name) for host in hosts for name, word in (("quorate", "run"), ("quorate-agent", "agent")) if host.service(word)
    ]
    for host, name in services:
        host.require("systemctl", "stop", name)
    meanwhile()
    for host, name in services:
        host.require("systemctl", "start", name)
    for host, name in services:
        if name == "quorate":
            await_controller(host)


def _jump_weight(layout: Layout) -> float:
    """The S3 server and a managed etcd refuse a controller whose date is far from their own."""
    return 0 if layout.bucket else 2 if layout.kubeadm else 5 if layout.engine == "Native" else 0


@mishap("jump", _jump_weight, {"days": [0.9, 1.1, 1.1, 3, 9]})
def jump(attempt: Attempt) -> None:
    """Days pass while the controllers are stopped."""
    world = attempt.world

    def advance() -> None:
        for store in world.stores.values():
            if isinstance(store, Directory):
                store.age(world.clock.offset)
        set_clock(world.clock, world.clock.offset + round(attempt.arguments["days"] * DAY))

    restart_services(world.hosts, advance)
