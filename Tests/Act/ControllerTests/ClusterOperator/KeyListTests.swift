import Backups
import Codecs
import EtcdWire
import KubernetesStorage
import ObjectRecovery
import Platform
import Recovery
import Resources
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("Key lists")
struct KeyListTests {
    @Test(
        "Answers from key lists equal those from a replay, also if lists are missing, damaged or rebuilt", arguments: Self.seeds
    )
    func equalAnswers(seed: UInt64) async throws {
        let history = try await ArchivedHistory(seed: seed)
        let store = history.world.store
        let lists = try store.names().filter { $0.hasSuffix(KeyList.suffix) }
        try #require(lists.count >= 3, "seed \(seed)")
        let format = ContentFormat(of: try store.read(lists[0]))
        #expect(format == (history.world.configuration.isEncrypted ? .age : .zstd))

        let questions = history.questions()
        let expected = try questions.map { try history.answer($0, usesLists: false).text }
        #expect(expected.count { !$0.hasPrefix("error") } >= expected.count / 2, "seed \(seed): \(expected)")
        /// - Returns: The questions that needed a replay.
        func compare(_ stage: String) throws -> [ArchivedHistory.Question] {
            try zip(questions, expected).compactMap { question, text in
                let answer = try history.answer(question, usesLists: true)
                #expect(answer.text == text, "seed \(seed), \(stage): \(question)")
                return answer.hasReplayed ? question : nil
            }
        }
        _ = try compare("as archived")
        // Only the start of the watch, and its restart, can leave a segment without a whole list.
        #expect(try history.reindex() <= 3, "seed \(seed)")

        try store.remove(lists[lists.count - 1])
        try store.flipByte(of: lists[1], at: try store.read(lists[1]).count - 2)
        _ = try compare("damaged")
        #expect(try history.reindex() >= 2 && history.reindex() == 0, "seed \(seed)")
        let replayed = try compare("rebuilt").filter { !history.reachesGap($0) }
        #expect(replayed.isEmpty, "seed \(seed): \(replayed)")
    }

    @Test("A search across a gap in the archive compares the keys on both sides, and says so")
    func gap() async throws {
        let notes = try await ArchivedHistory(seed: 5).notesOnAllChanges()
        #expect(notes.count { $0.contains("or compacted before they were archived, so only the result") } == 1, "\(notes)")
        #expect(try await ArchivedHistory(seed: 1).notesOnAllChanges().isEmpty)
    }

    private static var seeds: [UInt64] { Array(1...(isLongRun ? 120 : 6)) }

    @Test("A list that is cut off or changed anywhere is read without a trap")
    func malformed() {
        var builder = KeyList.Builder(after: 4)
        for revision in 5...9 as ClosedRange<Int64> {
            let stored = KeyValue(key: [UInt8(revision % 2)], createRevision: 2, modRevision: revision, version: 3, value: [1])
            builder.add([WatchEvent(type: .put, kv: stored)], revision: revision, entry: UInt64(revision) + 10)
        }
        let list = builder.list(of: 7, through: 20, marks: [TimeMark(index: 20, time: Timestamp(seconds: 1))])
        var entries: [UInt64] = []
        let isValid = list.forEachChange(where: { $0 == [1] }) { entries.append($1.entry) }
        #expect(KeyList(decoding: list.bytes) == list && isValid && entries == [15, 17, 19])
        for position in list.bytes.indices {
            var changed = list.bytes
            changed[position] ^= 0xFF
            for read in [changed, Array(list.bytes[..<position])].compactMap(KeyList.init(decoding:)) {
                _ = read.forEachChange(where: { _ in true }) { _, change in
                    #expect(change.revision > read.afterRevision && change.revision <= read.lastRevision)
                }
            }
        }
    }
}

/// The backup store of a cluster whose Kubernetes objects were written at random, across segments, snapshots and compactions.
private final class ArchivedHistory {
    enum Question: CustomStringConvertible {
        case objects(ObjectRequest)
        case restore(RestoreTarget)

        var description: String {
            switch self {
            case .objects(let request): String(decoding: ObjectJSON.encode(request), as: UTF8.self)
            case .restore(let target): "\(target)"
            }
        }
    }

    private static let names = ["a", "b", "c", "d"]

    let world: BackupFaultWorld
    private var random: SeededRandom
    /// Whether each object that exists is terminating, by its key.
    private var existing: [String: Bool] = [:]
    private var times: [Timestamp] = []
    private var recent: [KeyList] = []
    private var compactRevision: Int64 = 0
    /// Where the archive continues after a gap. An external cluster's archive has one if the cluster compacted revisions while
    /// the controller was not watching.
    private var gapEnd: (revision: Int64, time: Timestamp)?

    init(seed: UInt64) async throws {
        self.world = try BackupFaultWorld(seed: seed)
        self.random = SeededRandom(seed: seed)
        self.world.stored.cluster.spec.backup?.retention = Retention(keepLast: 100)
        self.world.customWriter = { [unowned self] in try self.write(to: $0) }
        defer { self.world.killController() }
        self.world.startController()
        for round in 0..<6 {
            try await self.world.run(for: .seconds(Int.random(in: 50...90, using: &self.random)))
            if round == 1, seed % 4 < 2 { try await self.restartController(leavingGap: seed % 8 == 5) }
            if round < 5 { try await self.world.idle(for: .seconds(round % 2 == 0 ? 3600 : 600)) }
        }
        try await self.world.idle(for: .seconds(30))
        try await self.world.idle(for: .seconds(30))
        self.recent = await self.world.controller?.recentKeyLists(through: self.world.source.revision) ?? []
    }

    private func restartController(leavingGap: Bool) async throws {
        let (timeline, compactedBefore) = (self.world.status.timelineID, self.compactRevision)
        self.world.killController()
        if leavingGap {
            try await self.world.run(for: .seconds(20))
            try self.compact(self.world.source)
        }
        self.world.startController()
        try await self.world.run(for: .seconds(30))
        if self.world.status.timelineID != timeline { self.gapEnd = (self.world.source.revision, self.world.clock.now()) }
        try #require(self.gapEnd != nil || !leavingGap)
        try #require(self.gapEnd == nil || self.world.configuration.isExternal && self.compactRevision > compactedBefore)
    }

    /// Whether a question begins before the end of a gap. Only the databases on both sides show what changed in a gap, so key
    /// lists cannot answer it.
    func reachesGap(_ question: Question) -> Bool {
        guard let gapEnd, case .objects(let request) = question else { return false }
        if let revision = request.revision ?? request.firstRevision { return revision <= gapEnd.revision }
        return (request.since ?? request.time).map { $0 <= gapEnd.time } ?? true
    }

    private func compact(_ source: SourceCluster) throws {
        self.compactRevision = source.revision - 1
        try source.commitWithoutRevision(.compaction(CompactionRequest(revision: self.compactRevision)))
    }

    private func write(to source: SourceCluster) throws {
        let name = Self.names[Int.random(in: Self.names.indices, using: &self.random)]
        let (path, kind) = self.random.chance(0.2) ? ("leases", "Lease") : ("configmaps", "ConfigMap")
        let key = "/registry/\(path)/shop/\(name)"
        func value(_ metadata: String = "") -> [UInt8] {
            let header = #""apiVersion":"v1","kind":"\#(kind)","metadata":{"uid":"\#(key)"\#(metadata)}"#
            return Array(#"{\#(header),"data":{"n":"\#(source.revision)"}}"#.utf8)
        }
        if self.random.chance(0.2) {
            let put = PutRequest(key: Array(key.utf8), value: value(#","name":"lost""#))
            try source.commitWithoutRevision(
                .txn(TxnRequest(compare: [.modRevision(of: put.key, .equal, 1)], success: [.put(put)])))
        }
        if self.random.chance(0.1) { try source.commitWithoutRevision(.leaseRevoke(LeaseRevokeRequest(id: 9))) }
        switch (self.existing[key], Int.random(in: 0..<5, using: &self.random)) {
        case (true?, 1...), (false?, 0):
            self.existing[key] = nil
            try source.write(Array(key.utf8), nil)
        case (true?, _), (false?, 1):
            self.existing[key] = true
            try source.write(Array(key.utf8), value(#","deletionTimestamp":"2026-01-01T00:00:00Z""#))
        default:
            self.existing[key] = false
            try source.write(Array(key.utf8), value())
        }
        self.times.append(self.world.clock.now())
        if self.random.chance(0.1), source.revision > 3 { try self.compact(source) }
    }

    func questions() -> [Question] {
        let last = self.world.source.revision
        return Self.names.prefix(3).flatMap { name -> [Question] in
            let times = (0..<2).map { _ in self.times[Int.random(in: 3..<self.times.count, using: &self.random)] }.sorted()
            let revisions = (0..<2).map { _ in Int64.random(in: 5...last, using: &self.random) }.sorted()
            let until = self.random.chance(0.5) ? times[1] : nil
            func request(_ verb: ObjectRequest.Verb, _ change: (inout ObjectRequest) -> Void) -> Question {
                var request = ObjectRequest(verb)
                request.resource = "cm"
                request.name = name
                request.namespace = "shop"
                change(&request)
                if [.changes, .list, .undo].contains(verb) { (request.resource, request.name) = (nil, nil) }
                return .objects(request)
            }
            return [
                request(.changes) { ($0.since, $0.until) = (times[0], until) },
                request(.history) { ($0.since, $0.until, $0.limit) = (times[0], until, 4) },
                request(.get) { $0.revision = revisions[0] },
                request(.list) { $0.time = times[0] + .seconds(2) },
                request(.undelete) { $0.since = times[0] },
                request(.undo) { ($0.firstRevision, $0.lastRevision) = (revisions[0], revisions[1]) },
            ]
        } + [.restore(.beforeDelete("/registry/configmaps/shop/a")), .restore(.beforeDelete("/registry/configmaps/"))]
    }

    private func reader(usesLists: Bool, progress: ProgressReport? = nil) throws -> HistoryReader {
        let (_, paths, disk) = try self.world.openStore()
        var input = HistoryInput([paths.backups.path])
        input.ignoresKeyLists = !usesLists
        input.recentKeyLists = self.recent
        return try HistoryReader(input, scratch: "/scratch", disk: disk, progress: progress)
    }

    func notesOnAllChanges() throws -> [String] {
        let reader = try self.reader(usesLists: true)
        try reader.forEachChange(in: KeyRange(prefix: []), during: HistoryPeriod(start: self.times[5])) { _ in }
        return reader.notes
    }

    func reindex() throws -> Int {
        let writer = KeyListWriter(files: self.world.store.files, encoding: try self.world.openStore().paths.encoding)
        return try self.reader(usesLists: true).rebuildKeyLists(since: nil, store: writer.write)
    }

    func answer(_ question: Question, usesLists: Bool) throws -> (text: String, hasReplayed: Bool) {
        let copies = Atomic(0)
        do {
            let text: String
            switch question {
            case .restore(let target): text = try self.restoredRevision(target, usesLists: usesLists)
            case .objects(let request):
                let history = try self.reader(usesLists: usesLists) {
                    if $0.step == .copying { copies.add(1, ordering: .relaxed) }
                }
                text = try Self.describe(ObjectHistoryReader(request, history: history), writes: request.verb.writes)
            }
            return (text, copies.load(ordering: .relaxed) > 0)
        } catch let error as RecoveryError {
            return ("error: \(error)", false)
        }
    }

    /// A restore cannot be told to ignore the lists, so they are taken away.
    private func restoredRevision(_ target: RestoreTarget, usesLists: Bool) throws -> String {
        let hidden = usesLists ? [:] : try self.world.store.contents().filter { $0.key.hasSuffix(KeyList.suffix) }
        for name in hidden.keys { try self.world.store.remove(name) }
        let (_, paths, disk) = try self.world.openStore()
        let report = Result {
            try Restore.resolve(RestoreRequest(from: [paths.backups.path], to: "/out", target: target), disk: disk)
        }
        for (name, bytes) in hidden { try self.world.store.write(name, bytes) }
        return "\(try report.get().revision)"
    }

    private static func describe(_ reader: ObjectHistoryReader, writes: Bool) throws -> String {
        guard writes else { return String(decoding: ObjectJSON.encode(try reader.read()), as: UTF8.self) }
        let past = try reader.pastObjects()
        let values = try past.values(of: past.objects.map(\.key))
        let incident = past.incident.map { "\($0.period) \($0.edits.map(\.key.name)) \($0.leftAlone)" }
        return "\(past.state.revision) \(values) \(incident ?? "")"
    }
}
