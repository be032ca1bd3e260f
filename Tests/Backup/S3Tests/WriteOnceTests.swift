import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

@Suite("Buckets that refuse to replace or delete objects")
struct WriteOnceTests {
    private let store = StrictStore()

    private var requestCount: Int { self.store.state.withLock { $0.count } }

    @Test("A write-once bucket is refused, and keeps one scratch object", arguments: StrictStore.Conditions.allCases)
    func refused(conditions: StrictStore.Conditions) throws {
        self.store.change { ($0.conditions, $0.allowsOverwrites, $0.allowsDeletions) = (conditions, false, false) }
        // Each client stands for a restart of the controller.
        for _ in 0..<3 {
            let files = try self.store.files()
            for _ in 0..<3 {
                let error = trouble { () throws(BackupError) in try files.put("a", [1], if: .absent) }
                #expect(error?.code == .refused && error?.message.contains("write-once") == true, "\(error?.message ?? "")")
                let count = self.requestCount
                #expect(trouble { () throws(BackupError) in _ = try files.upload("b") } == error)
                #expect(self.requestCount == count)
                self.store.clock.advance(by: .seconds(300))
            }
        }
        #expect(self.store.contents.count == 1)
    }

    @Test("A retention policy is noticed when it is added, and when it is removed")
    func policyChanges() throws {
        let files = try self.store.files()
        try files.put("a", [1], if: .absent)
        self.store.change { ($0.allowsOverwrites, $0.allowsDeletions) = (false, false) }
        #expect(trouble { () throws(BackupError) in try files.put("a", [2], if: .always) }?.code == .denied)
        #expect(trouble { () throws(BackupError) in _ = try files.upload("b") }?.code == .refused)
        self.store.change { ($0.allowsOverwrites, $0.allowsDeletions) = (true, true) }
        self.store.clock.advance(by: .seconds(15))
        try files.put("b", [1], if: .absent)
    }

    @Test("A key that may not delete can write, and leaves few scratch objects")
    func withoutDeletions() throws {
        self.store.change { $0.allowsDeletions = false }
        for number in 0..<10 {
            let files = try self.store.files()
            let file = try files.put("\(number)", [1], if: .absent)
            try files.put("\(number)", [2], if: .unchanged(file.tag))
            #expect(files.limitation == nil)
        }
        #expect(self.store.contents.count == 10 + 4)
    }
}
