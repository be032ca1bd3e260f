"""Cuts in the network between hosts. They are firewall rules in the hosts' own network namespaces."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from .hosts import GATEWAY, Host
from .monitoring import HEARTBEAT_PORT, METRICS_PORT

#: The ports on which servers listen. Higher ones are those of clients, so a packet shows which side has connected.
PORTS = {"all": "1-32767", "client": "2379", "peer": "2380", "agent": "7301-7302"}


@dataclass(frozen=True, eq=False)
class Cut:
    """Breaks the connections that one set of addresses makes to another. Those in the other direction take another cut.

    The address GATEWAY is the application as a source, and the S3 server as a destination. Monitoring is never cut.
    """

    sources: frozenset[str]
    destinations: frozenset[str]
    #: A key of PORTS.
    ports: str
    #: "drop" loses all packets, and "refuse" resets connections. With "mute", requests arrive and their responses are lost.
    how: str

    def rules(self) -> Iterator[tuple[str, str, str]]:
        """The sender and the receiver of the packets that each rule matches, and the rule."""
        action = "reject with tcp reset" if self.how == "refuse" else "drop"
        for source in sorted(self.sources):
            for destination in sorted(self.destinations):
                requests = f"ip saddr {source} ip daddr {destination} tcp dport {PORTS[self.ports]}"
                responses = f"ip saddr {destination} ip daddr {source} tcp sport {PORTS[self.ports]}"
                if self.how == "mute":
                    # Handshakes and acknowledgements have no data, and are small.
                    yield destination, source, f"{responses} tcp flags & (syn | rst) == 0 ip length > 80 drop"
                else:
                    # The resets themselves must pass.
                    unless_reset = "tcp flags & rst == 0 " * (self.how == "refuse")
                    yield source, destination, f"{requests} {unless_reset}{action}"
                    yield destination, source, f"{responses} {unless_reset}{action}"


def firewall(address: str, cuts: list[Cut]) -> str:
    """The nftables commands that replace a host's rules. A packet is judged by its receiver, unless that is not a host."""
    rules = [rule for cut in cuts for rule in cut.rules()]
    chains = {
        "input": [rule for _, receiver, rule in rules if receiver == address],
        "output": [rule for sender, receiver, rule in rules if (sender, receiver) == (address, GATEWAY)],
    }
    commands = ["add table ip cuts", "flush table ip cuts"]
    for hook, own in chains.items():
        monitoring = [f"tcp {end} {{ {HEARTBEAT_PORT}, {METRICS_PORT} }} accept" for end in ("sport", "dport")]
        commands.append(f"add chain ip cuts {hook} {{ type filter hook {hook} priority 0; }}")
        commands += [f"add rule ip cuts {hook} {rule}" for rule in monitoring + own]
    return "; ".join(commands)


class Network:
    def __init__(self) -> None:
        self.hosts: list[Host] = []
        self.cuts: list[Cut] = []
        self._lock = threading.Lock()

    def blocks(self, source: Host, destination: Host) -> bool:
        """On any port."""
        return any(source.address in cut.sources and destination.address in cut.destinations for cut in self.cuts)

    def add(self, cuts: list[Cut]) -> None:
        with self._lock:
            self._change(self.cuts + cuts)

    def remove(self, cuts: list[Cut]) -> None:
        with self._lock:
            self._change([cut for cut in self.cuts if cut not in cuts])

    def _change(self, cuts: list[Cut]) -> None:
        changed = [host for host in self.hosts if firewall(host.address, cuts) != firewall(host.address, self.cuts)]
        self.cuts = cuts
        with ThreadPoolExecutor(max(1, len(changed))) as pool:
            list(pool.map(Host.set_firewall, changed, [firewall(host.address, cuts) for host in changed]))
