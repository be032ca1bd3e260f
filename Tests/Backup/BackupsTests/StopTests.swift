import Backups
import FakeBackupStore
import Platform
import Synchronization
import Testing

/// A store without locks and renames whose controller ends, or hears no answer, at any one call.
@Suite struct StopTests {
    enum Trouble: String, CaseIterable, Sendable {
        /// No call after it is made.
        case end
        /// This one fails, and those after it do not.
        case refusal
        /// This one is carried out, but seems to have failed.
        case lostAnswer
    }

    private struct Told: Sendable {
        var finished: Set<String> = []
        var removing: Set<String> = []
        var isDone = false
    }

    private static func workload(_ store: FileSnapshotStore) async -> Told {
        var told = Told()
        do {
            var manifests: [SnapshotManifest] = []
            for (index, name) in ["a", "b", "c"].enumerated() {
                manifests.append(try await store.receive(name, Feed(revision: UInt8(index)), at: Int64(index)))
                told.finished.insert(name)
            }
            try await store.mark(manifests[0], as: "u1")
            told.removing = ["a", "b"]
            try await store.remove(Array(manifests[..<2]))
            try await store.receive("d", Feed(revision: 4), at: 4)
            told.finished.insert("d")
            told.isDone = true
        } catch {
            // It ended here.
        }
        return told
    }

    private static func faults(_ files: MemoryFiles, _ told: Told) async throws -> [String] {
        let store = FileSnapshotStore.of(files)
        let listing = try await store.list()
        var faults = listing.damaged.map { "\($0.key): \($0.value)" }.sorted()
        for manifest in listing.snapshots { try await store.verify(manifest) }
        let lost = told.finished.subtracting(told.removing).subtracting(listing.snapshots.map(\.name))
        if !lost.isEmpty { faults.append("finished, but not listed: \(lost.sorted())") }

        // After a day all that is left goes.
        files.advance(by: .seconds(90_000))
        for index in 0..<2 as Range<UInt8> { try await store.receive("next\(index)", Feed(revision: index), at: 100) }
        let after = try await store.list()
        faults += after.damaged.map { "later, \($0.key): \($0.value)" }.sorted()
        let names = after.snapshots.map(\.name)
        let whole = Set(names.flatMap { ["\($0).manifest.json", "\($0).snapshot", ".\($0).owner"] } + ["chain.json"])
        let left = try files.list("").map(\.name).filter { !whole.contains($0) }
        if !left.isEmpty { faults.append("left behind: \(left)") }
        if files.uploadCount > 0 { faults.append("\(files.uploadCount) uploads never end") }
        return faults
    }

    @Test(arguments: Trouble.allCases) func theStoreStaysWhole(trouble: Trouble) async throws {
        var call = 0
        var isDone = false
        while !isDone {
            call += 1
            let (files, count, limit) = (MemoryFiles(), Counter(), call)
            files.fail { _, _ in
                let number = count.next()
                switch trouble {
                case .end: return number >= limit ? .refusal(.unavailable) : nil
                case .refusal: return number == limit ? .refusal(.unavailable) : nil
                case .lostAnswer: return number == limit ? .lostAnswer : nil
                }
            }
            let told = await Self.workload(.of(files))
            files.fail(nil)
            #expect(try await Self.faults(files, told) == [], "\(trouble) at call \(call)")
            // No call was left that could have gone wrong.
            isDone = told.isDone && count.value < limit
        }
        #expect(call > 50)
    }
}

private final class Counter: Sendable {
    private let count = Mutex(0)

    var value: Int { self.count.withLock { $0 } }

    func next() -> Int {
        self.count.withLock { count in
            count += 1
            return count
        }
    }
}
