import Backups
import Platform
import Testing

/// Clusters that keep their snapshots in one directory.
@Suite struct OwnershipTests {
    private let disk = SimulatedDisk(seed: 1)
    private var store: DirectorySnapshotStore { .of(self.disk) }

    private static func owner(_ name: String, _ uid: String, id: String? = nil) -> SnapshotOwner {
        SnapshotOwner(uid: uid, key: "default/\(name)", clusterID: id)
    }

    private func take(_ name: String, at seconds: Int64, _ cluster: String, uid: String = "", id: String) async throws {
        let writer = try await self.store.begin(name)
        try await writer.write(Feed(revision: UInt8(seconds)).bytes)
        var labels = Feed.labels(seconds, cluster: cluster)
        (labels.uid, labels.clusterID) = (uid, id)
        _ = try await writer.commit(labels)
    }

    private func names(_ owner: SnapshotOwner) async throws -> [String] {
        try await self.store.tend(owner).snapshots.map(\.name)
    }

    @Test func retentionOfOneRemovesNothingOfTheOther() async throws {
        let (orders, bills) = (Self.owner("orders", "u1", id: "a"), Self.owner("bills", "u2", id: "b"))
        for second in 1...3 as ClosedRange<Int64> {
            try await self.take("orders-\(second)", at: second, "orders", uid: "u1", id: "a")
            try await self.take("bills-\(second)", at: 10 + second, "bills", uid: "u2", id: "b")
        }
        let verdicts = Retention(keepLast: 1).verdicts(on: try await self.store.list(of: orders).snapshots)
        for verdict in verdicts where !verdict.isKept { try await self.store.remove(verdict.snapshot) }
        #expect(try await self.names(orders) == ["orders-3"])
        #expect(try await self.names(bills) == ["bills-1", "bills-2", "bills-3"])
        let listing = try await self.store.list(of: orders)
        #expect(listing.others.map(\.name) == ["bills-1", "bills-2", "bills-3"] && listing.damaged.isEmpty)
    }

    /// Snapshots from before there were marks: those of the cluster's id are found, and stay its own when that changes.
    @Test func anUpgradedControllerFindsItsSnapshots() async throws {
        try await self.take("orders-0", at: 1, "orders", id: "old")
        try await self.take("orders-1", at: 2, "orders", id: "a")
        try await self.take("bills-1", at: 3, "bills", id: "b")
        try await self.take("orders-2", at: 4, "orders", id: "a")
        #expect(try await self.names(Self.owner("orders", "u1", id: "a")) == ["orders-1", "orders-2"])
        #expect(try await self.names(Self.owner("orders", "u1", id: "c")) == ["orders-1", "orders-2"])
        #expect(try await self.names(Self.owner("orders", "u9", id: "a")) == [])
        #expect(try await self.names(Self.owner("orders", "u9")) == [])
        let listing = try await self.store.list()
        #expect(listing.snapshots.count == 4 && listing.damaged.isEmpty)
        for snapshot in listing.snapshots { try await self.store.verify(snapshot) }

        // With a snapshot goes its mark: another of that name is nobody's but its maker's.
        try await self.store.remove(listing.snapshots[1])
        try await self.take("orders-1", at: 5, "orders", uid: "u2", id: "z")
        #expect(try await self.names(Self.owner("orders", "u2")) == ["orders-1"])
    }

    @Test func whoLooksMarksNothing() async throws {
        try await self.take("orders-1", at: 1, "orders", id: "a")
        let (owner, before) = (Self.owner("orders", "u1", id: "a"), self.disk.operationCount)
        #expect(try await self.store.list(of: owner).snapshots.map(\.labels.uid) == ["u1"])
        #expect(self.disk.operationCount == before)
        #expect(try await self.names(Self.owner("orders", "u2", id: "a")) == ["orders-1"])
    }

    @Test func whatADeletedClusterLeftIsTheNextOnesOfItsName() async throws {
        try await self.take("orders-1", at: 1, "orders", uid: "u1", id: "a")
        try await self.store.release(Self.owner("orders", "u1", id: "a"))
        #expect(try await self.names(Self.owner("bills", "u2", id: "a")) == [])
        #expect(try await self.names(Self.owner("orders", "u3")) == ["orders-1"])
        #expect(try await self.names(Self.owner("orders", "u1", id: "a")) == [])
        #expect(try await self.store.list().snapshots.map(\.labels.originUID) == ["u1"])
    }
}
