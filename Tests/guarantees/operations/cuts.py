"""Draws a partition, finds the hosts that it names by their roles, and makes it begin at a chosen point of a step."""

from __future__ import annotations

import contextlib
import fcntl
import os
import random
import signal
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from ..cluster import Cluster
from ..hosts import GATEWAY, SHARED, Host
from ..network import Cut
from ..plan import Json, Layout
from ..support import wait_for
from ..world import PARTITION, World

#: The operations that create and remove members, which takes the controller many actions.
MOVES = ("restore", "scale", "maintain", "drain")

#: Two sides, and the ports that may be cut between them. A host that is on neither side still reaches both.
Sides = tuple[list[str], list[str], list[str]]

_OF_CONTROLLER: list[Sides] = [
    *((["controller"], [far], ["all", "all", "client", "agent"]) for far in ("leader", "follower", "followers", "agents")),
    *((["controller", near], ["agents"], ["all"]) for near in ("leader", "follower")),
]
_OF_MEMBERS: list[Sides] = [
    *(([near], ["agents"], ["all", "peer"]) for near in ("leader", "follower", "spare")),
    *(([near], ["controller", "agents"], ["all"]) for near in ("leader", "follower")),
    (["leader"], ["follower"], ["all", "peer"]),
]
_OF_STORE: list[Sides] = [(["controller"], ["store"], ["all"]), (["controller"], ["store", "agents"], ["all"])]
_OF_CLIENTS: list[Sides] = [(["clients"], ["leader"], ["all"])]


def draw_cut(draw: random.Random, layout: Layout) -> dict[str, Json]:
    has_network = layout.agents or (layout.kubeadm and layout.replicas > 1)
    sides = (_OF_CONTROLLER * 2 + _OF_MEMBERS) * has_network + _OF_STORE * 2 * layout.bucket + _OF_CLIENTS
    one, other, ports = draw.choice([item for item in sides if layout.replicas > 1 or "follower" not in str(item)])
    return {
        "one": one,
        "other": other,
        "ports": draw.choice(ports),
        # Whether only the first side's connections are cut.
        "one_way": draw.random() < 0.25,
        "how": draw.choice(["drop", "drop", "refuse", "mute"]),
        "flaps": draw.random() < 0.2,
        "seconds": draw.choice([10, 25, 50]),
        "steps": draw.choice([0, 0, 1, 2]),
    }


def draw_cut_within_step(draw: random.Random, layout: Layout, operation: str) -> dict[str, Json]:
    """`begins` is how many lines the controller logs first, or "request"; see `Partition.arm`."""
    cut = draw_cut(draw, layout) | {"begins": 0}
    if operation not in MOVES:
        return cut | {"begins": draw.choice([0, 0, 0, 1])}
    if layout.agents and draw.random() < 0.35:
        return cut | {"one": ["controller"], "other": ["asked"], "ports": draw.choice(["all", "agent"]), "begins": "request"}
    return cut | {"begins": draw.choice([1, 1, 1, 2, 2, 3, 5, 8])}


def _signal(pid: int | None, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError):
        if pid:
            os.kill(pid, number)


def _is_stopped(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("T")
    return False


class _Tripwire:
    """Has the kernel stop an agent when it changes a cluster's directory, which is before it can respond."""

    def __init__(self, cluster: Cluster, host: Host, pid: int) -> None:
        self.host, self._cluster, self._pid = host, cluster, pid
        self._descriptors: list[int] = []
        self._members = cluster.member_directories(host)
        self._watch()

    def _watch(self) -> None:
        directory = self._cluster.agent_directory(self.host)
        with contextlib.suppress(OSError, StopIteration):
            # A host's first member also creates the directories above its own.
            nearest = next(path for path in [directory, *directory.parents[:2]] if path.exists())
            self._descriptors.append(descriptor := os.open(nearest, os.O_RDONLY))
            fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGSTOP)
            fcntl.fcntl(descriptor, fcntl.F_SETOWN, self._pid)
            fcntl.fcntl(descriptor, fcntl.F_NOTIFY, fcntl.DN_CREATE | fcntl.DN_DELETE)

    def has_tripped(self) -> bool:
        """Whether the agent has stopped after it created or removed a member's directory. After other changes, it continues."""
        if not _is_stopped(self._pid):
            return False
        if self._cluster.member_directories(self.host) != self._members:
            return True
        self._watch()
        _signal(self._pid, signal.SIGCONT)
        return False

    def close(self) -> None:
        for descriptor in self._descriptors:
            os.close(descriptor)
        _signal(self._pid, signal.SIGCONT)


class Partition:
    """One drawn cut. It counts as a fault from its creation."""

    def __init__(self, world: World, cluster: Cluster, arguments: dict[str, Json], seed: int) -> None:
        self._world, self._cluster, self._arguments = world, cluster, arguments
        self._random = random.Random(seed)
        self._roles: dict[str, list[str]] = {}
        self._cuts: list[Cut] = []
        self._trigger: Future[None] | None = None
        self._is_overdue = threading.Event()
        world.begin_fault(PARTITION, arguments["steps"], lambda: world.network.remove(self._cuts))

    def arm(self) -> None:
        """Is called just before the step changes something.

        The cut begins once the controller has logged `begins` more lines or, for "request", between a request that creates or
        removes a member's directory and its response. The controller or that agent is stopped while the rules are set.
        """
        if self._trigger:
            return
        self._find_roles()
        begins, pool = self._arguments.get("begins", 0), ThreadPoolExecutor(1)
        if begins == "request":
            agents = [(host, host.service("agent")) for host in self._cluster.hosts]
            self._trigger = pool.submit(
                self._await_request, [_Tripwire(self._cluster, host, pid) for host, pid in agents if pid]
            )
        else:
            controller = self._cluster.host
            log = SHARED / f"logs/{controller.name}-quorate.log"
            self._trigger = pool.submit(self._await_lines, log, log.stat().st_size, begins, controller.service("run"))
        pool.shutdown(wait=not begins)

    def hold(self) -> None:
        """Is called after the step. Begins the cut if that has not happened, and lets it take effect."""
        self.arm()
        assert self._trigger
        wait_for(self._trigger.done, 10, 0.1)
        self._is_overdue.set()
        self._trigger.result()
        time.sleep(self._arguments["seconds"])

    def _await_lines(self, log: Path, offset: int, count: int, controller: int | None) -> None:
        with log.open("rb") as file:
            file.seek(offset)
            while count > 0 and not self._is_overdue.wait(0.005):
                count -= file.read().count(b"\n")
        _signal(controller, signal.SIGSTOP)
        try:
            self._begin()
        finally:
            _signal(controller, signal.SIGCONT)
        self._flap()

    def _await_request(self, tripwires: list[_Tripwire]) -> None:
        try:
            while not self._is_overdue.wait(0.01):
                if tripped := next((item for item in tripwires if item.has_tripped()), None):
                    self._roles["asked"] = [tripped.host.address]
                    break
            self._begin()
        finally:
            for item in tripwires:
                item.close()
        self._flap()

    def _find_roles(self) -> None:
        """Where there is no leader, or too few members, other hosts stand in."""
        cluster, controller = self._cluster, self._cluster.host
        agents = [host for host in cluster.hosts if self._world.layout.kubeadm or host is not controller] or [controller]
        leader, used = self._world.witnesses[cluster.label].leader(), {member.host for member in cluster.members()}
        self._random.shuffle(agents)
        agents.sort(key=lambda host: (host.name != leader, host not in used))
        addresses = [host.address for host in agents]
        self._roles = {
            "controller": [controller.address],
            "leader": addresses[:1],
            "follower": addresses[1:2],
            "followers": addresses[1:3],
            "spare": addresses[-1:],
            "agents": addresses,
            "asked": [self._random.choice(addresses)],
            "store": [GATEWAY],
            "clients": [GATEWAY],
        }

    def _begin(self) -> None:
        arguments = self._arguments
        one, other = (frozenset(item for role in arguments[side] for item in self._roles[role]) for side in ("one", "other"))
        other -= one
        directions = [(one, other), *[(other, one)] * (not arguments["one_way"])]
        # The application and the S3 server have one address, and only the first makes connections.
        self._cuts = [
            Cut(
                sources - ({GATEWAY} if "store" in arguments["other"] else set()),
                destinations - ({GATEWAY} if "clients" in arguments["one"] else set()),
                arguments["ports"],
                arguments["how"],
            )
            for sources, destinations in directions
        ]
        self._world.network.add(self._cuts)
        names = {host.address: host.name for host in self._world.network.hosts}
        names[GATEWAY] = "the bucket" if "store" in arguments["other"] else "the application"
        near, far = (", ".join(sorted(names[address] for address in side)) for side in (one, other))
        self._world.log(f"  {near} cannot reach {far or 'anything else'}")

    def _flap(self) -> None:
        """After a while, the network returns just until something more has reached the WAL archive."""
        if not self._arguments["flaps"]:
            return
        time.sleep(15)
        before = set(self._archive())
        self._world.network.remove(self._cuts)
        wait_for(lambda: set(self._archive()) - before, 20, 0.05)
        self._world.network.add(self._cuts)
        self._world.log("  the network was back for a moment")

    def _archive(self) -> Iterator[str]:
        store = self._world.store_of(self._cluster.spec)
        return (name for name in (store.files() if store else []) if "archive/" in name)
