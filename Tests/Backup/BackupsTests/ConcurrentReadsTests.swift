import Backups
import Synchronization
import Testing

@Suite("Reading many files at a time")
struct ConcurrentReadsTests {
    @Test("Results are in the order of the items", arguments: ["/backups", "s3://bucket"])
    func order(path: String) throws {
        let items = Array(0..<100)
        let values = try ConcurrentReads.map(items, in: path) { item throws(BackupError) in item % 7 == 0 ? nil : item }
        #expect(values == items.map { $0 % 7 == 0 ? nil : $0 })
    }

    @Test("A store that does not respond is not asked for every file")
    func failure() {
        let calls = Mutex(0)
        let error = #expect(throws: BackupError.self) {
            try ConcurrentReads.map(Array(0..<100), in: "s3://bucket") { _ throws(BackupError) -> Int in
                calls.withLock { $0 += 1 }
                throw BackupError(.unavailable, "no response")
            }
        }
        #expect(error?.code == .unavailable && calls.withLock { $0 } <= 16)
    }
}
