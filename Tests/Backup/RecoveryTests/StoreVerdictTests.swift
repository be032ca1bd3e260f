import Domain
import FakeBackupStore
import Platform
import Recovery
import TestSupport
import Testing

@testable import Backups

/// A sound store after random changes, each of which shows in a listing.
private struct ChangedStore {
    var files: [String: [UInt8]]
    var cold: [String] = []
    var pins: [String] = []
    /// The names of snapshots from a member whose data differed.
    var distrusted: Set<String> = []
    var changes: [String] = []

    init(_ sound: [String: [UInt8]], _ random: inout SeededRandom) throws {
        self.files = sound
        self.files[".index.json"] = nil
        let snapshots = try sound.filter { $0.key.hasSuffix(".manifest.json") && !$0.key.contains("/") }
            .map { try SnapshotManifest(decoding: $0.value, of: $0.key, uri: $0.key) }.oldestFirst
        var newest = try #require(snapshots.last)
        if random.chance(0.4), let suspect = snapshots.randomElement(using: &random) {
            let labels = suspect.labels
            var divergence = Divergence(member: labels.member, timelineID: labels.clusterID, foundAt: labels.takenAt)
            divergence.agreedAt = random.chance(0.8) ? labels.takenAt - .seconds(15) : nil
            divergence.affectsArchive = random.chance(0.5)
            newest.labels.divergences.append(divergence)
            self.distrusted.insert(suspect.name)
            self.changes.append("\(divergence)")
        }
        if newest.labels.externalClusterID != nil, random.chance(0.6) {
            newest.labels.rollbackID = newest.labels.clusterID
            newest.labels.acceptedRollbackID = random.chance(0.6) ? newest.labels.clusterID : nil
            self.changes.append("rollback, accepted: \(newest.labels.acceptedRollbackID != nil)")
        }
        self.files[SnapshotDirectory.manifest(newest.name)] = newest.encoded()

        self.pins = snapshots.map(\.name).filter { _ in random.chance(0.4) } + (random.chance(0.1) ? ["removed"] : [])
        for name in self.pins { self.files[SnapshotDirectory.pin(name)] = [10] }
        for suffix in [".snapshot", ".wal"] where random.chance(0.5) {
            guard let name = sound.keys.filter({ $0.hasSuffix(suffix) }).sorted().randomElement(using: &random) else {
                continue
            }
            if random.chance(0.4) {
                self.cold.append(name)
            } else {
                self.files[name] = suffix == ".snapshot" && random.chance(0.5) ? sound[name].map { Array($0.prefix(100)) } : nil
                self.changes.append("\(name) \(self.files[name] == nil ? "deleted" : "truncated")")
            }
        }
    }
}

@Suite("What a store's listing offers restores, and so does what its verdict promises")
struct StoreVerdictTests {
    @Test("A managed cluster with a random history", arguments: UInt64(0)..<(isLongRun ? 40 : 2))
    func managed(seed: UInt64) async throws {
        let history = try await BackupHistory(seed: seed, isBucket: seed % 2 == 1)
        let files = try history.contents()
        for round in UInt64(0)..<8 { try self.check(files, points: history.points, seed: seed * 8 + round) }
    }

    @Test("An external cluster that was rolled back", arguments: ["089f8db", "e64fa0d"])
    func external(sample: String) throws {
        let bucket = try StoredBucketTests().load(sample, in: try TemporaryDirectory()).memory
        var files: [String: [UInt8]] = [:]
        for file in try bucket.list("") { files[file.name] = try bucket.read(file.name, at: 0, count: Int(file.size)) }
        for seed in UInt64(0)..<(isLongRun ? 200 : 8) { try self.check(files, points: [], seed: seed) }
    }

    /// - Parameter points: The writes of the store; empty if they are not known.
    private func check(_ sound: [String: [UInt8]], points: [BackupHistory.Point], seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let store = try ChangedStore(sound, &random)
        let copy = try StoreCopy(store.files, cold: store.cold, asBucket: random.chance(0.5), &random)
        let source = try #require(try BackupSource(listing: copy.path, disk: copy.disk))
        let reader = CatalogReader(source, disk: copy.disk, comparesManifests: true)
        let verdict = StoreVerdict(reader.contents, reader.results)
        let context = "seed \(seed), \(store.changes), cold \(store.cold), pinned \(store.pins)"

        func restore(_ target: RestoreTarget, file: String = "", timeline: String? = nil, revision: Int64? = nil) {
            var request = RestoreRequest(from: [copy.path + file], to: "/out", target: target)
            request.timeline = timeline
            do {
                let report = try Restore.resolve(request, disk: copy.disk)
                if let revision { #expect(report.revision == revision, "\(context): \(target)") }
            } catch {
                Issue.record("\(context): \(target) \(file): \(error)")
            }
        }

        var promised = Set(verdict.catalog.timelines.flatMap(\.snapshots).map(\.name))
        if verdict.failures.isEmpty {
            restore(.latest, revision: points.last?.revision)
            promised.formUnion(store.pins)
        }
        #expect(promised.isDisjoint(with: store.distrusted), "\(context)")
        for name in promised.sorted() { restore(.latest, file: "/\(name).snapshot") }
        for timeline in verdict.catalog.timelines {
            for window in verdict.windows(of: timeline) {
                restore(.time(window.lowerBound), timeline: timeline.clusterID)
                restore(.time(window.upperBound), timeline: timeline.clusterID)
                let inside = points.filter { $0.clusterID == timeline.clusterID && window.contains($0.time) }
                guard let point = inside.randomElement(using: &random) else { continue }
                restore(.time(point.time), revision: point.revision)
            }
        }
    }
}
