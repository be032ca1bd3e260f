import ClusterState
import FakeBackupStore
import Platform
import Recovery
import Resources
import TestSupport
import Testing

@testable import Backups
@testable import Codecs
@testable import Planning

/// What can make a restore fail or refuse.
private enum Fact: CaseIterable {
    case rollback, divergence, listedDamage, recordedDamage, storageClass, recipients, pins, hostFiles, secretsKey
}

/// A sound store after a random change for each of some facts.
private struct ChangedStore {
    var files: [String: [UInt8]]
    var cold: [String] = []
    var pins: [String] = []
    /// The names of snapshots from a member whose data differed.
    var distrusted: Set<String> = []
    var changes: [String] = []
    var verification: VerificationRecord?

    init(_ sound: [String: [UInt8]], _ facts: [Fact], _ random: inout SeededRandom) throws {
        self.files = sound
        self.files[".index.json"] = nil
        let snapshots = try sound.filter { $0.key.hasSuffix(".manifest.json") && !$0.key.contains("/") }
            .map { try SnapshotManifest(decoding: $0.value, of: $0.key, uri: $0.key) }.oldestFirst
        var newest = try #require(snapshots.last)
        if facts.contains(.divergence), let suspect = snapshots.randomElement(using: &random) {
            let labels = suspect.labels
            var divergence = Divergence(member: labels.member, timelineID: labels.clusterID, foundAt: labels.takenAt)
            divergence.agreedAt = random.chance(0.8) ? labels.takenAt - .seconds(15) : nil
            divergence.affectsArchive = random.chance(0.5)
            newest.labels.divergences.append(divergence)
            self.distrusted.insert(suspect.name)
            self.changes.append("\(divergence)")
        }
        if newest.labels.externalClusterID != nil {
            newest.labels.rollbackID = newest.labels.clusterID
            newest.labels.acceptedRollbackID = facts.contains(.rollback) ? nil : newest.labels.clusterID
            self.changes.append("rollback, accepted: \(newest.labels.acceptedRollbackID != nil)")
        }
        self.files[SnapshotDirectory.manifest(newest.name)] = newest.encoded()

        self.pins = snapshots.map(\.name).filter { _ in random.chance(0.4) } + (facts.contains(.pins) ? ["removed"] : [])
        for name in self.pins { self.files[SnapshotDirectory.pin(name)] = [10] }
        if facts.contains(.recordedDamage), let snapshot = snapshots.randomElement(using: &random) {
            let name = SnapshotDirectory.snapshot(snapshot.name)
            self.files[name]?[(sound[name]?.count ?? 0) / 2] ^= 0xFF
            var known = VerificationStatus()
            known.proofs = [SnapshotVerification(snapshot, .damaged, at: newest.labels.takenAt)]
            self.verification = VerificationRecord(snapshot: snapshot.name, time: newest.labels.takenAt, damage: nil)
            self.verification?.results = known.document
            self.changes.append("\(name) flipped")
        }
        for fact in [Fact.storageClass, .listedDamage] where facts.contains(fact) {
            let suffix = random.chance(0.6) ? ".snapshot" : ".wal"
            let names = Set(sound.keys.filter { $0.hasSuffix(suffix) }).subtracting(self.cold)
            guard let name = names.sorted().randomElement(using: &random) else { continue }
            if fact == .storageClass {
                self.cold.append(name)
            } else {
                self.files[name] = suffix == ".snapshot" && random.chance(0.5) ? sound[name].map { Array($0.prefix(100)) } : nil
                self.changes.append("\(name) \(self.files[name] == nil ? "deleted" : "truncated")")
            }
        }
    }
}

/// What one form of the commands tells the user.
private struct Claims {
    var findings: [BackupFinding]
    var snapshots: [String]
    /// With the timeline that the restore must name, if any.
    var windows: [(times: ClosedRange<Timestamp>, timeline: String?)]
}

/// What the verdict is told about a store.
private struct Knowledge {
    var contents: StoreContents
    var listed: VerificationResults
    var verification: VerificationRecord?
    var hostFiles: HostFilesRecord
    var identityIDs: Set<String>?

    mutating func withhold(_ fact: Fact) {
        switch fact {
        case .rollback:
            let newest = self.contents.snapshots.last?.labels.clusterID
            self.contents.snapshots.removeAll { $0.labels.clusterID != newest }
            self.contents.segments.removeAll { $0.clusterID != newest }
            self.contents.pinned = []
        case .divergence:
            for index in self.contents.snapshots.indices { self.contents.snapshots[index].labels.divergences = [] }
        case .listedDamage: self.listed = VerificationResults()
        case .recordedDamage: self.verification = nil
        case .storageClass: self.contents.snapshots = self.contents.snapshots.map(\.ignoringColdStorage)
        case .recipients: self.identityIDs = nil
        case .pins: self.contents.pinned = []
        case .hostFiles: self.hostFiles.failure = nil
        case .secretsKey: self.hostFiles.missingKeys = nil
        }
    }

    /// Of `quorate check STORE` and `quorate backups STORE`.
    var storeClaims: Claims {
        var facts = StoreFacts(self.contents, self.listed, verification: self.verification)
        facts.hostFiles = self.hostFiles
        facts.identityIDs = self.identityIDs
        let catalog = facts.planner.catalog
        return Claims(
            findings: BackupVerdict.findings(in: [facts]), snapshots: catalog.usableSnapshots.map(\.name),
            windows: catalog.timelines.flatMap { timeline in
                facts.planner.windows(of: timeline).map { ($0, timeline.clusterID) }
            })
    }

    /// Of the status, with the window that `BackupReady` names, and of the report that the dashboard draws.
    func clusterClaims() throws -> Claims {
        let (snapshots, newest) = (self.contents.snapshots, try #require(self.contents.snapshots.last))
        let now = newest.labels.takenAt + .seconds(86_400)
        var cluster = EtcdCluster(metadata: ObjectMeta(name: newest.labels.cluster), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.archive = ArchiveSpec()
        if newest.labels.externalClusterID != nil { cluster.spec.external = ExternalSpec() }
        cluster.status.clusterID = BackupCatalog(self.contents).timelines.last?.clusterID
        cluster.status.backup.lastSnapshot = newest.artifact
        cluster.status.backup.archiveLag = ArchiveLag(revisions: 0, seconds: 0)
        var known = VerificationStatus(self.verification) ?? VerificationStatus()
        known.proofs += snapshots.filter { self.listed.damagedSnapshots[$0.name] != nil }.map {
            SnapshotVerification($0, .damaged, at: now)
        }
        if known[newest.name] == nil { known.proofs.append(SnapshotVerification(newest, .checked, at: now)) }
        cluster.status.backup.verification = known
        var observed = ObservedCluster()
        observed.snapshots = SnapshotListing(snapshots: snapshots, damaged: [:])
        observed.snapshots?.pinned = self.contents.pinned.intersection(snapshots.map(\.name))
        observed.snapshots?.brokenPins = self.contents.pinned.subtracting(snapshots.map(\.name))
        observed.archives.segments = self.contents.segments
        observed.identityIDs = self.identityIDs
        observed.external = ExternalObservation()
        observed.external?.hostFiles = self.hostFiles.failure.map { .failed($0) }
        observed.external?.missingEncryptionKeys = self.hostFiles.missingKeys
        let input = DecisionInput(cluster: cluster, requests: Requests(), observed: observed, memory: ClusterMemory(), now: now)
        let (builder, report) = (DecisionBuilder(input), BackupAccount.report(input))
        var windows = report.stretches.map { $0.earliest...$0.latest }
        if let window = builder.storedPoints.window { windows.append(window.earliest...window.latest) }
        return Claims(
            findings: builder.backupFindings(cluster.status),
            snapshots: report.snapshots.filter { $0.unusableReason == nil }.map(\.name), windows: windows.map { ($0, nil) })
    }
}

@Suite(
    "What a store or its cluster offers restores, and so does what the verdict promises")
struct StoreVerdictTests {
    private let key: AgeIdentity

    init() throws {
        self.key = try AgeIdentity(key: Array(repeating: 1, count: 32))
    }

    private func history(seed: UInt64, isEncrypted: Bool) async throws -> BackupHistory {
        try await BackupHistory(
            seed: seed, isBucket: seed % 2 == 1, encodings: isEncrypted ? [Encoding(recipients: [self.key.recipient])] : [],
            identities: [self.key])
    }

    private func files(of sample: String) throws -> [String: [UInt8]] {
        let bucket = try StoredBucketTests().load(sample, in: try TemporaryDirectory()).memory
        var files: [String: [UInt8]] = [:]
        for file in try bucket.list("") { files[file.name] = try bucket.read(file.name, at: 0, count: Int(file.size)) }
        return files
    }

    @Test("A managed cluster with a random history", arguments: UInt64(0)..<(isLongRun ? 40 : 2))
    func managed(seed: UInt64) async throws {
        let history = try await self.history(seed: seed, isEncrypted: seed % 3 == 1)
        let files = try history.contents()
        for round in UInt64(0)..<8 {
            #expect(try self.falseClaims(files, points: history.points, seed: seed * 8 + round) == [[], []])
        }
    }

    @Test("An external cluster that was rolled back", arguments: ["089f8db", "e64fa0d"])
    func external(sample: String) throws {
        let files = try self.files(of: sample)
        for seed in UInt64(0)..<(isLongRun ? 200 : 8) { #expect(try self.falseClaims(files, seed: seed) == [[], []]) }
    }

    @Test("Both forms make a false claim when any one kind of fact is withheld, and only then")
    func withheld() async throws {
        let managed = try await self.history(seed: 0, isEncrypted: true).contents()
        for fact in Fact.allCases {
            let files = fact == .rollback ? try self.files(of: "089f8db") : managed
            let found = try (UInt64(0)..<12).first { seed in
                try self.falseClaims(files, seed: seed, only: fact, isWithheld: true).allSatisfy { !$0.isEmpty }
            }
            let seed = try #require(found, "nothing depends on \(fact)")
            #expect(try self.falseClaims(files, seed: seed, only: fact) == [[], []])
        }
    }

    /// What the store's form claims and no restore delivers, and then the same for the cluster's form.
    /// - Parameters:
    ///   - points: The writes of the store; empty if they are not known.
    ///   - only: Nil for random facts.
    private func falseClaims(
        _ sound: [String: [UInt8]], points: [BackupHistory.Point] = [], seed: UInt64, only: Fact? = nil,
        isWithheld: Bool = false
    ) throws -> [[String]] {
        var random = SeededRandom(seed: seed)
        // These always fail the verdict, which then promises nothing.
        let rare: [Fact] = [.recipients, .pins, .hostFiles, .secretsKey]
        let facts = only.map { [$0] } ?? Fact.allCases.filter { random.chance(rare.contains($0) ? 0.1 : 0.4) }
        let store = try ChangedStore(sound, facts, &random)
        let copy = try StoreCopy(store.files, cold: store.cold, asBucket: random.chance(0.5), identities: [self.key], &random)
        // An offer may need an identity that is kept offline. A promise holds with the one at hand.
        let atHand = facts.contains(.recipients) ? try AgeIdentity(key: Array(repeating: 2, count: 32)) : self.key
        let own = try StoreCopy(store.files, cold: store.cold, asBucket: false, identities: [atHand], &random)
        let hosts = try self.hostFiles(facts)
        let listing = try #require(try BackupSource(listing: copy.path, disk: copy.disk))
        let reader = CatalogReader(listing, disk: copy.disk, comparesManifests: true)
        var known = Knowledge(
            contents: reader.contents, listed: reader.results, verification: store.verification, hostFiles: try hosts.record(),
            identityIDs: [atHand.recipient.id])
        if isWithheld, let only { known.withhold(only) }

        var results: [String: String?] = [:]
        func restore(
            to time: Timestamp? = nil, file: String = "", timeline: String? = nil, revision: Int64? = nil,
            isPromise: Bool = false
        ) -> String? {
            let id = "\(time?.exact ?? "latest") \(file) \(timeline ?? "") \(revision ?? 0) \(isPromise)"
            if let result = results[id] { return result }
            let source = isPromise ? own : copy
            var request = RestoreRequest(from: [source.path + file], to: "/out", target: time.map { .time($0) } ?? .latest)
            request.timeline = timeline
            var failure: String?
            do {
                let reached = try Restore.resolve(request, disk: source.disk).revision
                if reached != revision ?? reached { failure = "\(id): reached \(reached)" }
            } catch {
                failure = "\(id): \(error)"
            }
            results[id] = .some(failure)
            return failure
        }

        let context = "seed \(seed), \(facts), \(store.changes), cold \(store.cold), pinned \(store.pins)"
        let forms: [Claims] = [known.storeClaims, try known.clusterClaims()]
        return try forms.map { claims -> [String] in
            var failures = claims.snapshots.map { restore(file: "/\($0).snapshot") }
            var named = claims.snapshots
            if !claims.findings.contains(where: \.severity.isFailure) {
                named += store.pins
                failures.append(restore(revision: points.last?.revision, isPromise: true))
                failures += store.pins.map { restore(file: "/\($0).snapshot", isPromise: true) }
                let restored = try hosts.versions().last.map { try hosts.read($0, with: [self.key]) }
                if restored?.contents["/encryption.yaml"] == nil { failures.append("no host file has the key for Secrets") }
            }
            if !store.distrusted.isDisjoint(with: named) { failures.append("a distrusted snapshot is offered") }
            for (times, timeline) in claims.windows {
                failures += [times.lowerBound, times.upperBound].map { restore(to: $0, timeline: timeline) }
                let inside = points.filter { $0.clusterID == timeline ?? $0.clusterID && times.contains($0.time) }
                guard let point = inside.randomElement(using: &random) else { continue }
                failures.append(restore(to: point.time, revision: point.revision))
            }
            return failures.compactMap(\.self).map { "\(context): \($0)" }
        }
    }

    private func hostFiles(_ facts: [Fact]) throws -> HostFileStore {
        let files = MemoryFiles(uri: "s3://hosts")
        let store = HostFileStore(of: "c", in: files)
        var record = HostFilesRecord()
        record.isRequired = true
        record.missingKeys = facts.contains(.secretsKey) ? "No backup has key1." : nil
        try record.write(of: "default/c", to: files)
        guard !facts.contains(.hostFiles) else { return store }
        let set = HostFiles(host: "h", contents: [facts.contains(.secretsKey) ? "/ca.key" : "/encryption.yaml": [1]])
        _ = try store.add(set, for: [self.key.recipient], at: Timestamp(seconds: 1))
        return store
    }
}
