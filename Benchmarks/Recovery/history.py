"""Measures questions about Kubernetes objects after many writes, for a managed or an external cluster."""

import base64
import random
import time

import external
from aging import rfc3339
from environment import CLUSTER, Environment, wait_for
from meter import Cost
from writer import stored_object

KEYS, DELETED, VERSIONS, BATCH = 12_000, 500, 10, 10_000
# Most of a control plane's writes are smaller than a typical object.
SIZES = (500, 1500)


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def put(environment: Environment, namespace: bytes, name: bytes, body: bytes = b"") -> None:
    key = b"/registry/configmaps/%s/%s" % (namespace, name)
    environment.call("kv/put", key=encode(key), value=encode(stored_object(b"ConfigMap", namespace, name, body)))


def wait_for_archive(environment: Environment, revision: int, is_external: bool) -> None:
    """An external cluster's archive is read from its history, and is numbered by revision."""
    if is_external:
        wait_for("a revision to reach the bucket", lambda: environment.bucket.archived_index >= revision)


def measure(environment: Environment, writes: int, is_external: bool) -> dict[str, Cost]:
    """The objects that are deleted are older than the first snapshot. The ten versions are spread over the whole period."""
    if is_external:
        external.start_members(environment, count=1)
    else:
        environment.start()
        environment.apply()
    environment.write(range(KEYS))
    for number in range(DELETED):
        put(environment, b"shop", b"c%d" % number)
    if is_external:
        external.protect(environment)
    else:
        environment.apply(archive={})
        environment.lag()
    # The watch stream that the key lists come from starts within two seconds.
    time.sleep(3)
    environment.run(environment.program, "snapshot", CLUSTER, "--wait")
    time.sleep(2)
    since = ("--since", rfc3339(time.time()))
    generator, compacted = random.Random(4), 0
    for written in range(0, writes, BATCH):
        if written % (writes // VERSIONS) == 0:
            put(environment, b"web", b"settings")
        environment.write(generator.choices(range(KEYS), k=BATCH), sizes=SIZES)
        # As in Kubernetes, a compaction keeps the history since the one before it.
        if compacted:
            # Kubernetes leaves five minutes for that, and this writer only seconds. A gap would begin a new timeline.
            wait_for_archive(environment, compacted, is_external)
            environment.call("kv/compaction", revision=compacted)
        compacted = environment.revision()
    first = environment.revision() + 1
    prefix = b"/registry/configmaps/shop"
    environment.call("kv/deleterange", key=encode(prefix + b"/"), range_end=encode(prefix + b"0"))
    environment.write([0])
    wait_for_archive(environment, environment.revision(), is_external)
    time.sleep(5)
    environment.call("kv/compaction", revision=environment.revision())
    undo = ("objects", "undo", "--deleted", "--since-revision", str(first))
    return {
        "`changes`": environment.measure_request("objects changes", "objects", "changes", *since),
        "`history`": environment.measure_request("objects history", "objects", "history", "cm/settings", "-n", "web", *since),
        "`undo` preview": environment.measure_request("preview objects undo", *undo, expected=3),
    }
