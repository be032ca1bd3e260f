"""Promise 4: what a command has done stays done.

Each operation compares its own command with its preview, and `Attempt` checks that previews and refusals change nothing. A
request that runs twice lacks a permit for the second run.
"""

from __future__ import annotations

from ..world import World


def check(world: World) -> None:
    for subject, undone in list(world.effects.items()):
        if detail := undone():
            world.report(4, f"command-is-undone:{subject.partition(' ')[2]}", f"{subject}: {detail}")
            del world.effects[subject]
    for host in world.controllers if world.layout.kubeadm else []:
        if host.is_up and host.name not in world.unprotected_hosts and "enabled" != host.run(*_IS_ENABLED).output.strip():
            world.report(4, "command-is-undone:protect", f"protect succeeded on {host.name}, and the service is not enabled")
            world.unprotected_hosts.add(host.name)


_IS_ENABLED = ("systemctl", "show", "--property=UnitFileState", "--value", "quorate")
