"""The values that edits give to spec fields, in groups that a seed enables separately.

None removes a field. A string that begins with @ names something of the run, which `resolve` looks up.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from .. import schema
from ..cluster import Cluster
from ..hosts import SHARED
from ..plan import Json, Layout
from ..provisioning import RARE_SCHEDULE
from ..support import lookup
from ..world import ALL_IDENTITIES, World
from .registry import anywhere, kubeadm, managed


@dataclass(frozen=True)
class FieldGroup:
    weight: Callable[[Layout], float]
    values: dict[str, list[Json]]


def _from_schema(*paths: str) -> dict[str, list[Json]]:
    return {path: [*schema.values(path), None] for path in paths}


def _retention(prefix: str) -> dict[str, list[Json]]:
    counts = [f"{prefix}.{name}" for name in ("keepLast", "hourly", "daily", "weekly", "monthly", "yearly", "walOnlyInWindow")]
    return {**_from_schema(*counts), f"{prefix}.window": ["1h", "2d", None], prefix: [{"keepLast": 1}, {"keepLast": 2}, None]}


GROUPS = {
    "hibernation": FieldGroup(
        lambda layout: 0 if layout.kubeadm else 9 if layout.standbys else 1, {"hibernated": [True, None]}
    ),
    "standby": FieldGroup(
        lambda layout: 1 if layout.standbys else 0,
        {
            "standby": ["@first:standby", None],
            "standby.store": ["@store:a", "@store:b", "@store:c", "@store:copy"],
            "standby.maxLag": ["10s", None],
        },
    ),
    "retention": FieldGroup(anywhere(3), _retention("backup.retention")),
    "copies": FieldGroup(
        lambda layout: 2 if layout.copy else 0,
        {
            **_retention("backup.copies.[].retention"),
            "backup.copies": ["@first:backup.copies", None],
            "backup.copies.[].name": ["offsite", "renamed"],
            "backup.copies.[].store": ["@store:copy", "@store:spare"],
            "backup.copies.[].maxLag": ["10s", None],
        },
    ),
    "protection": FieldGroup(
        anywhere(3),
        {
            "backup": ["@first:backup", None],
            "backup.store": ["@first:backup.store", "@store:spare"],
            "backup.schedule": ["* * * * *", RARE_SCHEDULE, None],
            "backup.archive": ["@first:backup.archive", None],
            "backup.disable": [["archive"], ["schedule", "window"], ["compression", "verification"], None],
            "backup.replica": [{}, None],
            **_from_schema("backup.suspend"),
        },
    ),
    "backups": FieldGroup(
        anywhere(2),
        {
            "backup.timeZone": ["Europe/Berlin", None],
            "backup.archive.maxLag": ["20s", None],
            "backup.archive.spoolLimit": ["64Mi", None],
            "backup.verification": [{"schedule": "* * * * *"}, None],
            "backup.verification.schedule": ["* * * * *", "0 5 * * *"],
            "backup.replica.history": ["1m", None],
            "backup.heartbeat.urlFile": ["@first:backup.heartbeat.urlFile"],
            "backup.heartbeat.interval": ["1s", "3s"],
            "backup.encryption.recipients": [["@recipient:0"], ["@recipient:1"], ["@recipient:0", "@recipient:1"]],
            "backup.encryption.identityFile": ["@secret:identities", "@secret:identity-1", "@secret:identity-2"],
            **_from_schema("backup.verification.level", "backup.compression"),
        },
    ),
    "members": FieldGroup(
        managed(2),
        {
            "replicas": [1, 2, 3],
            "engine.version": ["3.5", None],
            "storage.quota": ["16Mi", None],
            "options.heartbeatInterval": ["150ms", None],
            "options.electionTimeout": ["2s", None],
            "options.snapshotCount": [20, None],
            "options.maxRequestBytes": ["2Mi", None],
            "options.maxTxnOps": [256, None],
            "options.watchProgressNotifyInterval": ["5s", None],
            "options.extraArgs": [["--log-level=warn"], None],
            "runtime.process.host": ["127.0.0.1"],
            "runtime.process.dataDirectory": ["./elsewhere"],
            "runtime.ports.client": [2379],
            "runtime.ports.peer": [2380],
            **_from_schema("engine.type", "paused"),
        },
    ),
    "placement": FieldGroup(
        lambda layout: 2 if layout.agents else 0,
        {"runtime.hosts.names": [["a1", "a2", "a3"], ["a2", "a3", "a4"], None], "runtime.hosts.spreadBy": ["rack", None]},
    ),
    "maintenance": FieldGroup(
        anywhere(1),
        {
            "maintenance": [None],
            "maintenance.compaction": [{"mode": "Revision", "retention": 5}, {"mode": "Periodic", "retention": "1m"}],
            "maintenance.compaction.retention": [5, "1h"],
            "maintenance.defragmentation.schedule": ["* * * * *", None],
            "maintenance.defragmentation.timeZone": ["Asia/Tokyo", None],
            "maintenance.defragmentation.minFragmentation": ["10%", None],
            "maintenance.defragmentation.minReclaim": ["1Mi", None],
            **_from_schema("maintenance.compaction.mode"),
        },
    ),
    "recovery": FieldGroup(
        managed(1),
        {
            "recovery.quorumLoss.waitFor": ["10s", "20s"],
            "recovery.memberLoss.replaceAfter": ["10s", "30s"],
            "recovery.keepRemoved": ["1h", None],
            **_from_schema("recovery.quorumLoss.mode", "bootstrap.mode", "deletionPolicy"),
        },
    ),
    "security": FieldGroup(
        managed(1),
        {
            "tls": [{}, None],
            "tls.certificateLifetime": ["120d", None],
            "tls.authorityLifetime": ["400d", None],
            "tls.dnsNames": [["etcd.example.com"], None],
            "tls.ipAddresses": [["10.0.0.200"], None],
            "auth.rootPasswordFile": ["@secret:password"],
            **_from_schema("tls.allowClearText"),
        },
    ),
    "external": FieldGroup(
        kubeadm(1),
        {
            "external.quota": ["2Gi", None],
            "external.hostFiles": ["@first:external.hostFiles", ["/etc/kubernetes"], ["/etc/kubernetes/pki"]],
            **_from_schema("external.clearNoSpace"),
        },
    ),
}

#: What an edit adds with a field whose object is missing, because that object has required fields.
REQUIRED_PARENTS: dict[str, Json] = {
    "backup": "@first:backup",
    "standby": "@first:standby",
    "backup.verification": {"schedule": "* * * * *"},
    "backup.encryption": {"recipients": ["@recipient:0"], "identityFile": ALL_IDENTITIES},
    "maintenance.compaction": {"mode": "Revision", "retention": 5},
}


def resolve(value: Json, world: World, cluster: Cluster) -> Json:
    if isinstance(value, list):
        return [resolve(item, world, cluster) for item in value]
    if isinstance(value, dict):
        return {name: resolve(item, world, cluster) for name, item in value.items()}
    if not isinstance(value, str) or not value.startswith("@"):
        return value
    kind, _, name = value[1:].partition(":")
    if kind == "first":
        return resolve(lookup(cluster.commits[0].spec, name), world, cluster)
    if kind == "store":
        return world.stores[name].spec()
    return world.recipients[int(name)] if kind == "recipient" else str(SHARED / "secrets" / name)
