import Backups
import FakeBackupStore
import Platform
import Synchronization
import Testing

/// How one of two controllers reaches the store that they share. A call may fail, lose its answer or be the last one; and
/// before any call the other controller may do something as a whole.
private final class Side: BackupFiles {
    private struct State: Sendable {
        var random: SeededRandom
        var isFaulty: Bool
        var isDead = false
        var interruption: (@Sendable () async -> Void)?
    }

    private enum Outcome { case done, refused, lost }

    let uri: String
    private let files: MemoryFiles
    private let state: Mutex<State>

    init(_ uri: String, _ files: MemoryFiles, seed: UInt64, isFaulty: Bool) {
        (self.uri, self.files) = (uri, files)
        self.state = Mutex(State(random: SeededRandom(seed: seed), isFaulty: isFaulty))
    }

    var isDead: Bool { self.state.withLock { $0.isDead } }

    /// Has the other one act before some call of this one.
    func interrupt(_ interruption: (@Sendable () async -> Void)?) {
        self.state.withLock { $0.interruption = interruption }
    }

    fileprivate func call<Value>(_ work: () throws(BackupError) -> Value) throws(BackupError) -> Value {
        let interruption = self.state.withLock { state in
            guard state.interruption != nil, !state.isDead, state.random.chance(0.15) else {
                return nil as (@Sendable () async -> Void)?
            }
            defer { state.interruption = nil }
            return state.interruption
        }
        if let interruption {
            // This is a thread of the store, which may block.
            let done = Mailbox<Bool>()
            Task {
                await interruption()
                done.send(true)
            }
            _ = done.receive()
        }
        let outcome = self.state.withLock { state -> Outcome in
            if state.isDead { return .refused }
            guard state.isFaulty, state.random.chance(0.04) else { return .done }
            state.isDead = state.random.chance(0.4)
            return state.random.chance(0.5) ? .refused : .lost
        }
        if outcome == .refused { throw BackupError(.unavailable, "\(self.uri): was not reached") }
        let value = try work()
        if outcome == .lost { throw BackupError(.unavailable, "\(self.uri): did not answer") }
        return value
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.call { () throws(BackupError) in try self.files.list(prefix) }
    }
    func stat(_ name: String) throws(BackupError) -> BackupFile? {
        try self.call { () throws(BackupError) in try self.files.stat(name) }
    }
    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.call { () throws(BackupError) in try self.files.read(name, at: offset, count: count) }
    }
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.call { () throws(BackupError) in try self.files.put(name, bytes, if: condition) }
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        Upload(self, try self.call { () throws(BackupError) in try self.files.upload(name) })
    }
    func remove(_ names: [String]) throws(BackupError) {
        for name in names { try self.call { () throws(BackupError) in try self.files.remove([name]) } }
    }
    func sweep() throws(BackupError) { try self.call { () throws(BackupError) in try self.files.sweep() } }
    func freeBytes() -> Int64? { nil }

    private final class Upload: BackupUpload {
        private let side: Side
        private let upload: any BackupUpload

        init(_ side: Side, _ upload: any BackupUpload) { (self.side, self.upload) = (side, upload) }

        func write(_ bytes: [UInt8]) throws(BackupError) {
            try self.side.call { () throws(BackupError) in try self.upload.write(bytes) }
        }
        func commit() throws(BackupError) -> BackupFile {
            try self.side.call { () throws(BackupError) in try self.upload.commit() }
        }
        func abandon() { if !self.side.isDead { self.upload.abandon() } }
    }
}

/// Two controllers on one store without locks and renames. One run at a time: each blocks the threads of one side while the
/// other one acts.
@Suite(.serialized) struct RivalsTests {
    /// What callers were told.
    private struct Told: Sendable {
        var finished: Set<String> = []
        var removing: Set<String> = []
        var removed: Set<String> = []
        var count = 0
    }

    private final class World: Sendable {
        let files = MemoryFiles()
        let told = Mutex(Told())

        /// Takes a snapshot, marks one, or removes all but one, of which each controller prefers another.
        func act(_ store: FileSnapshotStore, _ choice: Int, keepsNewest: Bool) async {
            do {
                if choice < 5 {
                    let number = self.told.withLock { told in
                        told.count += 1
                        return told.count
                    }
                    let feed = Feed(revision: UInt8(number % 200), sectors: 1)
                    try await store.receive("s\(number)", feed, at: Int64(number))
                    self.told.withLock { _ = $0.finished.insert("s\(number)") }
                    return
                }
                let snapshots = try await store.list().snapshots
                if choice < 7 {
                    if let first = snapshots.first { try await store.mark(first, as: "u\(choice)") }
                    return
                }
                let old = Array(keepsNewest ? snapshots.dropLast() : snapshots.dropFirst())
                let names = old.map(\.name)
                self.told.withLock { $0.removing.formUnion(names) }
                try await store.remove(old)
                self.told.withLock { $0.removed.formUnion(names) }
            } catch {
                // What it was told of has to be right all the same.
            }
        }

        /// What is wrong with the store, for somebody who sees it for the first time.
        func faults() async throws -> [String] {
            let listing = try await FileSnapshotStore.of(self.files).list()
            let (names, told) = (Set(listing.snapshots.map(\.name)), self.told.withLock { $0 })
            var faults = listing.damaged.map { "\($0.key): \($0.value)" }.sorted()
            let lost = told.finished.subtracting(told.removing).subtracting(names)
            if !lost.isEmpty { faults.append("finished, but not listed: \(lost.sorted())") }
            let back = told.removed.intersection(names)
            if !back.isEmpty { faults.append("removed, but listed: \(back.sorted())") }
            if names.isEmpty, !told.finished.isEmpty { faults.append("no snapshot is left") }
            return faults
        }
    }

    private static func run(seed: UInt64, isFaulty: Bool) async throws -> [String] {
        let world = World()
        var random = SeededRandom(seed: seed)
        func side(_ index: Int) -> Side {
            Side(["s3://left", "s3://right"][index], world.files, seed: random.next(), isFaulty: isFaulty)
        }
        var sides = [side(0), side(1)]
        var stores = sides.map { FileSnapshotStore.of($0) }
        for step in 1...30 {
            let first = Int.random(in: 0...1, using: &random)
            let choices = [Int.random(in: 0...9, using: &random), Int.random(in: 0...9, using: &random)]
            let other = stores[1 - first]
            sides[first].interrupt { await world.act(other, choices[1], keepsNewest: first == 1) }
            await world.act(stores[first], choices[0], keepsNewest: first == 0)
            sides[first].interrupt(nil)
            for index in 0...1 where sides[index].isDead {
                sides[index] = side(index)
                stores[index] = .of(sides[index])
            }
            let faults = try await world.faults()
            if !faults.isEmpty { return faults.map { "seed \(seed), step \(step): \($0)" } }
            if random.chance(0.05) { world.files.advance(by: .seconds(100_000)) }
        }

        // Whoever goes on later finds whole snapshots, and clears up.
        let store = FileSnapshotStore.of(world.files)
        world.files.advance(by: .seconds(100_000))
        for index in 0..<2 as Range<UInt8> { try await store.receive("last\(index)", Feed(revision: index), at: 1000) }
        let listing = try await store.list()
        for manifest in listing.snapshots { try await store.verify(manifest) }
        let whole = Set(listing.snapshots.flatMap { ["\($0.name).manifest.json", "\($0.name).snapshot"] } + ["chain.json"])
        let left = try world.files.list("").map(\.name).filter { !whole.contains($0) && !$0.hasSuffix(".owner") }
        var faults = try await world.faults()
        if !left.isEmpty { faults.append("left behind: \(left)") }
        if world.files.uploadCount > 0 { faults.append("\(world.files.uploadCount) uploads never end") }
        return faults.map { "seed \(seed), at the end: \($0)" }
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>) func eachDecidesByWhatTheOtherHasLeft(seed: UInt64) async throws {
        #expect(try await Self.run(seed: seed, isFaulty: false) == [])
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>) func lostCallsAndAnswersLeaveTheStoreWhole(seed: UInt64) async throws {
        #expect(try await Self.run(seed: seed, isFaulty: true) == [])
    }
}
