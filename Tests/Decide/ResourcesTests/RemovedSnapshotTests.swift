import Resources
import Testing

@Suite struct RemovedSnapshotTests {
    @Test(
        "Only a request that the user has named outlives its snapshot",
        arguments: [
            ("before-upgrade", true), ("upgrade-20270103t120000z", true), ("orders-20270103t120000z", false),
            ("orders-20270103t120000z-2", false),
        ])
    func afterRemoval(name: String, isKept: Bool) {
        var snapshot = EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
        snapshot.status.phase = .succeeded
        #expect(snapshot.afterRemoval?.status.phase == (isKept ? .succeeded : nil))
        #expect(snapshot.afterRemoval?.readiness.state == (isKept ? .stalled : nil))
        snapshot.metadata.labels[EtcdSnapshot.scheduleLabel] = "true"
        #expect(snapshot.afterRemoval == nil)
    }
}
