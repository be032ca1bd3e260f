import Platform
import Testing

@testable import Backups

@Suite("Sealed records")
struct SealedTextTests {
    @Test("A record begins with its version and kind", arguments: [false, true])
    func order(isOneLine: Bool) {
        let whole: Mapping = ["apiVersion": "quorate.dev/v1alpha1", "kind": "Sample", "z": 1, "a": 2]
        let record = SealedText.record(kind: "Sample", ["z": 1, "a": 2], isOneLine: isOneLine)
        #expect(record == SealedText.write(whole, isOneLine: isOneLine))
    }

    @Test("A missing record is nil, and a truncated one or one of another kind is damaged")
    func reading() throws {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/backups")
        let files = DirectoryFiles(path: "/backups", disk: disk) { _ in nil }
        #expect(try files.readRecord("a.json", kind: "Sample", limit: 1000)?.object == nil)
        try files.putRecord("a.json", kind: "Sample", ["name": "orders"])
        #expect(try files.readRecord("a.json", kind: "Sample", limit: 1000)?.text("name") == "orders")
        for (kind, limit) in [("Other", 1000), ("Sample", 100)] {
            let error = #expect(throws: BackupError.self) { _ = try files.readRecord("a.json", kind: kind, limit: limit) }
            #expect(error?.code == .damaged)
        }
    }
}
