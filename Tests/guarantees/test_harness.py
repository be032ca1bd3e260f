"""Tests of the test: its model, its generator and its shrinking. They start no process."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

from . import surface
from .campaign import saved_plans
from .generator import generate
from .ledger import HEAD, Ledger, Row, Transition, Write
from .network import PORTS, Cut, firewall
from .operations import OPERATIONS
from .oracles.both_sides import confirms_fence, has_served, side_by_side
from .oracles.nothing_disappears import Policy, Snapshot
from .plan import MISTAKES, Json, Layout, Plan, Step
from .run import HEAL
from .shrinking import shrink
from .support import DAY
from .witnesses import Acknowledgement


class SurfaceTests(unittest.TestCase):
    def test_every_command_field_and_request_has_an_operation_or_a_reason(self) -> None:
        unexercised = surface.everything() - surface.exercised()
        missing = [name for name in unexercised if not any(surface.stands_for(pattern, name) for pattern in surface.REASONS)]
        self.assertEqual(sorted(missing), [], "add an operation in operations/, or a reason in surface.py")

    def test_no_reason_is_outdated(self) -> None:
        unexercised = surface.everything() - surface.exercised()
        outdated = [
            pattern for pattern in surface.REASONS if not any(surface.stands_for(pattern, name) for name in unexercised)
        ]
        self.assertEqual(outdated, [])

    def test_the_surface_is_read(self) -> None:
        examples = {"objects undo", "restore --fenced", "requests.quorate.dev/restart", "EtcdCluster.backup.copies.[].maxLag"}
        self.assertLessEqual(examples, surface.everything())


class LedgerTests(unittest.TestCase):
    def setUp(self) -> None:
        self.ledger = Ledger("orders")
        self.first = self.write(self.ledger.empty, "/a", revision=2, time=100)
        self.second = self.write(self.first, "/b", revision=3, time=120)
        self.third = self.write(self.second, "/c", revision=4, time=140)

    def write(self, parent: Write, key: str, revision: int, time: float, cluster_id: int = 1) -> Write:
        write = self.ledger.begin(parent, {key: Row(b"value")}, "a", time)
        write.acknowledged_at, write.revision, write.cluster_id = time + 0.1, revision, cluster_id
        return write

    def rows(self, write: Write) -> dict[str, Row]:
        return {**write.rows, HEAD: Row(self.ledger.head_value(write), 0, write.revision)}

    def test_data_is_identified_only_if_it_is_exact(self) -> None:
        rows = self.rows(self.second)
        self.assertIs(self.ledger.identify(rows), self.second)
        self.assertIs(self.ledger.identify({}), self.ledger.empty)
        changes = [{"/a": Row(b"other")}, {"/a": Row(b"value", 7)}, {"/c": Row(b"value")}, {HEAD: Row(b"carts 2", 0, 3)}]
        for change in [*changes, {HEAD: rows[HEAD]._replace(mod_revision=9)}]:
            self.assertIsInstance(self.ledger.identify(rows | change), str, change)
        self.assertIsInstance(self.ledger.identify({HEAD: rows[HEAD]}), str)

    def test_a_restore_makes_a_branch(self) -> None:
        branch = self.write(self.first, "/d", revision=10**9, time=160, cluster_id=2)
        self.assertTrue(branch.contains(self.first))
        self.assertFalse(branch.contains(self.second))
        self.assertTrue(self.ledger.ends_at_revision(self.first, 10**9 - 1))

    def test_a_revision_has_one_write(self) -> None:
        self.assertEqual([write for write in self.ledger.writes[1:] if self.ledger.ends_at_revision(write, 3)], [self.second])

    def test_a_time_excludes_later_writes_and_may_lack_ten_seconds(self) -> None:
        def accepted(time: float) -> list[Write]:
            return [write for write in self.ledger.writes if self.ledger.ends_at_time(write, "a", time)]

        self.assertEqual(accepted(125), [self.first, self.second])
        self.assertEqual(accepted(135), [self.second])

    def test_a_permit_explains_one_transition_of_its_cluster(self) -> None:
        self.ledger.permit("a", "restore", "the first write", lambda change: change.found is self.first)
        changes = [Transition(name, 150, self.third, found, 2) for name, found in [("b", self.first), ("a", self.second)]]
        changes += [Transition("a", 150, self.third, self.first, 2) for _ in range(2)]
        for change in changes:
            self.ledger.explain(change)
        self.assertEqual([change.permit is not None for change in changes], [False, False, True, False])

    def test_a_restore_and_its_undo_may_both_be_approved_before_either_runs(self) -> None:
        restore = self.ledger.permit("a", "restore", "the first write", lambda change: change.found is self.first)
        undo = self.ledger.permit("a", "restore", "anything", lambda change: True)
        self.ledger.transitions += [
            Transition("a", 150, self.third, found, 2) for found in (self.first, self.third, self.first)
        ]
        for change in self.ledger.transitions:
            self.ledger.explain(change)
        self.assertEqual([change.permit for change in self.ledger.transitions], [restore, undo, None])


class PolicyTests(unittest.TestCase):
    def test_each_rule_keeps_what_the_manual_says(self) -> None:
        snapshots = [Snapshot(str(number), "", number * DAY / 2, False) for number in range(6)]

        def kept(**retention: object) -> list[str]:
            return [snapshot.name for snapshot in snapshots if Policy(retention, True, 0).keeps(snapshot, snapshots)]

        self.assertEqual(kept(keepLast=2), ["4", "5"])
        self.assertEqual(kept(keepLast=1, daily=3), ["1", "3", "5"])
        self.assertEqual(kept(keepLast=1, window="25h"), ["3", "4", "5"])

    def test_the_default_schedule_pushes_nothing_out_of_the_stated_rules(self) -> None:
        snapshots = [Snapshot(str(number), "", number * DAY, False, is_of_default_schedule=number > 2) for number in range(6)]
        policy = Policy({"keepLast": 2}, True, 0, ignores_defaults=True)
        self.assertEqual([snapshot.name for snapshot in snapshots if policy.keeps(snapshot, snapshots)], ["1", "2"])


class PartitionTests(unittest.TestCase):
    @staticmethod
    def acknowledged(cluster_id: int, *times: float) -> list[Acknowledgement]:
        return [Acknowledgement("a1", "", cluster_id, time, time + 0.5) for time in times]

    def test_two_clusters_serve_side_by_side_if_the_old_one_takes_a_later_write(self) -> None:
        old, new = self.acknowledged(1, 10, 11), self.acknowledged(2, 20, 21)
        self.assertIsNone(side_by_side(old + new, fenced_at=0))
        # A response may be on its way while the new cluster starts.
        self.assertIsNone(side_by_side(old + new + self.acknowledged(1, 20.4), fenced_at=0))
        late = self.acknowledged(1, 22)
        self.assertEqual(side_by_side(old + new + late, fenced_at=0), (late[0], new[0]))

    def test_a_fence_covers_only_the_clusters_before_it(self) -> None:
        both = self.acknowledged(1, 10) + self.acknowledged(2, 20) + self.acknowledged(1, 22)
        self.assertIsNone(side_by_side(both, fenced_at=15))
        self.assertIsNotNone(side_by_side(both + self.acknowledged(3, 30) + self.acknowledged(2, 32), fenced_at=15))

    def test_only_a_person_who_knew_that_quorum_was_missing_confirms_a_fence(self) -> None:
        def confirms(status: Json, name: str = "orders-1", **spec: Json) -> bool:
            return confirms_fence({"metadata": {"name": name}, "spec": {"approved": True, **spec}, "status": status})

        self.assertTrue(confirms({"basis": {"quorate": False}}, target={"revision": 7}))
        self.assertFalse(confirms({"basis": {"quorate": False}}, "orders-auto-1799412211"))
        self.assertFalse(confirms({"basis": {"quorate": False}}, approved=False))
        for status in ({}, {"hadQuorum": False}, {"basis": {"quorate": True}}):
            self.assertFalse(confirms(status), status)

    def test_a_cluster_has_served_only_without_a_pause(self) -> None:
        self.assertTrue(has_served(self.acknowledged(1, *range(80, 100)), 90, 100))
        for times in (range(80, 95), range(95, 100), [*range(80, 93), 98, 99], range(101, 120)):
            self.assertFalse(has_served(self.acknowledged(1, *times), 90, 100), times)

    def test_a_cut_has_one_direction_and_its_ports(self) -> None:
        cut = Cut(frozenset({"10.0.0.11"}), frozenset({"10.0.0.12"}), "client", "drop")
        self.assertIn("ip saddr 10.0.0.11 ip daddr 10.0.0.12 tcp dport 2379 drop", firewall("10.0.0.12", [cut]))
        self.assertNotIn("ip saddr 10.0.0.12 ip daddr 10.0.0.11 tcp dport", firewall("10.0.0.11", [cut]))
        self.assertEqual(firewall("10.0.0.13", [cut]), firewall("10.0.0.13", []))

    def test_only_layouts_with_partitions_have_cuts_and_every_kind_is_drawn(self) -> None:
        plans = [generate(seed) for seed in range(400)]
        cuts = {
            plan.seed: [step.cut or step.arguments for step in plan.steps if step.cut or step.operation == "partition"]
            for plan in plans
        }
        self.assertEqual([plan.seed for plan in plans if plan.layout.partitions], list(range(0, 400, 4)))
        self.assertFalse([plan.seed for plan in plans if cuts[plan.seed] and not plan.layout.partitions])
        drawn = [cut for own in cuts.values() for cut in own]
        self.assertEqual({cut["ports"] for cut in drawn}, set(PORTS))
        self.assertEqual({cut["how"] for cut in drawn}, {"drop", "refuse", "mute"})
        self.assertLessEqual({0, 1, "request"}, {cut.get("begins") for cut in drawn})
        self.assertLessEqual(
            {"controller", "leader", "agents", "store", "clients"},
            {role for cut in drawn for role in cut["one"] + cut["other"]},
        )


class PlanTests(unittest.TestCase):
    def test_a_seed_has_one_plan_which_survives_saving(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            for seed in range(50):
                generate(seed).save(Path(directory, "plan.json"))
                self.assertEqual(Plan.load(Path(directory, "plan.json")), generate(seed))

    def test_every_operation_and_mistake_is_drawn(self) -> None:
        steps = [step for seed in range(1000) for step in generate(seed).steps]
        self.assertEqual({step.operation for step in steps}, {*OPERATIONS, HEAL})
        self.assertEqual({step.mistake for step in steps}, {*MISTAKES, None})

    def test_most_clusters_have_the_shortest_spec(self) -> None:
        self.assertGreater(sum(generate(seed).layout.shortest for seed in range(300)), 150)

    def test_saved_plans_can_run_and_name_their_fault(self) -> None:
        kinds = ("open", "fixed", "slow", "partitions", "planted", "upgrade")
        for name, plan in (item for kind in kinds for item in saved_plans(kind).items()):
            self.assertTrue(plan.fault and plan.violation, name)
            self.assertLessEqual({step.operation for step in plan.steps}, {*OPERATIONS, HEAL}, name)

    def test_shrinking_keeps_only_what_the_failure_needs(self) -> None:
        def fails(plan: Plan) -> bool:
            names = [step.operation for step in plan.steps]
            has_mistake = any(step.operation == "restore" and step.mistake for step in plan.steps)
            return plan.layout.copy and "snapshot" in names and has_mistake

        steps = [Step("snapshot", seed=1), Step("scale", mistake="twice"), Step("snapshot", seed=2, mistake="hasty")]
        plan = Plan(Layout(copy=True, replicas=3), (*steps, Step("restore", mistake="stale", cut={"begins": 1}), Step("jump")))
        shrunk = shrink(plan, lambda plans: [fails(candidate) for candidate in plans])
        self.assertEqual(shrunk.layout, Layout(copy=True))
        self.assertFalse(any(step.cut for step in shrunk.steps))
        self.assertEqual([(step.operation, step.mistake) for step in shrunk.steps], [("snapshot", None), ("restore", "stale")])
