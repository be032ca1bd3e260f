"""A year in the life of a kubeadm control plane: changes to its files and keys, and its recoveries."""

from __future__ import annotations

import base64
import re
import shlex
import time

from ..cluster import condition
from ..hosts import Host, Result
from ..kubeadm import ENCRYPTION_CONFIGURATION, SPEC_FILE, ControlPlane
from ..ledger import Row
from ..stores import source_flags
from ..support import lookup, wait_for
from ..world import ALL_IDENTITIES, PARTITION
from ..writer import Changes
from .attempt import Attempt
from .commands import printed_plan
from .mishaps import mishap
from .registry import kubeadm, operation
from .restores import Target, at_least, choose_target, point_in_time

#: The flags of kube-apiserver that steps add, change and remove. A path is a file that it needs to start.
SERVER_FLAGS = {
    "audit-policy-file": "/etc/kubernetes/audit/policy.yaml",
    "oidc-ca-file": "/etc/kubernetes/pki/oidc-ca.pem",
    "admission-control-config-file": "/etc/kubernetes/admission/configuration.yaml",
    "etcd-servers-overrides": "/secrets#https://10.0.0.250:2379",
    "event-ttl": "2h",
}


def _write_server_files(attempt: Attempt) -> None:
    for host in attempt.control_plane.hosts:
        if host.is_up:
            attempt.control_plane.write_server_files(host)


@operation("edit-static-pod", kubeadm(5), {"flag": list(SERVER_FLAGS), "is_set": [True, True, True, False]})
def edit_static_pod(attempt: Attempt) -> None:
    plane, flag = attempt.control_plane, attempt.arguments["flag"]
    attempt.world.is_disturbed = True
    plane.server_flags.pop(flag, None)
    if attempt.arguments["is_set"]:
        value = plane.server_flags[flag] = SERVER_FLAGS[flag]
        if value.startswith("/etc/"):
            plane.server_files[value] = f"# as of step {attempt.world.step}\n"
    _write_server_files(attempt)
    time.sleep(16)


def _rotate_keys(attempt: Attempt, removes_old_keys: bool) -> None:
    """Adds a key, which turns encryption on if it was off. To remove the others, every Secret is first written again."""
    plane = attempt.control_plane
    if not (rows := plane.writer.read()) or not all(host.is_up for host in plane.hosts):
        return
    attempt.world.is_disturbed = True
    secrets = {key: plane.decrypt(row.value) for key, row in rows.items() if key.startswith("/registry/secrets/")}
    configuration = plane.hosts[0].path(ENCRYPTION_CONFIGURATION)
    # A restore may have put old keys back.
    plane.keys = [
        f"key{attempt.world.step + 1}",
        *re.findall(r"key\d+", configuration.read_text() if configuration.exists() else ""),
    ]
    _write_server_files(attempt)
    changes: Changes = {"/registry/secrets/default/token": Row(plane.secret("token", plane.keys[0]))}
    if removes_old_keys:
        changes = {key: Row(plane.encrypt(value)) for key, value in secrets.items() if value} | changes
    if plane.writer.try_write(changes) and removes_old_keys:
        del plane.keys[1:]
        _write_server_files(attempt)


@operation("rotate-keys", kubeadm(4), {"removes_old_keys": [False, True]})
def rotate_keys(attempt: Attempt) -> None:
    _rotate_keys(attempt, attempt.arguments["removes_old_keys"])
    time.sleep(16)


@mishap("expire-certificates", kubeadm(2), {"steps": [1, 2, 3]})
def expire_certificates(attempt: Attempt) -> None:
    plane = attempt.control_plane

    def issue(days_left: float) -> None:
        for host in plane.hosts:
            if host.is_up:
                plane.issue_certificates(host, days_left)

    issue(attempt.world.clock.offset / 86_400 - 1)
    attempt.world.begin_fault("etcd's certificates have expired", attempt.arguments["steps"], lambda: issue(365))


@operation("protect", kubeadm(2), {"from_scratch": [False, True]}, ["protect"])
def protect(attempt: Attempt) -> None:
    """Runs `protect` again, or on a host from which Quorate was purged."""
    plane = attempt.control_plane
    host = attempt.random.choice(plane.hosts)
    if not host.service("run") or attempt.world.faults:
        return
    attempt.world.is_disturbed = True
    if attempt.arguments["from_scratch"]:
        attempt.world.unprotected_hosts.add(host.name)
        purge = "systemctl stop quorate; systemctl disable quorate; rm -rf /etc/quorate/* /var/lib/quorate/*"
        host.require("sh", "-c", f"{purge} /etc/systemd/system/quorate.service.d; sync -f /run/system /var")
    assert isinstance(attempt.intended, ControlPlane)
    if attempt.run(*attempt.intended.protect_words(), host=host, timeout=200).code == 0:
        attempt.world.unprotected_hosts.discard(host.name)


def _advised_flags(result: Result) -> list[str]:
    """The flags with which a refusal says that the command goes ahead."""
    return re.findall(r"--(?:replace-running|new-restore)|--timeline [0-9a-f]+", result.errors)[:1]


def _settled_timeline(attempt: Attempt) -> str | None:
    """The cluster's timeline; None if anything but a restore could cause a rollback to be reported."""
    world, status = attempt.world, attempt.control_plane.status()
    store = world.store_of(attempt.control_plane.spec)
    # A writer of the previous release reports every rollback.
    has_old_host = any(host.release == "previous" for host in attempt.control_plane.hosts)
    if world.faults or has_old_host or not store or store.losses or status.get("rollbackID"):
        return None
    timeline = status.get("timelineID")
    return str(timeline) if timeline and lookup(status, "backup.lastSnapshot.clusterID") == timeline else None


def _require_no_page(attempt: Attempt, before: str | None) -> None:
    """A rollback that `restore-host` has made is not reported, up to the snapshot that records it."""
    plane = attempt.control_plane

    def is_decided() -> bool:
        status = plane.status()
        is_recorded = status.get("timelineID") not in (None, before) and not status.get("rollbackID")
        return is_recorded or bool(condition(status, "RollbackDetected"))

    if before and wait_for(is_decided, 60, 1) and (paged := condition(plane.status(), "RollbackDetected")):
        attempt.world.report(7, "own-rollback-pages", paged["message"])


def _restore_hosts(attempt: Attempt, target: Target) -> None:
    """Previews the restore on one host, and approves it on each. A tired user adds the flag that a refusal names."""
    world, plane = attempt.world, attempt.control_plane
    hosts = [host for host in plane.hosts if host.is_up]
    if len(hosts) < len(plane.hosts) or world.has_fault(PARTITION):
        return
    was_serving = plane.writer.serves(5)
    timeline = _settled_timeline(attempt) if was_serving else None
    preview = attempt.preview("restore-host", *target.flags, host=hosts[0])
    # A user who is told about the certificates renews them instead.
    if re.search(r"\bexpired\b", preview.text) or attempt.arguments.get("way") == "preview":
        return
    world.is_disturbed = True
    plane.pending_permits.append(target.permit(plane))
    plane.writer.former_ids.clear()
    flags = [*target.flags, "--approve"]
    results = [attempt.run("restore-host", *flags, host=hosts[0], timeout=100)]
    if results[0].code in (2, 3) and (advice := _advised_flags(results[0])):
        flags += shlex.split(advice[0])
        results = [attempt.run("restore-host", *flags, host=hosts[0], timeout=100)]
    if results[0].code not in (0, 2, 3):
        # The manual says to run a restore that failed again.
        results = [plane.quorate("restore-host", *flags, host=hosts[0], timeout=100)]
    flags = [flag for flag in flags if flag != "--new-restore"]
    if results[0].code not in (2, 3):
        results += [plane.quorate("restore-host", *flags, host=host, timeout=100) for host in hosts[1:]]
    # The user keeps the keys that the restore has added, as it advises.
    for names in re.findall(r"keep (aescbc:.*) in /", "\n".join(result.text for result in results)):
        plane.keys += [name for name in re.findall(r"aescbc:v1:(\w+)", names) if name not in plane.keys]
    if was_serving and not plane.writer.serves(45):
        detail = f"the cluster served before, and now: {plane.writer.last_error[:150]}; the command said: {results[-1]}"
        world.report(4, "restore-host-stops-the-cluster", detail)
    elif all(result.code == 0 and "already" not in result.text for result in results):
        _require_no_page(attempt, timeline)


@operation(
    "restore-host",
    kubeadm(5),
    {"target": ["end", "revision", "time", "undo"], "way": ["approve"] * 4 + ["preview"]},
    [
        "restore-host",
        *(
            f"restore-host --{flag}"
            for flag in ("to-revision", "to-time", "undo", "new-restore", "replace-running", "timeline")
        ),
    ],
)
def restore_host(attempt: Attempt) -> None:
    kind, plane = attempt.arguments["target"], attempt.control_plane
    if kind == "end":
        target: Target | None = at_least(attempt.world.latest_write(plane, attempt.world.store_of(plane.spec)))
    else:
        target = choose_target(attempt, kind) if kind == "undo" else point_in_time(attempt, kind)
    if target:
        _restore_hosts(attempt, target)


def _replace_member(plane: ControlPlane, host: Host) -> None:
    """What `kubeadm join --control-plane` does."""
    peer = f"https://{host.address}:2380"
    plane.writer.serves(30)
    for member in (plane.writer.request("cluster/member/list", {}) or {}).get("members", []):
        if member["peerURLs"] == [peer]:
            wait_for(lambda: plane.writer.request("cluster/member/remove", {"ID": member["ID"]}), 30)  # noqa: B023
    wait_for(lambda: plane.writer.request("cluster/member/add", {"peerURLs": [peer]}), 30)
    plane.install_files(host)
    plane.start_member(host, "existing")


@operation("replace-host", kubeadm(2), {"returns": [False, True]}, ["restore-host --from", "restore-host --advertise-address"])
def replace_host(attempt: Attempt) -> None:
    """A control-plane host is lost. Its replacement joins the others, or is restored if there are none.

    An only host may return afterwards, with its old data and its own controller. The application stays with the new one.
    """
    world, plane = attempt.world, attempt.control_plane
    store, host = world.store_of(plane.spec), attempt.random.choice(plane.hosts)
    if (
        world.faults
        or not store
        or not plane.writer.serves(5)
        or (len(plane.hosts) == 1 and world.latest_write(plane, store).number == 0)
    ):
        return
    world.is_disturbed = True
    timeline = _settled_timeline(attempt) if len(plane.hosts) == 1 else None
    host.cut_power()
    lost = host if attempt.arguments["returns"] and len(plane.hosts) == 1 else None
    if lost:
        host = plane.hosts[0] = world.add_host(f"{plane.label}-new{world.step}", "current")
    else:
        host.format_disks()
        host.release = "current"
        host.boot()
    world.unprotected_hosts.add(host.name)
    if len(plane.hosts) > 1:
        _replace_member(plane, host)
    else:
        world.permit_loss(plane, f"the loss of {host.name}")
        words = [
            "restore-host",
            "--from",
            *source_flags(store.location(plane.prefix)),
            "--identity",
            ALL_IDENTITIES,
            "--approve",
        ]
        words += ["--advertise-address", host.address]
        result = attempt.run(*words, host=host)
        if result.code:
            result = plane.quorate(*words, *shlex.split(" ".join(_advised_flags(result))), host=host)
        if result.code:
            world.report(6, "new-host-cannot-be-restored", str(result))
            world.abandon(plane)
            return
        plane.start_member(host, "new")
        plane.write_server_files(host)
    plane.writer.serves(30)
    if plane.quorate(*plane.protect_words(), host=host, timeout=200).code == 0:
        world.unprotected_hosts.discard(host.name)
        if host.path(SPEC_FILE).exists():
            plane.apply([host])
        _require_no_page(attempt, timeline)
        if lost:
            lost.boot()
            # Its heartbeat would pass for the new host's.
            own, other = (world.heartbeats.url_file(label) for label in (plane.label, "lost"))
            lost.write(SPEC_FILE, lost.path(SPEC_FILE).read_text().replace(own, other))
            # The user stops it when told to, as the runbook says.
            advice = re.compile(f"Stop etcd on ({lost.name},|the {lost.name} of cluster)")
            if wait_for(lambda: bool(advice.search(plane.quorate("check", plane.name, host=host).text)), 60, 2):
                lost.require("sh", "-c", "mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/; systemctl stop etcd")
                lost.sync()


OBJECT_COMMANDS = ("undelete", "undo", "revert", "reindex")
_RELEASE = {
    "labels": {"app.kubernetes.io/managed-by": "Helm"},
    "annotations": {"meta.helm.sh/release-name": "shop", "meta.helm.sh/release-namespace": "default"},
}


@operation(
    "recover-object",
    kubeadm(4),
    {"command": [*OBJECT_COMMANDS, "undelete", "undo"], "rotates_keys": [False, False, True]},
    [f"objects {command}" for command in OBJECT_COMMANDS],
)
def recover_object(attempt: Attempt) -> None:
    """A Helm release's Secret is deleted or overwritten while another Secret is renewed. Only the first must go back."""
    world, plane, command = attempt.world, attempt.control_plane, attempt.arguments["command"]
    name, other = f"shop-{world.step}", f"other-{world.step}"
    key, other_key = (f"/registry/secrets/default/{secret}" for secret in (name, other))
    plane.ledger.recovered_keys |= {key, other_key}
    created = plane.writer.try_write(
        {key: Row(plane.secret(name, "password", **_RELEASE)), other_key: Row(plane.secret(other, "old"))}
    )
    damage = Row(plane.secret(name, "overwritten", **_RELEASE)) if command == "revert" else None
    incident = created and plane.writer.try_write({key: damage, other_key: Row(plane.secret(other, "renewed"))})
    if not created or not incident:
        return
    if attempt.arguments["rotates_keys"]:
        time.sleep(16)
        _rotate_keys(attempt, removes_old_keys=True)
    time.sleep(8 if world.layout.bucket else 3)
    arguments = {
        "undelete": [f"secret/{name}"],
        "undo": ["--release", "shop", "--since-revision", str(incident.revision), "--until-revision", str(incident.revision)],
        "revert": [f"secret/{name}", "--to-revision", str(created.revision)],
    }
    if command == "reindex":
        attempt.run("objects", command)
        return
    words = ["objects", command, *arguments[command], "-n", "default"]
    preview = attempt.preview(*words)
    if "--with-encrypted" in preview.text:
        words.append("--with-encrypted")
        preview = attempt.preview(*words)
    plan = attempt.identifier("plan", list(filter(None, [printed_plan(preview)])))
    result = attempt.run(*words, "--approve", "--settle", "1s", *(["--plan", plan] if plan else []))
    if attempt.mistake == "interrupted" or not (rows := plane.writer.read()):
        return

    readable = b"".join(plane.decrypt(rows[name].value) or b"" for name in (key, other_key) if name in rows)
    is_back, is_renewed = (base64.b64encode(text) in readable for text in (b"password", b"renewed"))
    lacks_key = re.search(r"\bkey\b", result.text) and not re.search(r"restore-files|host.files", result.text)
    if not is_renewed:
        world.report(4, "recovery-changes-another-object", f"{other} lost its renewal: {result}")
    elif not is_back and result.code == 0:
        world.report(4, "object-is-not-recovered", f"{name} is not back, or cannot be read: {result}")
    elif not is_back and lacks_key and not world.faults and attempt.mistake is None:
        world.report(6, "object-cannot-be-recovered", f"the backups have {name} and its key, and: {result}")
