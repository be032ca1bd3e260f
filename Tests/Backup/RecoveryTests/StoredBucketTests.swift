import Backups
import Codecs
import EtcdWire
import FakeBackupStore
import Platform
import Recovery
import Synchronization
import TestSupport
import Testing
import WALArchive

/// Buckets as earlier versions left them: see `Tests/Project/EndToEndTests/Stored`.
@Suite struct StoredBucketTests {
    func load(_ name: String, in directory: TemporaryDirectory) throws -> MemoryBucket {
        let sample =
            "\(#filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3).joined(separator: "/"))"
            + "/Project/EndToEndTests/Stored/\(name).bucket.tgz"
        let unpacked = try Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path])
        #expect(unpacked.status == 0, "\(unpacked.text)")
        let stored = DirectoryFiles(path: "\(directory.path)/bucket", disk: RealDisk())
        let bucket = MemoryBucket()
        for file in try stored.list("") {
            try bucket.memory.put(file.name, try stored.read(file.name, at: 0, count: Int(file.size)), if: .absent)
        }
        return bucket
    }

    @Test("A bucket with a snapshot index and a closing piece is verified and restored to its end")
    func indexAndClosingPiece() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("365ad4a", in: directory)
        #expect(try bucket.memory.stat(".index.json") != nil)
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let source = try #require(try BackupSource(store: "s3://backups", disk: reader))
        #expect(try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader).problems == [])
        let report = try Restore.run(RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out"), disk: reader)
        #expect(report.revision == 4021 && report.index == 4024 && report.hashKV == 535_712_679, "\(report)")
    }

    @Test("An external cluster's two timelines are verified, and restore with the hashes that etcd reported")
    func externalCluster() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("089f8db", in: directory)
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let source = try #require(try BackupSource(store: "s3://backups", disk: reader))
        #expect(try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader).problems == [])
        func restore(_ target: RestoreTarget) throws(RecoveryError) -> RestoreReport {
            try Restore.resolve(
                RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out", target: target), disk: reader)
        }
        // The owner restored the cluster without a bump, so both timelines have a revision 12.
        let (earlier, later) = (try restore(.beforeDelete("/k/1")), try restore(.revision(12)))
        #expect(earlier.revision == 12 && earlier.hashKV == 2098504698)
        #expect(later.hashKV == 2355390071 && later.notes.contains { $0.contains("also has a revision 12") })
        let error = #expect(throws: RecoveryError.self) { try restore(.beforeDelete("/none")) }
        #expect(error?.what.contains("in the gap") == true)
    }

    @Test("The end of a sound timeline is restored without accepting damage")
    func endOfTimeline() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("089f8db", in: directory)
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let source = try #require(try BackupSource(store: "s3://backups", disk: reader))
        let verified = try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader)
        let earlier = verified.catalog.timelines[0].clusterID
        let end = try #require(verified.ends[earlier]?.writtenBy)
        var request = RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out", target: .time(end))
        #expect(try Restore.resolve(request, disk: reader).revision == 13)
        // Nothing shows what was written in the gap, so the user must choose the timeline.
        request.target = .time(end + .seconds(2))
        let error = try #require(throws: RecoveryError.self) { try Restore.resolve(request, disk: reader) }
        #expect(error.code != .damaged && error.what.contains("--timeline \(earlier)") && !error.what.contains("damaged"))
        request.timeline = earlier
        #expect(try Restore.resolve(request, disk: reader).revision == 13)
    }

    @Test("After a rollback, the latest point needs a timeline, and other targets name the one that they leave out")
    func rollback() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("089f8db", in: directory)
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        var source = try #require(try BackupSource(store: "s3://backups", disk: reader))
        let timelines = CatalogReader(source, disk: reader).catalog.timelines
        let (earlier, later) = (timelines[0].clusterID, timelines[1].clusterID)
        func restore(_ target: RestoreTarget, from timeline: String? = nil) throws -> RestoreReport {
            var request = RestoreRequest(from: [], to: "\(directory.path)/out", target: target)
            request.sources.append(.backups(source))
            request.timeline = timeline
            return try Restore.resolve(request, disk: reader)
        }
        func label(_ change: (inout SnapshotLabels) -> Void) {
            for place in source.snapshots.indices where source.snapshots[place].labels.clusterID == later {
                change(&source.snapshots[place].labels)
            }
        }
        for timeline in [nil, "1"] as [String?] {
            let error = try #require(throws: RecoveryError.self) { try restore(.latest, from: timeline) }
            #expect(error.what.contains("\(earlier) (before the rollback") && error.what.contains(later))
        }
        let whole = try restore(.latest, from: earlier)
        #expect(whole.revision == timelines[0].lastKnownEntry && whole.clusterOfBackups == earlier)
        #expect(try restore(.revision(12), from: earlier).hashKV == 2098504698)
        #expect(try restore(.revision(12)).omitted.contains { $0.contains(earlier) })

        label { $0.rollbackID = later }
        #expect(throws: RecoveryError.self) { try restore(.revision(12)) }
        label { $0.acceptedRollbackID = later }
        let accepted = try restore(.latest)
        #expect(
            accepted.clusterOfBackups == later && accepted.omitted == [] && accepted.notes.contains { $0.contains(earlier) })
    }

    @Test("A store that records a divergence and an accepted rollback is verified, and distrusts only that member's period")
    func divergenceAndRollback() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("e64fa0d", in: directory)
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let source = try #require(try BackupSource(store: "s3://backups", disk: reader))
        #expect(try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader).problems == [])
        let catalog = CatalogReader(source, disk: reader).catalog
        let (timelines, divergence) = (catalog.timelines.map(\.clusterID), try #require(source.snapshots.divergences.first))
        try #require(timelines.count == 3 && divergence.timelineID == timelines[0] && divergence.affectsArchive)
        #expect(catalog.lastRollback()?.id == timelines[2] && catalog.lastRollback()?.isAccepted == true)
        func restore(_ target: RestoreTarget, from timeline: String? = nil, anyway: Bool = false) throws -> RestoreReport {
            var request = RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out", target: target)
            request.timeline = timeline
            request.allowsDamagedLog = anyway
            return try Restore.resolve(request, disk: reader)
        }
        #expect(try restore(.latest).clusterOfBackups == timelines[2])
        #expect(try restore(.latest, from: timelines[1]).revision == catalog.timelines[1].lastKnownEntry)
        let time = divergence.foundAt - .seconds(8)
        let error = #expect(throws: RecoveryError.self) { try restore(.time(time)) }
        #expect(error?.what.contains("came from \(divergence.member)") == true)
        #expect(try restore(.time(time), anyway: true).omitted.contains { $0.contains("came from \(divergence.member)") })
    }

    @Test("An encrypted store that two controllers wrote in turn restores to the hash that etcd reported")
    func failover() throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("ac316ed", in: directory)
        let identities = try AgeIdentity.all(inFile: "\(directory.path)/identity", on: RealDisk())
        let reader = DecodingDisk(
            ArchiveDisk(RealDisk()), keyring: Keyring(remedy: "") { identities }, scratch: "\(directory.path)/scratch")
        let report = try Restore.resolve(
            RestoreRequest(from: ["\(directory.path)/bucket"], to: "\(directory.path)/out"), disk: reader)
        #expect(report.revision == 22 && report.hashKV == 2_569_225_384)
    }

    @Test("A compressed directory store with a checkpoint is verified, and restores from it to the hash that etcd reported")
    func checkpoint() throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("975aa71", in: directory)
        let (store, scratch) = ("\(directory.path)/bucket", "\(directory.path)/scratch")
        let reader = DecodingDisk(RealDisk(), keyring: Keyring(remedy: ""), scratch: scratch)
        let source = try #require(try BackupSource(store: store, disk: reader))
        #expect(source.snapshots.map(\.labels.isCheckpoint) == [false, true])
        // The WAL before the checkpoint has over 256 MiB.
        if isLongRun {
            #expect(try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader).problems == [])
        }
        let report = try Restore.resolve(RestoreRequest(from: [store], to: "\(directory.path)/out"), disk: reader)
        #expect(report.revision == 283 && report.hashKV == 4_109_343_648 && report.snapshot == source.snapshots.last)
    }

    @Test("The changes of an external cluster continue across a gap, but not across a rollback")
    func changesAfterRollback() throws {
        let directory = try TemporaryDirectory()
        let (bucket, scratch) = (try self.load("e64fa0d", in: directory), "\(directory.path)/scratch")
        let disk = BackupDisk(RealDisk(), stores: bucket, scratch: scratch, keeps: nil)
        let source = try #require(try BackupSource(store: "s3://backups", disk: disk))
        let timelines = CatalogReader(source, disk: disk).catalog.timelines
        let rolledBackAt = try #require(timelines[1].windows.last?.upperBound)
        func changes(until end: Timestamp?) throws -> (times: [Timestamp], mentionsRestore: Bool) {
            let history = try HistoryReader(HistoryInput(["s3://backups"]), scratch: "\(directory.path)/state", disk: disk)
            var times: [Timestamp] = []
            try history.forEachChange(in: KeyRange(prefix: []), during: HistoryPeriod(end: end)) { change in
                if let time = change.time { times.append(time) }
            }
            return (times, history.notes.contains { $0.contains("before the cluster's restore was not read") })
        }
        let (after, before) = (try changes(until: nil), try changes(until: rolledBackAt))
        #expect(after.mentionsRestore && after.times.allSatisfy { $0 > rolledBackAt }, "\(after)")
        let gapEnd = try #require(timelines[1].startTime)
        #expect(!before.mentionsRestore && before.times.contains { $0 < gapEnd } && before.times.contains { $0 > gapEnd })
    }

    @Test("A store with key lists and a marked outage restores to the hash that etcd reported, and its lists are read")
    func keyLists() throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("d4e4ca9", in: directory)
        let (store, scratch) = ("\(directory.path)/bucket", "\(directory.path)/scratch")
        let reader = DecodingDisk(RealDisk(), keyring: Keyring(remedy: ""), scratch: scratch)
        let report = try Restore.resolve(RestoreRequest(from: [store], to: "\(directory.path)/out"), disk: reader)
        #expect(report.revision == 60 && report.hashKV == 2_082_253_852)
        let source = try #require(try BackupSource(store: store, disk: reader))
        #expect(CatalogReader(source, disk: reader).contents.segments.map(\.hasTimeJump) == [false, false, true, false])
        let history = try HistoryReader(HistoryInput([store]), scratch: "\(directory.path)/state", disk: reader)
        var changes: [HistoryReader.Change] = []
        try history.forEachChange(in: KeyRange(key: Array("/app/a".utf8)), during: HistoryPeriod()) { changes.append($0) }
        #expect(try history.addingValues(to: changes).map(\.event.value) == [Array("one".utf8), Array("two".utf8), nil])
        #expect(history.unlistedSegmentCount == 0)
    }

    @Test("A store with a pin and a verification record lists both, and restores to the hash that etcd reported")
    func pinAndVerification() async throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("bbee0b5", in: directory)
        let (store, name) = ("\(directory.path)/bucket", "c-20261231t201911z")
        let record = try #require(try VerificationRecord(of: "c", in: bucket.memory))
        #expect(record.snapshot == name && record.damage == nil)
        let listing = try await DirectorySnapshotStore(path: store, disk: RealDisk(), inspect: SnapshotInspector.inspect).list()
        #expect(listing.pinned == [name] && listing.snapshots.count == 2 && listing.damaged.isEmpty)
        let reader = DecodingDisk(RealDisk(), keyring: Keyring(remedy: ""), scratch: "\(directory.path)/scratch")
        let report = try Restore.resolve(RestoreRequest(from: [store], to: "\(directory.path)/out"), disk: reader)
        #expect(report.revision == 3 && report.hashKV == 185_645_693)
    }

    @Test("A store in the grace period of a retention change lists both policies, and restores to the hash that etcd reported")
    func retentionRecord() async throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("f78c02d", in: directory)
        let store = "\(directory.path)/bucket"
        let listing = try await DirectorySnapshotStore(path: store, disk: RealDisk(), inspect: SnapshotInspector.inspect).list()
        var change = RetentionChange(earlierRules: Retention(keepLast: 30))
        change.earlierRules.window = .seconds(14 * 86_400)
        change.id = "change-c4037fa9ad4b"
        change.deadline = Timestamp(rfc3339: "2027-01-02T21:59:36.067024016Z")
        let policy = RetentionPolicy(rules: Retention(keepLast: 1), hasArchive: true, schedule: nil)
        let uid = try #require(listing.snapshots.last).labels.uid
        #expect(listing.retentionRecords == [uid: .readable(RetentionRecord(policy: policy, change: change))])
        let report = try Restore.resolve(RestoreRequest(from: [store], to: "\(directory.path)/out"), disk: RealDisk())
        #expect(report.revision == 3 && report.hashKV == 1_090_769_097)
    }

    @Test("A retention record has the compaction in force and the limit of the WAL")
    func retentionRecordWithHistory() async throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("48066dc", in: directory)
        let store = "\(directory.path)/bucket"
        let listing = try await DirectorySnapshotStore(path: store, disk: RealDisk(), inspect: SnapshotInspector.inspect).list()
        var policy = RetentionPolicy(rules: Retention(monthly: 12), hasArchive: true, schedule: nil)
        policy.rules.window = .seconds(14 * 86_400)
        policy.rules.walOnlyInWindow = true
        policy.history = .period(.seconds(3600))
        #expect(listing.retentionRecords?.values.first == .readable(RetentionRecord(policy: policy)))
        let report = try Restore.resolve(RestoreRequest(from: [store], to: "\(directory.path)/out"), disk: RealDisk())
        #expect(report.revision == 3 && report.hashKV == 1_827_592_406)
    }

    @Test("A copy's branch archive restores a time that only it has a mark for")
    func branchArchive() throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("1e17157", in: directory)
        #expect(try VerificationRecord(of: "default/c", in: bucket.memory)?.results?["proofs"]?.sequence?.count == 1)
        var request = RestoreRequest(from: ["\(directory.path)/bucket"], to: "\(directory.path)/out")
        let latest = try Restore.resolve(request, disk: RealDisk())
        #expect(latest.revision == 10 && latest.hashKV == 2_339_430_240)
        request.target = .time(Timestamp(seconds: 1_798_868_657))
        #expect(try Restore.resolve(request, disk: RealDisk()).revision == 6)
    }

    @Test("Entries that only a restore has kept lead to the next timeline, and do not count as committed")
    func restoredEntries() throws {
        let directory = try TemporaryDirectory()
        _ = try self.load("c7d3e19", in: directory)
        let reader = DecodingDisk(RealDisk(), keyring: Keyring(remedy: ""), scratch: "\(directory.path)/scratch")
        var request = RestoreRequest(from: ["\(directory.path)/bucket"], to: "\(directory.path)/out")
        #expect(try Restore.resolve(request, disk: reader).revision == 1_000_000_718)
        request.timeline = "e7599f338c8f30d8"
        let earlier = try Restore.resolve(request, disk: reader)
        #expect(earlier.revision == 416 && earlier.notes.contains { $0.hasPrefix("entries 416 to 423 are kept") })
    }

    @Test("A lost manifest and a lost segment of another timeline do not fail every restore")
    func unrelatedLosses() throws {
        let (directory, disk) = (try TemporaryDirectory(), RealDisk())
        _ = try self.load("1e17157", in: directory)
        let files = DirectoryFiles(path: "\(directory.path)/bucket", disk: disk)
        let copies = [
            ".snapshot": "orphan.snapshot",
            "/0000000000000001": "archive/abc-0000000000000001/0000000000000000-0000000000000001.wal.open/0000000000000001",
        ]
        for (suffix, name) in copies {
            let file = try #require(try files.list("").first { $0.name.hasSuffix(suffix) })
            try files.put(name, try files.read(file, at: 0, count: Int(file.size)), if: .absent)
        }
        let request = RestoreRequest(from: ["\(directory.path)/bucket"], to: "\(directory.path)/out")
        #expect(try Restore.resolve(request, disk: disk).revision == 10)
    }

    @Test func theLogInPiecesIsRestoredToItsEnd() throws {
        let disk = RealDisk()
        let directory = try TemporaryDirectory()
        let bucket = try self.load("f25a5e0", in: directory)
        let names = try bucket.memory.list("archive/").map(\.name)
        #expect(names.count { $0.contains(".wal.open/") } == 13 && names.count { $0.hasSuffix(".wal") } == 1, "\(names)")

        let reader = BackupDisk(disk, stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let request = RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out")
        let report = try Restore.run(request, disk: reader)
        #expect(report.revision == 59 && report.index == 62 && report.hashKV == 1_507_482_071, "\(report)")
    }

    @Test("One refused request never lowers the recovery point, and is never called damage", arguments: [true, false])
    func oneRefusal(hasArchive: Bool) throws {
        let directory = try TemporaryDirectory()
        let bucket = try self.load("f25a5e0", in: directory)
        if !hasArchive { try bucket.memory.remove(try bucket.memory.list("archive/").map(\.name)) }
        func reader() -> BackupDisk {
            BackupDisk(RealDisk(), stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        }
        func restore() throws(RecoveryError) -> Int64 {
            // As the controller does for a restore without a target.
            var source = try BackupSource(store: "s3://backups", disk: reader())
            source?.skipsDamagedSnapshots = true
            var request = RestoreRequest(from: [], to: "\(directory.path)/out")
            if let source { request.sources = [.backups(source)] }
            return try Restore.resolve(request, disk: reader()).revision
        }
        func verify() throws(RecoveryError) -> Int64 {
            guard let source = try BackupSource(store: "s3://backups", disk: reader()) else { return 0 }
            let result = try StoreVerification(source, scratch: "\(directory.path)/replay", disk: reader())
            #expect(result.problems == [])
            return result.ends.values.first?.revision ?? 0
        }
        for work in [restore, verify] {
            _ = bucket.memory.takeCalls()
            let expected = try work()
            let requests = bucket.memory.takeCalls().values.reduce(0, +)
            #expect(expected > 1 && requests > 2)
            for refused in 1...requests {
                let count = Atomic(0)
                bucket.memory.fail { _, _ in count.add(1, ordering: .relaxed).newValue == refused ? .refusal(.denied) : nil }
                switch Result(catching: { () throws(RecoveryError) in try work() }) {
                case .success(let revision): #expect(revision == expected, "request \(refused)")
                case .failure(let error):
                    #expect(error.code == .disk && error.what.contains("was refused"), "request \(refused): \(error)")
                }
            }
            bucket.memory.fail(nil)
        }
    }

    @Test("A store is found although the object that has its prefix as a name may not be read")
    func prefixPolicy() throws {
        let directory = try TemporaryDirectory()
        let bucket = MemoryBucket()
        try bucket.memory.put("default/c/a.snapshot", [1], if: .absent)
        bucket.memory.fail { _, name in name.hasPrefix("default/c/") ? nil : .refusal(.denied) }
        let reader = BackupDisk(RealDisk(), stores: bucket, scratch: directory.path)
        #expect(try BackupSource.isStore("s3://backups/default/c", disk: reader))
        #expect(throws: RecoveryError.self) { try BackupSource.isStore("s3://backups/default/other", disk: reader) }
    }

    @Test("A directory of another tool's snapshots is verified, and its newest one restored")
    func cronSnapshots() throws {
        let directory = try TemporaryDirectory()
        let stored = try self.load("f25a5e0", in: directory).memory
        let cron = DirectoryFiles(path: "\(directory.path)/cron", disk: RealDisk())
        let snapshots = try stored.list("").filter { $0.name.hasSuffix(".snapshot") }
        for (file, name) in zip(snapshots, ["etcd-monday.db", "etcd-snapshot-node1.example-1797724800"]) {
            try cron.put(name, try stored.read(file.name, at: 0, count: Int(file.size)), if: .absent)
        }
        try cron.put("etcd-monday.db.sha256", [1], if: .absent)
        let source = try #require(try BackupSource(store: "\(directory.path)/cron", disk: RealDisk()))
        let result = try StoreVerification(source, scratch: "\(directory.path)/replay", disk: RealDisk())
        #expect(result.problems == [] && source.snapshots.count == 2)
        let request = RestoreRequest(from: ["\(directory.path)/cron"], to: "\(directory.path)/out")
        #expect(try Restore.resolve(request, disk: RealDisk()).revision == source.snapshots.map(\.contents.reached).max())
    }
}

struct MemoryBucket: BackupStores {
    let memory = MemoryFiles(uri: "s3://backups")

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { PiecedFiles(self.memory) }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (PiecedFiles(self.memory), String(uri.dropFirst("s3://backups/".count)))
    }
}
