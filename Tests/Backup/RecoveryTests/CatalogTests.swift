import Backups
import Codecs
import EtcdFiles
import EtcdWire
import FakeBackupStore
import Platform
import Store
import TestSupport
import Testing
import WALArchive

@testable import Recovery

/// A copy of a backup store with new file times, in a directory or a bucket, in which files can be damaged.
struct StoreCopy {
    enum Damage: CaseIterable {
        case deleted, flipped, truncated, unreadable
    }

    let path: String
    let disk: any Disk
    private let local = SimulatedDisk(seed: 2)

    /// - Parameter unreadable: A file that cannot be read, although no listing shows that. Only a bucket has such files.
    init(
        _ contents: [String: [UInt8]], unreadable: String? = nil, cold: [String] = [], asBucket: Bool,
        identities: [AgeIdentity] = [],
        _ random: inout SeededRandom
    ) throws {
        let bucket = MemoryFiles(uri: "s3://copy")
        let isBucket = asBucket || unreadable != nil || !cold.isEmpty
        let files: any BackupFiles = isBucket ? bucket : DirectoryFiles(path: "/copy", disk: self.local)
        for name in contents.keys.sorted().shuffled(using: &random) {
            bucket.advance(by: .seconds(1))
            try files.put(name, contents[name] ?? [], if: .always)
        }
        for name in cold { bucket.moveToColdStorage(name) }
        bucket.fail { operation, name in operation == .read && name == unreadable ? .refusal(.refused) : nil }
        self.path = isBucket ? "s3://copy" : "/copy"
        let stores = BackupDisk(self.local, stores: OnlyStore(only: PiecedFiles(bucket)), scratch: "/scratch", keeps: nil)
        self.disk = DecodingDisk(stores, keyring: Keyring(remedy: "give it") { identities }, scratch: "/scratch")
    }

    func verify() throws -> StoreVerification {
        let source = try #require(try BackupSource(store: self.path, disk: self.disk))
        return try StoreVerification(source, scratch: "/replay", disk: self.disk)
    }

    /// What `restore-files` does, and the keys that a member finds in the result.
    func restore(
        _ target: RestoreTarget, allowsDamage: Bool = false
    ) throws -> Result<(report: RestoreReport, keys: [[UInt8]: [UInt8]]), RecoveryError> {
        var request = RestoreRequest(from: [self.path], to: "/out-\(self.local.operationCount)", target: target)
        request.allowsDamagedLog = allowsDamage
        let report: RestoreReport
        do throws(RecoveryError) { report = try Restore.run(request, disk: self.disk) } catch { return .failure(error) }
        return .success((report, try Self.keys(in: request.dataDirectory, self.local)))
    }

    static func keys(in dataDirectory: String, _ disk: any Disk) throws -> [[UInt8]: [UInt8]] {
        let backend = try BoltBackend(BoltDatabase.open("\(dataDirectory)/member/snap/db", disk: disk))
        let found = try Store(backend: backend).range(RangeRequest(key: [0], rangeEnd: [0])).kvs
        try backend.close()
        return Dictionary(uniqueKeysWithValues: found.map { ($0.key, $0.value) })
    }
}

/// Which points must be restorable when one file is damaged, worked out from the names of the files alone.
private struct SoundPoints {
    private let snapshots: [SnapshotManifest]
    /// The timeline and the entries of the segment that the damaged file belongs to.
    private var segment: (clusterID: String, entries: ClosedRange<UInt64>, hasEntries: Bool)?

    init(_ contents: [String: [UInt8]], snapshots: [SnapshotManifest], damaged: String) {
        self.snapshots = snapshots.filter { damaged != "\($0.name).snapshot" }
        let parts = damaged.split(separator: "/")
        guard parts.count > 2, parts[2].contains(".wal"), !damaged.hasSuffix(".manifest.json") else { return }
        func start(_ name: Substring) -> UInt64? { UInt64(name.dropFirst(17).prefix(16), radix: 16) }
        let first = start(parts[2]) ?? 0
        let starts = contents.keys.map { $0.split(separator: "/") }.filter { $0.count > 2 && $0[1] == parts[1] }
        let next = starts.compactMap { start($0[2]) }.filter { $0 > first }.min()
        self.segment = (
            String(parts[1].prefix { $0 != "-" }), first...(next.map { $0 - 1 } ?? .max), !damaged.hasSuffix(".times")
        )
    }

    /// Whether the damaged file is a part of a timeline's last segment, so that nothing records how much it held.
    func isTail(of clusterID: String) -> Bool {
        self.segment.map { $0.clusterID == clusterID && $0.entries.upperBound == .max && $0.hasEntries } ?? false
    }

    /// Whether the damaged segment has or follows the last entry of the point's snapshot, so that a restore may read it.
    func mayRead(for point: BackupHistory.Point) -> Bool {
        let own = self.snapshots.filter { $0.labels.clusterID == point.clusterID && $0.contents.raftIndex < point.index }
        guard let segment, segment.clusterID == point.clusterID else { return false }
        return segment.entries.upperBound >= own.map(\.contents.raftIndex).max() ?? 0
    }

    func isSound(_ point: BackupHistory.Point, byTime: Bool) -> Bool {
        let own = self.snapshots.filter { $0.labels.clusterID == point.clusterID && $0.contents.raftIndex < point.index }
        guard let base = own.map(\.contents.raftIndex).max() else { return false }
        guard let segment, segment.clusterID == point.clusterID else { return true }
        if byTime, segment.entries.contains(point.index) { return false }
        return !segment.hasEntries || !segment.entries.overlaps(base + 1...point.index)
    }
}

@Suite("The catalog of a backup store")
struct CatalogTests {
    /// Seed 16 damages the last segment of a path, and restores to a time in the segment before it. In seed 92,
    /// retention removes every segment that a restore has just listed.
    private static let seeds = Set(0..<UInt64(Environment.number("QUORATE_CATALOG_SEEDS") ?? 8)).union([16, 92]).sorted()

    @Test(
        "What it offers restores to the model's data, no sound point is refused, and retention keeps its window",
        arguments: Self.seeds)
    func randomHistories(seed: UInt64) async throws {
        let history = try await BackupHistory(seed: seed, isBucket: seed % 2 == 1)
        #expect(history.brokenPromises == [], "seed \(seed)")
        let sound = try history.contents()
        var random = SeededRandom(seed: seed)
        let whole = try StoreCopy(sound, asBucket: false, &random)
        let verified = try whole.verify()
        #expect(verified.problems == [], "seed \(seed)")
        #expect(try whole.restore(.latest).get().keys == history.points.last?.keys, "seed \(seed)")
        let newest = try #require(verified.catalog.timelines.last)
        #expect(verified.ends[newest.clusterID]?.revision == history.points.last?.revision, "seed \(seed)")

        for damage in StoreCopy.Damage.allCases {
            // Half of the time in the newest timeline's archive, where damage matters most.
            let isNewest = random.chance(0.5)
            let names = sound.keys.filter { !isNewest || $0.hasPrefix("archive/\(newest.clusterID)-") }.sorted()
            let name = try #require(names.randomElement(using: &random))
            var contents = sound
            let offset = Int.random(in: 0..<max(1, contents[name]?.count ?? 0), using: &random)
            switch damage {
            case .deleted: contents[name] = nil
            case .flipped: if contents[name]?.isEmpty == false { contents[name]?[offset] ^= 1 << UInt8(offset % 8) }
            case .truncated: contents[name]?.removeSubrange(offset...)
            case .unreadable: break
            }
            let copy = try StoreCopy(
                contents, unreadable: damage == .unreadable ? name : nil, asBucket: random.chance(0.5), &random)
            let model = SoundPoints(sound, snapshots: verified.catalog.usableSnapshots, damaged: name)
            let context = "seed \(seed), \(name) \(damage) at \(offset)"
            guard damage != .unreadable else {
                try self.checkUnreadable(name, copy, history, model, context, &random)
                continue
            }
            try self.checkPoints(copy, history, model, context, &random)
            // Nothing records that there was a piece after the last one that is left.
            let isLastPiece =
                name.contains(".open/") && sound.keys.allSatisfy { !$0.hasPrefix(name.dropLast(16)) || $0 <= name }
            try self.checkLatest(copy, history, model, mayEndEarly: isLastPiece && damage == .deleted, context)
        }
        try self.checkInterleavings(history, seed: seed, &random)
    }

    /// Restores from the live store while the controller archives, prunes its spool and, in the last rounds, removes segments.
    /// Only that removal may make a restore fail, and no restore may succeed with other data than its target's.
    private func checkInterleavings(_ history: BackupHistory, seed: UInt64, _ random: inout SeededRandom) throws {
        for round in 0..<6 {
            let point = try #require(history.points.last)
            let target: RestoreTarget = [.time(point.time), .revision(point.revision), .latest][round % 3]
            var request = RestoreRequest(from: [], to: "/interleaved-\(round)", target: target)
            request.sources.append(.backups(try history.liveSource()))
            let (removes, context) = (round >= 3, "seed \(seed), round \(round)")
            var (reads, archivesAt) = (0, Int.random(in: 0..<16, using: &random))
            let removesAt = removes ? Int.random(in: 0..<24, using: &random) : -1
            let disk = history.liveDisk { _ in
                defer { reads += 1 }
                if reads == archivesAt {
                    archivesAt = reads * 4 + 8
                    #expect(throws: Never.self, "\(context)") { try history.writeAndPruneSpool() }
                }
                if reads == removesAt { #expect(throws: Never.self, "\(context)") { try history.removeOldSegments() } }
            }
            let report: RestoreReport
            do throws(RecoveryError) { report = try Restore.run(request, disk: disk) } catch {
                #expect(removes, "\(context): \(error)")
                continue
            }
            let isReached = target == .latest ? report.revision >= point.revision : report.revision == point.revision
            #expect(isReached && report.omitted == [], "\(context): \(report)")
            let keys = try StoreCopy.keys(in: request.dataDirectory, history.liveDisk())
            #expect(keys == history.points.first { $0.revision == report.revision }?.keys, "\(context)")
        }
    }

    private func checkPoints(
        _ copy: StoreCopy, _ history: BackupHistory, _ model: SoundPoints, _ context: String, _ random: inout SeededRandom
    ) throws {
        let catalog = try copy.verify().catalog
        for point in history.points where model.isSound(point, byTime: true) {
            let isOffered = catalog.offers(point.time)
            #expect(isOffered, "\(context): revision \(point.revision) is not offered")
        }
        // The edges of what is offered, and some points anywhere.
        let offered = history.points.map { catalog.offers($0.time) }
        let edges = offered.indices.dropFirst().filter { offered[$0] != offered[$0 - 1] }.flatMap { [$0 - 1, $0] }
        for place in edges + offered.indices.shuffled(using: &random).prefix(3) {
            let point = history.points[place]
            switch try copy.restore(.revision(point.revision)) {
            case .success(let result): #expect(result.keys == point.keys, "\(context): revision \(point.revision)")
            case .failure(let error):
                #expect(!offered[place] && !model.isSound(point, byTime: false), "\(context): \(point.revision): \(error)")
            }
            guard offered[place] else { continue }
            let result = try copy.restore(.time(point.time))
            let found = try? result.get()
            #expect(
                found?.keys == point.keys && found?.report.revision == point.revision, "\(context): \(point.time): \(result)")
            #expect(found?.report.writtenBy == point.time, "\(context): \(point.time)")
        }
        try self.checkRetention(copy, history, context)
    }

    /// A file that cannot be read is not damaged. It never lowers a recovery point, and a snapshot or segment that a restore
    /// does not need does not stop it.
    private func checkUnreadable(
        _ name: String, _ copy: StoreCopy, _ history: BackupHistory, _ model: SoundPoints, _ context: String,
        _ random: inout SeededRandom
    ) throws {
        let last = try #require(history.points.last)
        let drawn = history.points.shuffled(using: &random).prefix(4).map { (RestoreTarget.revision($0.revision), $0) }
        let isData = name.hasSuffix(".snapshot") || name.hasSuffix(".wal")
        for (target, point) in drawn + [(.latest, last)] {
            switch try copy.restore(target) {
            case .success(let found):
                #expect(found.keys == point.keys && found.report.revision == point.revision, "\(context): \(target)")
            case .failure(let error):
                let isNeeded = !isData || !model.isSound(point, byTime: false) || model.mayRead(for: point)
                #expect(error.code != .damaged && isNeeded, "\(context): \(target): \(error)")
            }
        }
    }

    /// Keeps the oldest snapshot, as a daily rule would, and the newest. Every point in between must stay restorable.
    private func checkRetention(_ copy: StoreCopy, _ history: BackupHistory, _ context: String) throws {
        var source = try #require(try BackupSource(store: copy.path, disk: copy.disk))
        // The controller neither counts nor removes a snapshot that has lost its manifest.
        source.snapshots.removeAll { !$0.hasManifest }
        var reader = CatalogReader(source, disk: copy.disk)
        for timeline in reader.catalog.timelines {
            for path in timeline.pathsFromEachBase { _ = try reader.verify(path, snapshots: .hash) }
        }
        var contents = reader.contents
        guard let oldest = reader.catalog.usableSnapshots.first, let place = contents.snapshots.firstIndex(of: oldest) else {
            return
        }
        contents.snapshots[place].labels.takenAt = oldest.labels.takenAt - .seconds(86_400)
        let verdicts = BackupCatalog(contents, reader.results).verdicts(
            of: Retention(keepLast: 1, hourly: 0, daily: 2, weekly: 0))
        let removed = Set(verdicts.filter { !$0.isKept }.map(\.snapshot.name))
        contents = reader.contents
        contents.snapshots.removeAll { removed.contains($0.name) }
        let after = BackupCatalog(contents, reader.results)
        #expect(history.lost(reader.catalog, after, since: oldest.labels.takenAt) == [], "\(context)")
    }

    private func checkLatest(
        _ copy: StoreCopy, _ history: BackupHistory, _ model: SoundPoints, mayEndEarly: Bool, _ context: String
    ) throws {
        let last = try #require(history.points.last)
        var result = try copy.restore(.latest)
        switch result {
        case .success(let found):
            #expect(found.report.revision == last.revision || mayEndEarly, "\(context): \(found.report)")
        case .failure(let error):
            #expect(!model.isSound(last, byTime: false) || model.isTail(of: last.clusterID), "\(context): \(error)")
            #expect(try copy.verify().problems != [], "\(context)")
            guard error.what.contains("--allow-damaged-log") else { return }
            result = try copy.restore(.latest, allowsDamage: true)
            #expect(try result.get().report.omitted != [], "\(context)")
        }
        // However far it came, the data is that of the revision that the report names.
        let found = try result.get()
        if let point = history.points.first(where: { $0.revision == found.report.revision }) {
            #expect(found.keys == point.keys, "\(context)")
        }
    }

    @Test("A missing piece is a gap, not the end of the archive")
    func missingPiece() async throws {
        var (random, seed) = (SeededRandom(seed: 1), 0 as UInt64)
        var (history, pieces): (BackupHistory, [String])
        repeat {
            seed += 1
            history = try await BackupHistory(seed: seed, isBucket: true)
            let (contents, last) = (try history.contents(), history.points.last?.clusterID ?? "")
            pieces = contents.keys.filter { name in
                name.hasPrefix("archive/\(last)-") && name.contains(".open/") && contents[String(name.dropLast(22))] == nil
            }.sorted()
        } while pieces.count < 3 && seed < 20
        try #require(pieces.count >= 3)
        var contents = try history.contents()
        contents[pieces[pieces.count - 2]] = nil
        for asBucket in [true, false] {
            let copy = try StoreCopy(contents, asBucket: asBucket, &random)
            let error = #expect(throws: RecoveryError.self) { try copy.restore(.latest).get() }
            #expect(error?.what.contains("piece \(pieces.count - 2) is missing") == true, "\(error?.what ?? "")")
            let partial = try copy.restore(.latest, allowsDamage: true).get()
            #expect(partial.keys == history.points[history.points.count - 3].keys)
            // A listing shows it: no record has to be read.
            let source = try #require(try BackupSource(store: copy.path, disk: copy.disk))
            #expect(CatalogReader(source, disk: copy.disk).catalog.timelines.last?.gaps.map(\.cause) == [.damagedArchive])
        }
    }

    @Test("A store that several clusters share is restored from only when one of them is named")
    func sharedStore() async throws {
        var random = SeededRandom(seed: 1)
        let history = try await BackupHistory(seed: 2, isBucket: false)
        let copy = try StoreCopy(try history.contents(), asBucket: false, &random)
        var store = try #require(try BackupSource(store: copy.path, disk: copy.disk))
        var other = store.snapshots[0]
        (other.name, other.labels.cluster, other.labels.clusterID) = ("other", "other", "1")
        store.snapshots.append(other)
        var request = RestoreRequest(from: [], to: "/out")
        request.sources.append(.backups(store))
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: copy.disk) }
        #expect(error?.code == .refused && error?.what.contains("c, other") == true)
        request.sourceClusterName = "c"
        #expect(try Restore.resolve(request, disk: copy.disk).revision == history.points.last?.revision)
    }

    @Test("A cluster of the same name in another namespace is not taken for a later timeline", arguments: [false, true])
    func sharedName(isDeleted: Bool) async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 1 << 20)
        try backups.put("a", bytes: 1)
        var store = try #require(try BackupSource(store: backups.path, disk: disk))
        store.snapshots[0].labels.uid = "A"
        var other = store.snapshots[0]
        (other.name, other.labels.uid, other.labels.clusterID) = ("other", "B", "1")
        store.snapshots.append(other)
        func setOwner(_ key: String) throws {
            let second = isDeleted ? "" : #",{"cluster":"\#(key)","uid":"B","term":0}"#
            let owners = #"{"owners":[{"cluster":"shop/c","uid":"A","term":0}\#(second)]}"#
            try disk.writeAndSync(Array(owners.utf8), to: "\(backups.path)/.owners.json")
            if isDeleted { try disk.writeAndSync(Array(key.utf8), to: "\(backups.path)/.other.owner") }
        }
        try setOwner("shop/c")
        try store.requireOneNamespace(disk: disk)

        try setOwner("test/c")
        let parts = store.splitByNamespace(disk: disk)
        #expect(parts.map(\.key) == ["shop/c", "test/c"] && parts.map(\.source.clusterIDs) == [["abc"], ["1"]])
        var request = RestoreRequest(from: [], to: "/out")
        request.sources.append(.backups(store))
        let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: disk) }
        let choices = ["shop/c has abc (from ", "); test/c has 1 (from "]
        #expect(error?.code == .refused && choices.allSatisfy { error?.what.contains($0) == true })
        request.timeline = "abc"
        #expect(try Restore.resolve(request, disk: disk).index == backups.index)

        // A cluster that was moved to another namespace leaves nothing to choose, but one that was cloned does.
        store.snapshots[0].labels.ancestorClusterIDs = ["1"]
        #expect(StoreOwners.timelinesByNamespace(of: store.snapshots.reversed(), disk: disk).isEmpty == isDeleted)
    }

    @Test("Retention counts no damaged snapshot, and keeps the one that the archive after a gap needs")
    func retention() {
        let day = Timestamp(seconds: 1_800_000_000)
        let snapshots = [(10, -86_400), (110, 0), (120, 60), (130, 120), (140, 180)].enumerated().map { number, at in
            SnapshotManifest(
                name: "s\(at.0)", uri: "s\(at.0)",
                labels: SnapshotLabels(cluster: "c", clusterID: "a", member: "m", takenAt: day + .seconds(at.1)), sizeBytes: 1,
                sha256: "1",
                contents: SnapshotContents(
                    revision: Int64(at.0), compactRevision: 0, raftIndex: UInt64(at.0), raftTerm: 1, keys: 1, rows: 1,
                    members: []),
                previous: "", number: Int64(number + 1))
        }
        func kept(archived: [(UInt64, UInt64)], damaged: [String: String] = [:]) -> [String] {
            let segments = archived.map {
                SegmentSummary(directory: "d", name: "\($0.0)", clusterID: "a", after: $0.0, last: $0.1)
            }
            let catalog = BackupCatalog(
                StoreContents(snapshots: snapshots, segments: segments), VerificationResults(damagedSnapshots: damaged))
            return catalog.verdicts(of: Retention(keepLast: 1, hourly: 0, daily: 2, weekly: 0)).filter(\.isKept).map(
                \.snapshot.name)
        }
        #expect(kept(archived: [(5, 150)]) == ["s10", "s140"])
        #expect(kept(archived: [(5, 150)], damaged: ["s140": "a bit is wrong"]) == ["s10", "s130"])
        #expect(kept(archived: [(5, 50), (100, 150)]) == ["s10", "s110", "s140"])
        #expect(kept(archived: [(5, 50), (100, 150)], damaged: ["s110": "a bit is wrong"]) == ["s10", "s120", "s140"])
    }
}
