"""Which commands, fields and requests have no operation, and why. `test_surface` fails for one that has neither."""

from __future__ import annotations

from . import schema
from .operations import OPERATIONS
from .operations.fields import GROUPS

_READS = "it changes nothing, and the oracles or other tests run it"
_KUBERNETES = "it applies only on Kubernetes, which is not in the generated world"
_ADOPTION = "adoption needs a cluster that something else runs and stops; scripts/trials/adopt tests it under load"
_BUCKET_OPTION = "it only changes how requests to a bucket are made, which S3Tests checks"
_OWN_FILES = "it names files of the user's own, which the end-to-end tests of TLS and external clusters supply"
_OPTION = "it changes how the command waits, prints or selects, and not what it does"
_LOSS_ACCEPTED = "it accepts an unknown loss of data, so no promise is left to check"

#: The commands for which every flag needs an operation or a reason, because each flag is an operation of its own.
COMMANDS_WITH_OPERATIONS_AS_FLAGS = ("backups", "restore", "restore-host")

#: Reasons by name. A name that ends with a dot stands for all that begin with it.
REASONS = {
    **dict.fromkeys(["get", "endpoints", "logs", "dashboard", "validate", "wait", "check", "restore-files"], _READS),
    **dict.fromkeys(["inspect", "diff", "simulate", "version", "completions"], _READS),
    **dict.fromkeys(
        [f"objects {name}" for name in ("changes", "history", "get", "list", "export", "usage", "records")], _READS
    ),
    "member": "the controller runs it wherever the engine is Native",
    "install-agent": _KUBERNETES,
    "certificates forget": "it changes only a condition, and no client certificate comes near its end in a run",
    **dict.fromkeys(["backups --output", "backups --approve", "restore --approve", "restore-host --approve"], _OPTION),
    **dict.fromkeys([f"restore --{name}" for name in ("wait", "no-wait", "output", "deleted-until", "ended-leases")], _OPTION),
    **dict.fromkeys(["restore --timeline", "restore-host --before-delete", "restore-host --node-name"], _OPTION),
    **dict.fromkeys(["restore --allow-damaged-log", "restore --allow-unused-key", "restore --skip-check"], _LOSS_ACCEPTED),
    **dict.fromkeys(
        [f"restore-host --allow-{name}" for name in ("damaged-log", "other-cluster", "unreadable-secrets")], _LOSS_ACCEPTED
    ),
    **dict.fromkeys(
        [
            f"restore-host --{name}"
            for name in ("snapshot", "bump-revision", "initial-cluster", "initial-cluster-token", "cluster-id")
        ],
        "it is part of the command that the first host prints for hosts that cannot reach the store, which KubeadmTests runs",
    ),
    "restore-host --members": "the world has a fixed number of control-plane hosts; KubeadmTests restores a survivor",
    "requests.quorate.dev/abandon-adoption": _ADOPTION,
    "requests.quorate.dev/to-time-ago": "only `quorate restore` reads it, to find its plan again",
    **dict.fromkeys(["requests.quorate.dev/run", "requests.quorate.dev/run-before"], "it belongs to an EtcdDrill"),
    "EtcdDrill.": "a drill runs on a copy with a ledger of its own; `inspect` checks that it leaves the cluster alone",
    **dict.fromkeys(["EtcdSnapshot.expires", "EtcdRestore.expires"], "the default applies after a jump of the clock"),
    **dict.fromkeys(["EtcdRestore.timeline", "EtcdCluster.bootstrap.restore.timeline"], _OPTION),
    **dict.fromkeys(["EtcdRestore.allowDamagedLog", "EtcdCluster.bootstrap.restore.allowDamagedLog"], _LOSS_ACCEPTED),
    "EtcdCluster.bootstrap.adopt.": _ADOPTION,
    "EtcdCluster.engine.binaryDirectory": "only a watched file may set it, and the hosts have one version of each engine",
    **{
        f"EtcdCluster.{name}": _KUBERNETES
        for name in (
            "runtime.kubernetes.",
            "tls.clientSecret.",
            "tls.peerSecret.",
            "auth.rootPasswordSecret.",
            "auth.jwt.",
            "backup.sharedWith",
            "backup.encryption.identitySecret.",
            "backup.heartbeat.urlSecret.",
            "external.clientSecret.",
            "external.passwordSecret.",
        )
    },
    **{
        f"EtcdCluster.{store}.s3.{name}": _KUBERNETES if name.endswith("Secret.") else _BUCKET_OPTION
        for store in ("backup.store", "backup.copies.[].store", "standby.store")
        for name in (
            *("prefix", "region", "credentialsFile", "addressing", "caFile", "serverSideEncryption", "kmsKeyId"),
            *("credentialsSecret.", "caSecret."),
        )
    },
    **{
        f"EtcdCluster.{name}": _OWN_FILES
        for name in ("tls.client.", "tls.peer.", "external.user", "external.passwordFile", "external.metricsURLs")
    },
    **{
        f"EtcdCluster.external.{name}": "`protect` writes it, and another value only disconnects the cluster"
        for name in ("endpoints", "caFile", "certFile", "keyFile")
    },
}

#: The fields that are not edited by themselves, with what sets them.
SET_BY = {
    **{
        f"EtcdCluster.{store}.{name}": f"edits of {store}"
        for store in ("backup.store", "backup.copies.[].store", "standby.store")
        for name in ("directory.path", "s3.endpoint", "s3.bucket")
    },
    **dict.fromkeys(["EtcdCluster.backup.supersedes", "EtcdCluster.external.clusterID"], "the printed remedies"),
    "EtcdSnapshot.clusterRef": "request-snapshot",
    **dict.fromkeys([f"EtcdRestore.{name}" for name in ("clusterRef", "undo", "approved", "requestID")], "restore"),
    **dict.fromkeys(["EtcdRestore.promote", "EtcdRestore.fenced"], "promote"),
    "EtcdCluster.bootstrap.restore.requestID": "recreate",
    **{
        f"{request}.{name}": "restore and recreate"
        for request in ("EtcdRestore", "EtcdCluster.bootstrap.restore")
        for name in ("from", *(f"target.{kind}" for kind in ("latest", "endOfArchive", "revision", "time", "beforeDelete")))
    },
}


def everything() -> set[str]:
    commands = schema.commands()
    return {
        *commands,
        *(f"{command} {flag}" for command in COMMANDS_WITH_OPERATIONS_AS_FLAGS for flag in commands[command]),
        *(f"requests.quorate.dev/{name}" for name in schema.requests()),
        *(f"{kind}.{path}" for kind in schema.kinds() for path in schema.fields(kind)),
    }


def exercised() -> set[str]:
    edited = {f"EtcdCluster.{path}" for group in GROUPS.values() for path in group.values}
    return edited | SET_BY.keys() | {name for operation in OPERATIONS.values() for name in operation.covers}


def stands_for(pattern: str, name: str) -> bool:
    return name == pattern or (pattern.endswith(".") and name.startswith(pattern))
