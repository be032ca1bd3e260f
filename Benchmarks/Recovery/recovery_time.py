"""Compares cold and warm recoveries with their baselines, on one cluster. A row's title has its goal."""

import base64
import random
from collections.abc import Collection

import baselines
from environment import CLUSTER, STORE_URI, BenchmarkError, Environment, wait_for
from meter import MB, Cost
from scenarios import approve, wait_until_idle

PARTS = ["cold", "prefix", "approval", "following", "replica"]
# Writes a second.
RATE = 2000
# No numbered key has this prefix.
DELETED_KEY = "/benchmark/deleted"


class RecoveryTime:
    """At a scale of 1, the snapshot has 100 MB, and 50,000 entries follow it."""

    def __init__(self, environment: Environment, scale: float) -> None:
        self.environment = environment
        self.keys = max(1, int(12_000 * scale))
        self.entries = 10 * max(1, int(5000 * scale))
        # How many writes back the recent point is.
        self.distance = min(10_000, self.entries // 5)
        self.deleted = base64.b64encode(DELETED_KEY.encode()).decode()
        self.rate = RATE
        self.rows: dict[str, float] = {}

    def measure(self, parts: Collection[str]) -> None:
        environment = self.environment
        # Only the cost of following depends on the rate.
        self.rate = RATE if "following" in parts or "replica" in parts else 10 * RATE
        environment.start()
        environment.apply(suspend=True)
        environment.write(range(self.keys))
        environment.call("kv/put", key=self.deleted, value=self.deleted)
        snapshot_index = self.take_snapshot(has_replica=False)
        with environment.measure_controller("archiving, without a replica") as archiving:
            self.write(self.entries)
        if "cold" in parts or "prefix" in parts:
            arguments = ("restore-files", "--data-dir", "scratch/restored", "--from", STORE_URI)
            restore = environment.measure_command("cold restore", *arguments)
            self.rows["cold restore, CPU s"] = restore.cpu_seconds
        if "cold" in parts:
            floor = baselines.floor_cpu_seconds(environment, baselines.restored_files(environment, snapshot_index))
            self.rows["floor, CPU s"] = floor
            self.rows["cold restore / floor, CPU (at most 1.5)"] = restore.cpu_seconds / floor
        if "prefix" in parts:
            self.measure_prefix(restore, has_key_lists=True)
            self.measure_prefix(restore, has_key_lists=False)
        if "approval" in parts or "replica" in parts:
            restart = self.rows["restart, s"] = baselines.restart_seconds(environment)
            cold_latest, cold_recent = self.measure_cold(restart)
        if "following" in parts or "replica" in parts:
            self.measure_following(archiving)
        if "replica" in parts:
            self.measure_warm("latest point", ["--to-end"], restart, cold_latest, allowance=3)
            self.take_snapshot(has_replica=True, restarts=False)
            self.write(2 * self.distance)
            self.wait_for_replica()
            self.measure_warm(f"{self.distance:,} writes back", self.recent_point(), restart, cold_recent, allowance=5)

    def take_snapshot(self, has_replica: bool, restarts: bool = True) -> int:
        """Takes a snapshot, suspends further ones, and returns its last entry."""
        environment = self.environment
        backup: dict[str, object] = {"archive": {}, "replica": {}} if has_replica else {"archive": {}}
        environment.apply(**backup, suspend=True)
        environment.run(environment.program, "snapshot", CLUSTER, "--wait")
        index = int(environment.call("maintenance/status")["raftIndex"])
        if has_replica:
            self.wait_for_replica()
        if restarts:
            self.restart_controller()
        return index

    def restart_controller(self) -> None:
        """Drops the downloads and the heap of earlier steps."""
        self.environment.stop()
        self.environment.start()
        wait_until_idle(self.environment)

    def write(self, count: int) -> None:
        generator = random.Random(4)
        for _ in range(10):
            self.environment.write(generator.choices(range(self.keys), k=-(-count // 10)), rate=self.rate)
            self.environment.call("kv/compaction", revision=self.environment.revision())
        self.wait_for_upload()

    def wait_for_upload(self) -> None:
        # A restored cluster numbers its entries from 1 again.
        self.environment.bucket.archived_index = 0
        self.environment.lag()

    def wait_for_replica(self) -> float:
        """Waits until it polls the end of the archive. Its revision in the status can be 30 s old."""
        environment = self.environment
        environment.bucket.awaited_piece = ""
        timeline = f"{int(environment.call('maintenance/status')['header']['cluster_id']):x}"

        def is_at_end() -> bool:
            replica = environment.cluster()["status"]["backup"]["replica"]
            if replica["phase"] == "Failed":
                raise BenchmarkError(f"the replica has failed: {replica}")
            newest = max((path.name[:33] for path in environment.store.glob(f"archive/*{timeline}-*/*.wal*")), default="")
            parts = environment.bucket.awaited_piece.split("/")
            return replica["phase"] == "Following" and timeline in parts[-3] and parts[-2] >= newest

        return wait_for("the replica", is_at_end, interval=0.25)

    def recent_point(self) -> list[str]:
        return ["--to-revision", str(self.environment.revision() - self.distance)]

    def measure_prefix(self, restore: Cost, has_key_lists: bool) -> None:
        environment = self.environment
        environment.call("kv/deleterange", key=self.deleted)
        # The compactions remove the deletion from the member's history.
        self.write(10)
        if not has_key_lists:
            environment.stop()
            for path in list(environment.root.rglob("*.keys")):
                path.unlink()
            environment.bucket.rescan()
        self.restart_controller()
        title = f"--prefix {'with partial' if has_key_lists else 'without'} key lists"
        arguments = ("restore", CLUSTER, "--prefix", DELETED_KEY, "--before-delete", DELETED_KEY)
        preview = environment.measure_request(f"{title}, preview", *arguments, expected=3)
        # The command that the preview prints. Without its plan, the search is repeated: the key may have been deleted again.
        plan = (environment.root / "command.log").read_text().rpartition("--plan ")[2].split()[0]
        approval = environment.measure_request(f"{title}, approval", *arguments, "--approve", "--plan", plan)
        if not environment.call("kv/range", key=self.deleted).get("kvs"):
            raise BenchmarkError(f"{DELETED_KEY} was not restored")
        self.rows[f"{title} / cold restore, CPU (at most 2)"] = (
            preview.cpu_seconds + approval.cpu_seconds
        ) / restore.cpu_seconds
        self.rows[f"{title} / cold restore, time"] = (preview.seconds + approval.seconds) / restore.seconds

    def measure_cold(self, restart: float) -> tuple[float, float]:
        """Returns the seconds to the first write, for the latest and the recent point. One approval counts for both."""
        environment = self.environment
        self.restart_controller()
        recent = environment.measure_request(
            "preview of the recent point", "restore", CLUSTER, *self.recent_point(), expected=3
        )
        environment.run(environment.program, "restore", CLUSTER, "--cancel")
        self.restart_controller()
        latest = environment.measure_request("preview of the latest point", "restore", CLUSTER, "--to-end", expected=3)
        approval = self.restore(["--to-end"])
        self.rows["approval to first write - restart, s (at most 1)"] = approval - restart
        return latest.seconds + approval, recent.seconds + approval

    def measure_following(self, archiving: Cost) -> None:
        self.take_snapshot(has_replica=True)
        with self.environment.measure_controller("archiving, with a replica") as cost:
            self.write(self.entries)
            lag = self.wait_for_replica()
        added = cost.cpu_seconds - archiving.cpu_seconds
        self.rows["following, CPU s for 1,000 writes (at most 0.1)"] = 1000 * added / self.entries
        self.rows[f"following, writes archived a second, of {RATE:,} offered"] = self.entries / (cost.seconds - lag)
        self.rows["following, from the last upload until it is replayed, s"] = lag
        self.rows["following, added heap, MB (at most 256)"] = (cost.heap - archiving.heap) / MB

    def measure_warm(self, title: str, target: list[str], restart: float, cold: float, allowance: int) -> None:
        environment = self.environment
        preview = environment.measure_request(f"warm preview, {title}", "restore", CLUSTER, *target, expected=3)
        self.rows[f"replica, {title}, preview, s"] = preview.seconds
        environment.run(environment.program, "restore", CLUSTER, "--cancel")
        # A cluster in use always has writes that the replica lacks.
        environment.write([0] * 100)
        seconds = self.restore(target)
        if "/.replica" not in (environment.root / "command.log").read_text():
            raise BenchmarkError(f"the restore did not use the replica: {title}")
        self.rows[f"replica, {title}, command to first write - restart, s (at most {allowance})"] = seconds - restart
        self.rows[f"replica, {title}, cold / warm, time (large: at least 10)"] = cold / seconds

    def restore(self, target: list[str]) -> float:
        """Returns the seconds from the command to the first write."""
        _, seconds = approve(self.environment, *target)
        count = int(self.environment.call("kv/range", key="AA==", range_end="AA==", count_only=True)["count"])
        if count != self.keys + 1:
            raise BenchmarkError(f"the restored cluster has {count} keys instead of {self.keys + 1}")
        return seconds
