"""Troubles of a cluster as a whole: members, data, users, certificates and backups that are missing or wrong."""

import itertools
import json
import os
import pathlib
import shutil
import signal
import time
import urllib.request

from made import trouble
from stage import Failure


@trouble("NotActing", alert="QuorateNotActing", status=None, how="the controller is killed", also=("QuorateClusterAbsent",))
def not_acting(stage):
    stage.start(stage.spec())
    stage.write_keys()
    stage.controller.kill()


# Members


@trouble("Quorate", status="False", alert="EtcdQuorumLost", how="packets between members are dropped")
def quorum_lost(stage):
    stage.start(stage.spec())
    stage.write_keys()
    for member in stage.members():
        stage.drop(place(stage, member)["peerPort"])
    await_condition(stage, "Quorate", "False", 180)


@trouble("Quorate", status="False", alert="EtcdQuorumLost", how="two of three members hang", key="Quorate-Hung")
def quorum_hung(stage):
    stage.start(stage.spec())
    stage.write_keys()
    for member in stage.members()[:2]:
        os.kill(member["pid"], signal.SIGSTOP)
    await_condition(stage, "Quorate", "False", 180)


@trouble(
    "Available", status="Unknown", alert="EtcdUnobserved", how="nobody reaches the ports for clients", key="Quorate-Unreached")
def quorum_unreached(stage):
    stage.start(stage.spec())
    stage.write_keys()
    for member in stage.members():
        stage.drop(place(stage, member)["clientPort"])
    await_condition(stage, "Available", "Unknown", 180)


@trouble("Degraded", alert="EtcdMemberDown", how="a follower ends, and its disk lets nobody write any more")
def member_down(stage):
    stage.start(stage.spec(recovery={"memberLoss": {"replaceAfter": "2h"}, "quorumLoss": {"mode": "Manual"}}))
    stage.write_keys()
    member = stage.follower()
    directory = stage.data(member)
    stage.run("mount", "--bind", directory, directory)
    stage.run("mount", "-o", "remount,bind,ro", directory)
    os.kill(member["pid"], signal.SIGKILL)
    await_condition(stage, "Degraded", "True")


@trouble("Available", status="Unknown", alert="EtcdUnobserved", how="the file that says where a member is has other bytes")
def unobserved(stage):
    stage.start(stage.spec())
    stage.write_keys()
    file = stage.data(stage.follower()) / "place.json"
    file.write_bytes(b"\0" * file.stat().st_size)
    await_condition(stage, "Available", "Unknown")


@trouble(
    "Available", status="Unknown", alert="EtcdUnobserved", how="the members' own certificate is exchanged for a stranger's",
    key="Available-Refused")
def refused_by_certificate(stage):
    files = certificate(stage, "tls", days=365)
    stage.start(stage.spec(tls={"client": files}))
    strange = certificate(stage, "strange", days=365)
    for field in ("certFile", "keyFile"):
        shutil.copy(strange[field], files[field])
    await_condition(stage, "Available", "Unknown")


# Data


@trouble("DataLost", alert="EtcdDataLost", how="a follower's data directory is removed while the cluster is paused")
def data_lost(stage):
    spec = stage.spec()
    stage.start(spec)
    stage.write_keys()
    stage.write({**spec, "paused": True})
    await_condition(stage, "Paused", "True")
    # Else the member is replaced within seconds, and nobody needs to hear of it.
    shutil.rmtree(stage.data(stage.follower()) / "data")
    await_condition(stage, "DataLost", "True")


@trouble("ClusterIDMismatch", alert="EtcdClusterMixed", how="a follower's data is exchanged for that of another cluster")
def cluster_mixed(stage):
    stage.start(stage.spec())
    stage.write_keys()
    other = other_cluster(stage)
    member = stage.follower()
    stage.controller.kill()
    stage.controller.wait()
    os.kill(member["pid"], signal.SIGKILL)
    stage.wait("the member has ended", lambda: not runs(member["pid"]), 10)
    data = stage.data(member) / "data"
    # Members have a volume of their own.
    shutil.move(data, stage.directory / "aside")
    shutil.move(other, data)
    stage.start_controller()
    await_condition(stage, "ClusterIDMismatch", "True")


@trouble("AlarmsActive", alert="EtcdAlarm", how="keys fill a quota of 16 MiB")
def no_space(stage):
    stage.start(stage.spec(storage={"quota": "16Mi"}))
    count = itertools.count()
    # It goes on when the controller has won back some space, until there is none to win.
    stage.beside(lambda: stage.put(f"full/{next(count)}", "x" * 100_000))
    await_condition(stage, "AlarmsActive", "True")
    # The size of the database is a trouble of its own while there is no alarm. It is known after some minutes.
    await_condition(stage, "LargeDatabase", ("True", "False"), 600)


@trouble("AlarmsActive", alert="EtcdAlarm", how="the alarm CORRUPT is raised for a follower", key="AlarmsActive-Corrupt")
def corrupt(stage):
    stage.start(stage.spec())
    member = stage.follower()
    body = json.dumps({"action": "ACTIVATE", "memberID": str(int(member["id"], 16)), "alarm": "CORRUPT"}).encode()
    urllib.request.urlopen(urllib.request.Request(member["endpoint"] + "/v3/maintenance/alarm", body), timeout=10).read()
    await_condition(stage, "AlarmsActive", "True")


# Access


@trouble(
    "AuthenticationRequired", alert="EtcdControllerRefused", how="somebody enables etcd's users with etcdctl",
    also=("EtcdBackupFailed",))
def refused(stage):
    stage.start(stage.spec(backup=backup(stage, "* * * * *")))
    await_condition(stage, "BackupReady", "True")
    stage.etcdctl("user", "add", "root:secret")
    stage.etcdctl("user", "grant-role", "root", "root")
    stage.etcdctl("auth", "enable")
    await_condition(stage, "AuthenticationRequired", "True")


@trouble("CertificateExpiry", alert="EtcdCertificateExpiry", how="the members' own certificate ends in 5 days")
def certificate_ends(stage):
    stage.start(stage.spec(tls={"client": certificate(stage, "tls", days=5)}))
    await_condition(stage, "CertificateExpiry", "True")


# Backups


@trouble("BackupReady", status="False", alert="EtcdBackupFailed", how="the volume of the snapshots is full")
def backup_failed(stage):
    volume = stage.directory / "volume"
    volume.mkdir()
    stage.run("mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", volume)
    (volume / "orders").mkdir()
    stage.start(stage.spec(backup=backup(stage, "* * * * *", volume / "orders")))
    stage.write_keys()
    await_condition(stage, "BackupReady", "True")
    try:
        with open(volume / "other", "wb", buffering=0) as file:
            while file.write(b"\0" * 4096):
                pass
    except OSError:
        pass
    await_condition(stage, "BackupReady", "False", 900)


@trouble("BackupVerified", status="False", alert="EtcdBackupDamaged", how="the backups' disk changes a byte of each snapshot")
def backup_damaged(stage):
    # The first snapshot comes by itself. The controller takes another once that has proven to be damaged.
    stage.start(stage.spec(backup={**backup(stage, "0 0 1 1 *"), "verification": {"schedule": "* * * * *"}}))
    stage.write_keys()
    damaged = set()

    def damage():
        # The manifest comes last: from then on the snapshot is as it is to stay.
        for manifest in (stage.directory / "backups").glob("*.manifest.json"):
            if manifest not in damaged:
                damaged.add(manifest)
                flip(manifest.with_name(manifest.name.replace(".manifest.json", ".snapshot")))
        time.sleep(0.01)
    stage.beside(damage)
    # The other one may have been proven before its byte changed: then it is found by a later proof.
    await_condition(stage, "BackupVerified", "False", 600, lasts=5)


# What they need


def await_condition(stage, kind, status, limit=120, lasts=0):
    """Waits until a condition has a status, or one of several, and still has it after some seconds."""
    def holds():
        found = stage.condition(kind)
        return found and found["status"] in ((status,) if isinstance(status, str) else status)
    stage.wait(f"{kind} is {status}", lambda: holds() and (time.sleep(lasts) or holds()), limit)


def backup(stage, schedule, directory=None):
    """`spec.backup` with snapshots by a schedule."""
    return {"store": {"directory": {"path": str(directory or stage.directory / "backups")}}, "schedule": schedule}


def place(stage, member):
    """Where a member listens, as its runtime has written it down."""
    return json.loads((stage.data(member) / "place.json").read_text())


def runs(pid):
    """Whether a process runs. One that ended and that nobody waits for has no command line."""
    try:
        return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() != b""
    except OSError:
        return False


def other_cluster(stage):
    """Makes a cluster of one member, ends it, and returns its data directory."""
    directory = stage.directory / "other"
    program = [stage.tools / "etcd"] if stage.engine == "etcd" else [stage.quorate_path, "member"]
    client, peer = "http://127.0.0.1:7401", "http://127.0.0.1:7402"
    process = stage.run_beside(
        "other", *program, "--name", "other", "--data-dir", directory, "--listen-client-urls", client,
        "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
        "--initial-cluster", f"other={peer}")
    member = {"endpoint": client}

    def takes_keys():
        try:
            return stage.put("whose", "another cluster's", member)
        except Failure:
            return None
    stage.wait("the other cluster takes keys", takes_keys, 60)
    process.terminate()
    process.wait()
    return directory


def certificate(stage, name, days):
    """Makes an authority and a certificate for this machine in a directory, and returns the fields of a spec that name them."""
    directory = stage.directory / name
    directory.mkdir()
    names = {"certFile": "server.crt", "keyFile": "server.key", "caFile": "ca.crt"}
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    stage.run(
        "openssl", "req", "-x509", *key, "-keyout", directory / "ca.key", "-out", directory / "ca.crt", "-days", "365",
        "-subj", "/CN=authority")
    stage.run(
        "openssl", "req", *key, "-keyout", directory / "server.key", "-out", directory / "server.csr", "-subj", "/CN=orders")
    (directory / "names").write_text("subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n")
    stage.run(
        "openssl", "x509", "-req", "-in", directory / "server.csr", "-CA", directory / "ca.crt", "-CAkey",
        directory / "ca.key", "-CAcreateserial", "-days", days, "-extfile", directory / "names", "-out",
        directory / "server.crt")
    return {field: str(directory / name) for field, name in names.items()}


def flip(path):
    """Changes a byte in the middle of a file."""
    with open(path, "r+b") as file:
        file.seek(path.stat().st_size // 2)
        byte = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte[0] ^ 0xff]))
