package import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Glibc
package import Platform

/// The directory of a warm replica, from which any process can take a copy at a recent point. Every call blocks.
///
/// The replica exists only while its history file does: that is created last and removed first. The follower holds the lock
/// while it writes, and a reader while it copies.
package struct ReplicaFiles: Sendable {
    package let directory: String
    let disk: any Disk

    package init(_ directory: String, disk: any Disk) {
        self.directory = directory
        self.disk = disk
    }

    var database: String { "\(self.directory)/db" }
    var history: String { "\(self.directory)/history" }
    var scratch: String { "\(self.directory)/scratch" }
    /// Of the database; 0 if it is absent.
    var sizeBytes: Int64 { (try? self.disk.stat(self.database))?.size ?? 0 }
    package var exists: Bool { (try? self.disk.stat(self.history)) != nil }

    /// Removes the replica and its directory.
    package func remove() throws(DiskError) {
        guard try self.disk.stat(self.directory) != nil else { return }
        try self.replacement.remove()
        try self.withdraw()
        try self.disk.deleteTree(self.directory)
    }

    /// Writes the state that the members hashed as a snapshot file, which the caller removes.
    /// - Returns: Its path; nil if the replica does not have that state.
    package func writeSnapshot(of timeline: String, at hash: MemberHash) throws -> String? {
        let (path, revision) = ("\(self.scratch)/checkpoint", hash.revision)
        try self.disk.deleteTree(path)
        defer { try? self.disk.deleteTree("\(path).db") }
        let copy = try self.copy(.revision(revision), within: 0...UInt64.max, to: "\(path).db") { history, _ in
            history.metadata.timeline == timeline
        }
        guard let copy = copy?.database else { return nil }
        // The comparison saw neither the rewind nor any later damage, and the file is about to get a valid checksum.
        let summary = try DatabaseSummary.open(copy.path, disk: self.disk)
        guard summary.revision == revision, summary.compactRevision <= hash.compactRevision else { return nil }
        try self.requireNoDamage(in: copy.path)
        let found = try KeyHash.totals(copy.path, at: revision, compactedTo: hash.compactRevision, disk: self.disk)
        guard found.hash == hash.hash else { return nil }
        _ = try SnapshotFileWriter(path: path, disk: self.disk).publish(copy.path, progress: nil)
        return path
    }

    /// Offers a restore a copy that ends within its planned files, so that the result is the one that they would give. After
    /// any error it offers nothing, and the restore starts from its snapshot.
    /// - Parameter open: The follower's database, if the restore has it. It is closed unless it can be continued.
    func database(
        for goal: ReplayGoal, along plan: RecoveryPath, at path: String, use: ReplicaUse = .copy,
        openIn open: ReplicaDatabase? = nil
    ) -> BuiltDatabase? {
        guard !plan.isSnapshotAlone else { return nil }
        do {
            let entries = (plan.snapshot?.lastEntry ?? 0)...plan.lastEntry
            let copy = try self.copy(goal, within: entries, to: path, use: use, openIn: open) {
                try $0.agrees(with: plan, head: $1)
            }
            if copy?.isChecked == false { try self.requireNoDamage(in: path) }
            if let built = copy?.database, !built.matchesFollower, let snapshot = plan.snapshot,
                snapshot.labels.unit == .revisions
            {
                try self.scheduleCompaction(to: snapshot.contents.compactRevision, in: built.path)
            }
            return copy?.database
        } catch {
            return nil
        }
    }

    /// Gives a copy the compaction that a snapshot has. An external cluster's archive reports a compaction some revisions late,
    /// and the cluster ID of a restore depends on it. The rows are removed when the database is next opened.
    private func scheduleCompaction(to revision: Int64, in path: String) throws {
        guard try DatabaseSummary.open(path, disk: self.disk).compactRevision < revision else { return }
        let database = try BoltDatabase.open(path, disk: self.disk, options: .replicaCopy)
        defer { try? database.close() }
        try database.write { transaction throws(BoltError) in
            try transaction.put(Array("scheduledCompactRev".utf8), NewClusterWriter.key(revision), in: Array("meta".utf8))
        }
    }

    /// An entry at or before the one from which the replica would be continued to a target. A restore needs no earlier WAL.
    /// - Returns: Nil if the replica cannot stand in for the plan's snapshot.
    func firstNeededEntry(for target: RestoreTarget, along plan: RecoveryPath) -> UInt64? {
        try? self.read { history, head -> UInt64? in
            guard try history.agrees(with: plan, head: head) else { return nil }
            let last = min(head.index, plan.lastEntry)
            switch target {
            case .revision(let revision) where revision < head.revision:
                return try history.entry(making: revision + 1).map { min(last, max($0, 1) - 1) }
            case .time(let time):
                // After a clock was set back, any segment may have the time mark that decides.
                guard plan.backdated.isEmpty else { return 0 }
                let earlier = plan.segments.prefix { !$0.lacksTimes && $0.times.map { $0.upperBound <= time } == true }
                return min(last, earlier.last?.after ?? 0)
            default: return last
            }
        }
    }

    /// Follows the versions of some keys, including those that were compacted within the replica's history. Nothing is copied.
    /// - Returns: Also the replica's last entry and its oldest revision. Nil if the replica does not agree with the plan.
    func trace(of keys: KeyRange, along plan: RecoveryPath) throws -> (DeletionTrace, lastEntry: UInt64, oldestRevision: Int64)?
    {
        try self.read { history, head in
            guard try history.agrees(with: plan, head: head) else { return nil }
            var versions: [Int64: [HistoryReader.Change]] = [:]
            func add(_ event: WatchEvent) {
                var change = HistoryReader.Change(event)
                change.event.kv.value = []
                if change.revision <= head.revision { versions[change.revision, default: []].append(change) }
            }
            func follow() -> DeletionTrace {
                versions.sorted { $0.key < $1.key }.flatMap(\.value).reduce(into: DeletionTrace()) { $0.addStored($1) }
            }
            try PastState(head, disk: self.disk).forEachVersion(in: keys, add)
            if follow().last?.revision ?? 0 <= head.compactRevision {
                try history.forEachCompactedVersion(in: keys, through: head.index, add)
            }
            var trace = follow()
            // The follower may have passed the end of the plan.
            while let last = trace.last, try history.entry(making: last.revision) ?? 0 > plan.lastEntry {
                versions = versions.filter { $0.key < last.revision }
                trace = follow()
            }
            return (trace, min(head.index, plan.lastEntry), history.metadata.oldestRevision)
        }
    }

    /// The entry that made a revision; nil if that is not within the history.
    func entry(making revision: Int64) throws -> UInt64? { try self.read { history, _ in try history.entry(making: revision) } }

    /// Reads the replica while the follower cannot write. The summary's index is the replica's last entry.
    func read<Value>(_ body: (UndoReader, DatabaseSummary) throws -> Value?) throws -> Value? {
        guard self.exists else { return nil }
        // The follower may be removing the rows of a compaction.
        return try self.withLock(timeout: .seconds(10 + self.sizeBytes >> 24)) {
            let file = try self.disk.open(self.history, .read)
            defer { try? file.close() }
            let history = try UndoReader(try BoltFile(file))
            var head = try DatabaseSummary.open(self.database, disk: self.disk)
            if history.metadata.hasRevisionRecords { head.index = UInt64(clamping: head.revision) }
            return try body(history, head)
        }
    }

    /// Refuses to begin a file that would fill the volume up to its reserve, and then fail.
    /// - Parameter replaced: The replica whose place the file takes, also in a quota.
    package func requireSpace(
        for bytes: Int64, in directory: String, replacing replaced: ReplicaFiles? = nil
    ) throws(RecoveryError) {
        guard let reserve = (self.disk as? DecodingDisk)?.reserve else { return }
        let added = reserve.quota == nil ? bytes : max(0, bytes - (replaced?.sizeBytes ?? 0))
        guard let shortage = reserve.shortage(writing: added, at: directory) else { return }
        throw RecoveryError(.disk, directory, "the replica needs more space here: \(shortage)")
    }

    func withLock<Value>(timeout: Duration, _ body: () throws -> Value) throws -> Value {
        for _ in 0..<Int(timeout / .milliseconds(2)) {
            // A rebuild replaces the file, and a lock on the old one would not stop the follower.
            let lock = try self.disk.open("\(self.directory)/lock", .create)
            defer { try? lock.close() }
            if try lock.tryFlock() { return try body() }
            usleep(2000)
        }
        throw RecoveryError(.disk, self.directory, "another process has locked the replica")
    }

    /// Copies the database, and rewinds the copy if it is beyond the goal or the entries.
    /// - Parameter entries: The last entry of the copy must be among them.
    /// - Returns: Also whether the follower has checked it recently. Nil if the replica is absent, is not suitable, or has
    ///   no such state.
    func copy(
        _ goal: ReplayGoal, within entries: ClosedRange<UInt64>, to path: String, use: ReplicaUse = .copy,
        openIn open: ReplicaDatabase? = nil, if isSuitable: (UndoReader, DatabaseSummary) throws -> Bool
    ) throws -> (database: BuiltDatabase, isChecked: Bool)? {
        try self.read { history, head in
            guard try isSuitable(history, head) else { return nil }
            let last = head.index
            var target = min(last, entries.upperBound)
            var copy = BuiltDatabase(path: path, timeline: history.metadata.timeline)
            if case .index(let index) = goal { target = min(target, index) }
            if case .revision(let revision) = goal, revision < head.revision {
                guard let next = try history.entry(making: revision + 1), next > 0 else { return nil }
                target = min(target, next - 1)
                copy.endsBeforeNextRevision = target == next - 1
            }
            guard entries.contains(target), target >= min(last, history.metadata.oldestEntry) else { return nil }
            let isChecked = self.lastCheck?.isRecent(at: SystemClock().now(), size: self.sizeBytes) == true
            if use == .outline {
                if !isChecked { try self.requireNoDamage(in: self.database) }
                try history.writeOutline(of: head, at: target, to: path, disk: self.disk)
                copy.outlinedBytes = try self.imageBytes(of: head.file)
                copy.matchesFollower = target == last
                return (copy, true)
            }
            let staysOpen = open != nil && target == last
            if !staysOpen { open?.close() }
            if use == .take, try self.take(to: path, isOpen: staysOpen) {
                copy.matchesFollower = staysOpen
            } else {
                try self.copyImage(head.file, to: path)
            }
            if target < last { try history.rewind(path, to: target, disk: self.disk) }
            return (copy, isChecked)
        }
    }

    /// Removes the replica, and renames its database.
    /// - Parameter isOpen: Whether the caller has the database open, and thereby its lock.
    /// - Returns: False if the database is in use, or on another file system.
    private func take(to path: String, isOpen: Bool) throws -> Bool {
        let file = try self.disk.open(self.database, .readWrite)
        defer { try? file.close() }
        guard try isOpen || file.tryFlock() else { return false }
        try self.disk.makeDirectory(parentDirectory(of: path))
        try self.disk.remove(self.history)
        try self.disk.syncDirectory(self.directory)
        guard (try? self.disk.rename(self.database, to: path)) != nil else { return false }
        try self.disk.syncDirectory(self.directory)
        return true
    }

    private func imageBytes(of file: DatabaseFile) throws -> Int64 {
        try file.read(on: self.disk) { Int64(clamping: $0.meta.highWaterMark &* UInt64($0.meta.pageSize)) }
    }

    private func copyImage(_ source: DatabaseFile, to path: String) throws {
        let size = try self.imageBytes(of: source)
        try self.disk.makeDirectory(parentDirectory(of: path))
        try self.disk.deleteTree(path)
        try self.requireSpace(for: size, in: parentDirectory(of: path))
        let file = try self.disk.open(path, .createNew)
        defer { try? file.close() }
        var offset: Int64 = 0
        try self.disk.forEachChunk(of: source.path, upTo: size) { bytes, _ throws(DiskError) in
            try file.write(bytes, at: offset)
            offset += Int64(bytes.count)
        }
    }
}
