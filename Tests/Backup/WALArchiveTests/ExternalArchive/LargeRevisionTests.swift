import Backups
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import Recovery

@Suite("Large watch responses of real etcd", .enabled(if: EtcdVersion.enabled.contains(.v35)))
struct LargeRevisionTests {
    @Test("A backlog that is too large for one response is archived in fragments")
    func oversizedBacklog() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.takeSnapshot()
            let value = [UInt8](repeating: 7, count: 1 << 20)
            for key in UInt8(1)...66 { _ = try await etcd.client.put(PutRequest(key: [key], value: value)) }
            try await etcd.archive()
            let expected = try await etcd.hash()
            let report = try Restore.resolve(RestoreRequest(from: [etcd.store], to: etcd.scratch()), disk: RealDisk())
            #expect(report.revision == expected.revision && report.hashKV == expected.hash)
        }
    }
}
