internal import EtcdWire
internal import Glibc
internal import Logging
internal import Network
internal import Platform
internal import Resources
internal import StateStore
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A store with little room", .enabled(if: EtcdVersion.v35.isEnabled))
    struct SmallStoreTests {
        private static let changes =
            unsafe getenv("QUORATE_STORE_CHANGES").flatMap { unsafe Int64(String(cString: $0)) } ?? 1000

        @Test(
            "An etcd with a quota of 12 MB takes all changes of statuses", .timeLimit(.minutes(5 * max(1, Self.changes / 1000)))
        )
        func manyChanges() async throws {
            let store = try await EtcdProcess.start(try EtcdBinary.find(.v35), extra: ["--quota-backend-bytes=12582912"])
            let connector = GRPCConnector()
            let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            let kept = CompactingStore(
                connector.connect(to: [store.clientURL], timeout: .seconds(5)), prefix: ObjectKey.root, clock: SystemClock(),
                log: log
            ) { [connector.connect(to: [store.clientURL], timeout: .seconds(30))] }
            try await whilst([{ await kept.tend() }, { await kept.look() }]) {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 0..<20 {
                        group.addTask { try await Self.change(Self.changes / 20, "c\(number)", ObjectStore(kept)) }
                    }
                    try await group.waitForAll()
                }
                let stored = try await ObjectStore(kept).list(EtcdCluster.self).items
                #expect(stored.count == 20 && stored.allSatisfy { $0.status.revision == Self.changes / 20 })
                #expect(kept.problem == nil)
            }
            await connector.close()
        }

        /// Each change is of 16 KB: without compaction 1,000 of them would need 16 MB.
        private static func change(_ times: Int64, _ name: String, _ objects: ObjectStore) async throws {
            var cluster = EtcdCluster(metadata: ObjectMeta(name: name), spec: EtcdClusterSpec())
            cluster.metadata.annotations["filler"] = String(repeating: "x", count: 15_000)
            cluster = try await objects.create(cluster)
            for revision in 1...times {
                cluster.status.revision = revision
                cluster = try await objects.update(cluster)
            }
        }
    }
}
