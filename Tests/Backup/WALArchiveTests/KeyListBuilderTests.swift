import Backups
import EtcdWire
import Platform
import Testing

@testable import WALArchive

@Suite("Building a key list")
struct KeyListBuilderTests {
    @Test("Keys are sorted, and each has its changes oldest first")
    func order() {
        let keys: [[UInt8]] = [[2], [1, 0], [], [1], [UInt8](repeating: 0x80, count: 200)]
        var builder = KeyList.Builder(after: 1 << 40)
        var expected: [[UInt8]: [String]] = [:]
        for number in 1...100 {
            let (revision, entry, key) = (1 << 40 + Int64(number), UInt64.max - 200 + UInt64(number), keys[number * 7 % 5])
            let value = [UInt8](repeating: 1, count: number * 3)
            let stored = KeyValue(key: key, createRevision: 2, modRevision: revision, version: Int64(number) + 1, value: value)
            builder.add([WatchEvent(type: .put, kv: stored)], revision: revision, entry: entry)
            expected[key, default: []].append("\(revision) \(entry) 2 \(stored.version) \(value.count)")
        }
        var found: [(key: [UInt8], change: String)] = []
        let isValid = builder.list(of: 7, through: .max, marks: []).forEachChange(where: { _ in true }) { key, change in
            found.append((key, "\(change.revision) \(change.entry) \(change.createRevision) \(change.version) \(change.size)"))
        }
        let sorted = keys.sorted { $0.lexicographicallyPrecedes($1) }
        #expect(isValid && found.map(\.key) == sorted.flatMap { Array(repeating: $0, count: 20) })
        #expect(found.map(\.change) == sorted.flatMap { expected[$0] ?? [] })
    }

    @Test("A deleted key takes little more memory than its name")
    func size() {
        var builder = KeyList.Builder(after: 999_999)
        let keys = (10_000..<20_000).map { Array("/registry/pods/\($0)".utf8) }
        let events = keys.map { WatchEvent(type: .delete, kv: KeyValue(key: $0, modRevision: 1_000_000)) }
        builder.add(events, revision: 1_000_000, entry: 1_000_000)
        #expect(builder.records.count <= keys.count * (keys[0].count + 12))
    }
}
