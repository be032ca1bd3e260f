import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import Recovery

/// Which keys come back, found in files that a short history left.
@Suite("Keys that come back: the comparison")
struct UndeletionTests {
    /// A member's log on a simulated disk.
    private struct History {
        let disk = SimulatedDisk(seed: 1)
        private let log: WriteAheadLog
        private var index: UInt64 = 0
        private var databases = 0

        init() throws {
            try self.disk.makeDirectory("/m/member")
            let metadata = WALMetadata(nodeID: 7, clusterID: 0xabc)
            self.log = try WriteAheadLog.create(
                "/m/member/wal", metadata: metadata.encoded(), disk: self.disk, configuration: .small)
        }

        mutating func add(_ operation: InternalRaftRequest.Operation) throws {
            self.index += 1
            let entry = RaftEntry(term: 1, index: self.index, data: InternalRaftRequest(operation: operation).encoded())
            try self.log.append([entry], HardState(term: 1, vote: 7, commit: self.index))
        }

        mutating func put(_ key: String, _ value: String = "v", lease: Int64 = 0) throws {
            try self.add(.put(PutRequest(key: Array(key.utf8), value: Array(value.utf8), lease: lease)))
        }

        mutating func delete(_ key: String, to end: String = "") throws {
            try self.add(.deleteRange(DeleteRangeRequest(key: Array(key.utf8), rangeEnd: Array(end.utf8))))
        }

        /// What a member has of all this now.
        mutating func database() throws -> String {
            self.databases += 1
            let request = RestoreRequest(from: ["/m"], to: "/db\(self.databases)")
            return try Restore.materialize(request, disk: self.disk).file.path
        }
    }

    private static func question(_ target: RestoreTarget, _ prefix: String = "/o/") -> Undeletion.Question {
        Undeletion.Question(KeyRange(prefix: Array(prefix.utf8)), at: target)
    }

    private static func names(_ keys: [Undeletion.Key]) -> [String] { keys.map { String(decoding: $0.key, as: UTF8.self) } }

    @Test("Missing keys come back with their last value; what was written since stays")
    func sinceAMistake() throws {
        var history = try History()
        try history.add(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5)))
        try history.add(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 6)))
        for number in 1...6 { try history.put("/o/\(number)", "first") }  // Revisions 2 to 7.
        try history.put("/o/3", "second")
        try history.put("/o/alive", lease: 5)
        try history.put("/o/expired", lease: 6)
        try history.put("/other", "x")  // 11
        try history.delete("/o/1")  // 12, on purpose
        try history.delete("/o/2", to: "/o/5")  // 13: the mistake
        try history.delete("/o/alive", to: "/o/z")  // 14: the mistake goes on
        try history.put("/o/4", "again")
        try history.put("/o/5", "changed")
        try history.put("/o/new")
        try history.delete("/other")
        try history.delete("/o/6")  // 19, on purpose
        try history.add(.leaseRevoke(LeaseRevokeRequest(id: 6)))
        let now = try history.database()

        let key = RestoreTarget.beforeDelete("/o/3")
        var question = Self.question(key)
        let found = try #require(try Undeletion.fromHistory(question, of: now, disk: history.disk))
        #expect(found.revision == 12 && found.seenRevision == 19)
        #expect(Self.names(found.missing) == ["/o/2", "/o/3", "/o/6", "/o/alive"])
        #expect(found.missing.map(\.deletedAt) == [13, 13, 19, 14])
        #expect(found.missing.map(\.lease) == [0, 0, 0, 5])
        #expect(
            try found.values(of: found.missing).map { String(decoding: $0, as: UTF8.self) } == [
                "first", "second", "first", "v",
            ])
        #expect(Self.names(found.ended) == ["/o/expired"])
        #expect(Self.names(found.writtenAgain) == ["/o/4"])
        #expect(found.changed == 1 && found.new == 1)
        #expect(found.deletedBefore == (1, 12))

        question.deletedUntil = 14
        question.takesEndedLeases = true
        let exact = try #require(try Undeletion.fromHistory(question, of: now, disk: history.disk))
        #expect(Self.names(exact.missing) == ["/o/2", "/o/3", "/o/alive", "/o/expired"])
        #expect(Self.names(exact.deletedLater) == ["/o/6"])
        #expect(exact.missing.last?.lease == 0 && exact.missing.last?.hadEndedLease == true)
        #expect(exact.isPart(of: exact.list) && !exact.isPart(of: found.list) && !found.isPart(of: exact.list))
        #expect(!exact.isPart(of: "") && !exact.isPart(of: "1-2-3"))

        let future = #expect(throws: RecoveryError.self) {
            try Undeletion.fromHistory(Self.question(.revision(20)), of: now, disk: history.disk)
        }
        #expect(future?.code == .unreachable)
    }

    @Test("An approval is for what was shown, or less; for nothing else")
    func approval() throws {
        var history = try History()
        for number in 1...4 { try history.put("/o/\(number)") }  // 2 to 5
        try history.delete("/o/1", to: "/o/3")  // 6
        func find(_ revision: Int64 = 5, _ prefix: String = "/o/", from source: String = "") throws -> Undeletion {
            var question = Self.question(.revision(revision), prefix)
            question.source = source
            let now = try history.database()
            return try #require(try Undeletion.fromHistory(question, of: now, disk: history.disk))
        }
        let shown = try find().list
        #expect(try find().isPart(of: shown))
        #expect(try !find(5, "/").isPart(of: shown) && !find(5, from: "s").isPart(of: shown))
        // The same keys with the same values.
        #expect(try find(4).isPart(of: shown))
        try history.put("/o/1", "again")
        #expect(try find().isPart(of: shown), "one key less")
        #expect(try !find(4).isPart(of: shown), "less of another moment")
        try history.delete("/o/4")
        let more = try find()
        #expect(Self.names(more.missing) == ["/o/2", "/o/4"] && !more.isPart(of: shown))
        try history.put("/o/4")
        #expect(try find().isPart(of: shown))
    }

    @Test("Where the history is compacted, the log leads back, and knows what was deleted last")
    func compacted() throws {
        var history = try History()
        for number in 1...3 { try history.put("/o/\(number)") }  // 2 to 4
        try history.delete("/o/2")  // 5
        try history.put("/o/2", "precious")  // 6
        try history.delete("/o/2", to: "/o/4")  // 7
        try history.put("/o/4")  // 8
        try history.add(.compaction(CompactionRequest(revision: 8)))
        try history.put("/o/5")
        let now = try history.database()
        let question = Self.question(.beforeDelete("/o/2"))
        #expect(try Undeletion.fromHistory(question, of: now, disk: history.disk) == nil)
        #expect(try Undeletion.fromHistory(Self.question(.revision(7)), of: now, disk: history.disk) == nil)

        let found = try Undeletion.fromBackups(question, of: now, sources: ["/m"], scratch: "/then", disk: history.disk)
        #expect(found.revision == 6)
        #expect(Self.names(found.missing) == ["/o/2", "/o/3"])
        #expect(try found.values(of: found.missing)[0] == Array("precious".utf8))
        #expect(found.missing.map(\.deletedAt) == [nil, nil])

        // From a database that has it compacted too, and the log before it.
        let both = try Undeletion.fromBackups(question, of: now, sources: [now, "/m"], scratch: "/again", disk: history.disk)
        #expect(both.revision == 6 && both.isPart(of: found.list))

        let never = #expect(throws: RecoveryError.self) {
            try Undeletion.fromBackups(
                Self.question(.beforeDelete("/o/5")), of: now, sources: ["/m"], scratch: "/never",
                disk: history.disk)
        }
        #expect(never?.code == .unreachable)
        // The WAL tells which keys still existed at a compacted revision.
        var limited = Self.question(.revision(4))
        limited.deletedUntil = 5
        let early = try Undeletion.fromBackups(limited, of: now, sources: ["/m"], scratch: "/late", disk: history.disk)
        #expect(Self.names(early.missing) == ["/o/2"] && Self.names(early.deletedLater) == ["/o/3"])
    }

    @Test("A lease revocation is the last deletion only if the key had that lease", arguments: [false, true], [0, 3, 40])
    func revokedLease(isLeased: Bool, laterWrites: Int) throws {
        var history = try History()
        try history.add(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5)))
        try history.put("/o/1")  // 2
        try history.delete("/o/1")  // 3
        try history.put("/o/1", lease: isLeased ? 5 : 0)  // 4
        for _ in 5...40 { try history.put("/other") }
        try history.add(.leaseRevoke(LeaseRevokeRequest(id: 5)))
        for _ in 0..<laterWrites { try history.put("/other") }
        let now = try history.database()
        let question = Self.question(.beforeDelete("/o/1"))
        let found = try Undeletion.fromBackups(question, of: now, sources: ["/m"], scratch: "/then", disk: history.disk)
        let expected: Int64 = isLeased ? 40 : 2
        #expect(found.revision == expected)
    }

    @Test("Any moment of any history: exactly what is missing, whatever its bytes are")
    func anyMoment() throws {
        for seed in UInt64(1)...20 {
            var random = SeededRandom(seed: seed)
            var history = try History()
            var states: [[[UInt8]: [UInt8]]] = [[:], [:]]
            for _ in 0..<60 {
                let key: [UInt8] = [
                    0x2F, UInt8.random(in: 0...3, using: &random) * 85, UInt8.random(in: 0...2, using: &random) * 127,
                ]
                var state = states[states.count - 1]
                if Int.random(in: 0...2, using: &random) == 0 {
                    try history.add(.deleteRange(DeleteRangeRequest(key: key)))
                    guard state.removeValue(forKey: key) != nil else { continue }
                } else {
                    let size = Int.random(in: 0...2, using: &random)
                    let value = (0..<size).map { _ in UInt8.random(in: .min ... .max, using: &random) }
                    try history.add(.put(PutRequest(key: key, value: value)))
                    state[key] = value
                }
                states.append(state)
            }
            let now = try history.database()
            let last = states[states.count - 1]
            for revision in stride(from: 1, to: states.count, by: 7) {
                let question = Undeletion.Question(KeyRange(prefix: [0x2F]), at: .revision(Int64(revision)))
                let found = try #require(try Undeletion.fromHistory(question, of: now, disk: history.disk))
                let values = try found.values(of: found.missing)
                let back = Dictionary(uniqueKeysWithValues: zip(found.missing.map(\.key), values))
                #expect(back == states[revision].filter { last[$0.key] == nil }, "seed \(seed), revision \(revision)")
            }
        }
    }
}
