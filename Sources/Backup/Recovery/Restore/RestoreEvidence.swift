internal import Backups
internal import EtcdWire
internal import Platform
internal import WALArchive

/// The facts about the sources of a restore that are needed to choose among them.
struct RestoreEvidence {
    /// A stretch of a source's log.
    struct Log {
        var source: Int
        var facts: LogFacts
        var stretch: LogStretch
    }

    /// A segment of the chosen path that yielded less than the catalog had found in it.
    struct Shortfall {
        var segment: SegmentSummary
        /// Names the cause. Its code is `damaged` only if the records show damage; otherwise the file has changed.
        var error: RecoveryError
    }

    var sources: [RecoverySource] = []
    var logs: [Log] = []
    var databases: [DatabaseSummary] = []
    /// Databases that cannot be read at all.
    var unreadable: [Finding] = []
    /// Of all logs.
    var logFacts: [LogFacts] = []
    /// The paths of their sources.
    var clusters: [(path: String, id: UInt64)] = []

    /// Times at which entries were seen, from archives.
    var marks: [TimeMark] = []
    /// The sources that the catalog chose, by index. Their modification times say nothing: the store may be a copy.
    private(set) var cataloged: Set<Int> = []
    /// The segments of the chosen path that lack entries, and those that lack time marks; oldest first.
    private(set) var missingEntries: [Shortfall] = []
    private(set) var missingMarks: [Shortfall] = []
    /// Whether the sources are an external cluster's backups, whose entries are ``RevisionRecord``s.
    private(set) var hasRevisionRecords = false
    /// The position of a ``BuiltDatabase`` among the databases.
    private(set) var built: Int?
    /// Members that entries of the logs are about.
    private var joined: Set<UInt64> = []

    /// - Parameters:
    ///   - backups: Files of a backup store.
    ///   - summary: Of their snapshot, which is then not opened.
    ///   - firstEntry: See ``RestoreBase/firstNeededEntry``.
    ///   - acceptsTruncated: Whether a file among the paths may end anywhere, to be salvaged.
    /// - Throws: With ``RecoveryError/needsVerification``, if anything is wrong with segments that were only listed.
    init(
        _ paths: [String], backups: RecoveryPath? = nil, summary: DatabaseSummary? = nil, from firstEntry: UInt64 = 0,
        acceptsTruncated: Bool = false, disk: any Disk, progress: ProgressReport?
    ) throws(RecoveryError) {
        if let summary {
            self.cataloged = [0]
            self.sources = [RecoverySource(path: summary.file.path, kind: .snapshot, database: summary.file)]
            self.databases = [summary]
        } else if let snapshot = backups?.snapshot {
            if snapshot.hasManifest || backups?.segments.isEmpty == false { self.cataloged.insert(self.sources.count) }
            try self.add(try RecoverySource.open(try snapshot.path, disk: disk), disk, progress)
            // Another database must not silently take its place.
            if let finding = self.unreadable.first {
                throw RecoveryError(.damaged, try snapshot.path, at: finding.offset, finding.what)
            }
        }
        let others = try paths.map { path throws(RecoveryError) in
            try RecoverySource.open(path, acceptsTruncated: acceptsTruncated, disk: disk)
        }
        // A database without a log is matched with the members that the archive's entries name, so all of those are needed.
        let skipsSegments = others.allSatisfy { $0.log != nil }
        var segments = (backups?.segments ?? []).drop { skipsSegments && $0.last < firstEntry }
        while let directory = segments.first?.directory {
            var part = segments.prefix { $0.directory == directory }
            // A damaged segment may have all its entries, but the next one cannot be checked against its last checksum.
            if let damaged = part.firstIndex(where: { $0.damage != nil }) { part = part[...damaged] }
            segments = segments.dropFirst(part.count)
            self.cataloged.insert(self.sources.count)
            let readable = part.filter { $0.last > $0.after || $0.damage == nil }
            do throws(RecoveryError) {
                let metadata = try SegmentMetadata.read(readable, needsManifests: skipsSegments, disk: disk, progress: progress)
                let manifests = metadata.compactMap(\.manifest)
                try self.add(
                    RecoverySource(path: directory, kind: .archive, log: directory), segments: readable, skipping: manifests,
                    disk, progress)
                for (segment, metadata) in zip(readable, metadata) { try self.add(metadata.marks, of: segment) }
            } catch {
                var error = error
                error.needsVerification = !error.isStoreAway && readable.contains { !$0.isVerified }
                throw error
            }
        }
        for source in others { try self.add(source, disk, progress) }
        for run in backups?.backdated ?? TrustedTimes(self.marks.map(TimeRun.init)).backdated {
            self.marks.removeAll(where: run.contains)
        }
        if backups?.unit == .revisions || self.logFacts.contains(where: \.hasRevisionRecords) {
            try self.indexByRevision()
        }
    }

    /// Adds a ``BuiltDatabase`` as the last source.
    mutating func add(built database: DatabaseSummary) {
        var database = database
        database.source = self.sources.count
        self.built = self.databases.count
        self.sources.append(RecoverySource(path: database.file.path, kind: .database, database: database.file))
        self.databases.append(database)
    }

    /// Positions each database at the entry of its revision, where an archive of revisions continues it.
    private mutating func indexByRevision() throws(RecoveryError) {
        if let other = self.logFacts.first(where: { $0.metadata != nil && !$0.hasRevisionRecords }) {
            throw RecoveryError.mixedArchives(other.directory)
        }
        self.hasRevisionRecords = true
        for place in self.databases.indices {
            self.databases[place].index = UInt64(clamping: self.databases[place].revision)
            self.databases[place].term = 0
        }
    }

    /// Ids of members that logs, and databases beside logs, name.
    func knownMembers() -> Set<UInt64> {
        var known = self.loggedMembers()
        for database in self.databases
        where self.sources[database.source].log != nil || self.cataloged.contains(database.source) {
            known.formUnion(database.members)
        }
        return known
    }

    /// Ids of members that logs name.
    private func loggedMembers() -> Set<UInt64> {
        var known = Set(self.logFacts.compactMap { $0.metadata?.nodeID }).union(self.joined)
        for facts in self.logFacts {
            for snapshot in facts.snapshots { known.formUnion(snapshot.confState?.voters ?? []) }
        }
        // An archive is of no member.
        known.subtract([0, RevisionRecord.archiveNodeID])
        return known
    }

    /// - Parameters:
    ///   - segments: The segments of its log to use; nil for all.
    ///   - manifests: Of those that only the replay needs to read.
    private mutating func add(
        _ source: RecoverySource, segments: [SegmentSummary]? = nil, skipping manifests: [ArchivedSegment] = [],
        _ disk: any Disk, _ progress: ProgressReport?
    ) throws(RecoveryError) {
        let place = self.sources.count
        self.sources.append(source)
        for file in [source.database].compactMap(\.self) + source.received {
            do throws(RecoveryError) {
                if let look = try DatabaseSummary(file, source: place, disk: disk) {
                    self.databases.append(look)
                } else if source.log == nil {
                    self.unreadable.append(Finding(file.path, at: 0, "nothing was ever committed to this database"))
                }
            } catch {
                guard error.code != .disk else { throw error }
                self.unreadable.append(Finding(error))
            }
        }
        guard let directory = source.log else { return }
        var members = LoggedMembers()
        let names = segments?.map(\.name)
        var facts = try LogWalk.run(directory, segments: names, skipping: manifests, disk: disk, progress: progress) {
            entry, _, _ in
            members.add(entry, isAboutMembers: entry.kind == .confChange)
            guard entry.kind == .confChange, let change = try? ConfChange(decoding: entry.data) else { return }
            self.joined.insert(change.nodeID)
        }
        if let segments {
            try self.compare(facts, with: segments)
            // The catalog has decided what other damage to its segments means.
            for place in facts.findings.indices { facts.findings[place].isDamage = false }
            for place in facts.stretches.indices { facts.stretches[place].damage = nil }
        }
        let snaps = try source.snap.map { path throws(RecoveryError) in try SnapWalk.run(path, disk: disk).snaps } ?? []
        for look in self.databases.indices where self.databases[look].source == place {
            self.databases[look].correctMembers(members, snaps, facts)
        }
        if let metadata = facts.metadata { self.clusters.append((source.path, metadata.clusterID)) }
        self.logFacts.append(facts)
        for var stretch in facts.stretches {
            if source.kind == .archive {
                stretch.commit = min(stretch.lastIndex, facts.state.vote == RestoredEntries.vote ? facts.state.commit : .max)
            }
            self.logs.append(Log(source: place, facts: facts, stretch: stretch))
        }
        if segments == nil, source.kind == .archive { try self.addMarks(of: facts, disk) }
    }

    /// Records the chosen segments of which fewer entries were read than the catalog had found.
    /// - Throws: If a segment that was only listed is damaged, or does not have exactly the entries that the listing implies.
    private mutating func compare(_ facts: LogFacts, with segments: [SegmentSummary]) throws(RecoveryError) {
        let read = Dictionary(facts.segments.map { ($0.path, $0.lastIndex) }, uniquingKeysWith: max)
        let isAllVerified = segments.allSatisfy(\.isVerified)
        for segment in segments {
            let last = max(segment.after, read[segment.path] ?? 0)
            let damage = facts.findings.first { $0.isDamage && $0.file == segment.path }
            // A segment that is cut off makes the next one unreadable, so any that was only listed may be the cause.
            let isExplained = segment.isVerified && (last >= segment.last || isAllVerified)
            guard isExplained || last == segment.last && damage == nil else {
                throw RecoveryError(.disk, segment.path, "this WAL segment differs from its listing; try again")
            }
            guard last < segment.last else { continue }
            let changed =
                "this WAL segment ends at entry \(last), but held entries up to \(segment.last) when it was verified: it was "
                + "changed while the WAL was read; try again"
            let error = damage.map { RecoveryError($0) } ?? RecoveryError(.disk, segment.path, changed)
            self.missingEntries.append(Shortfall(segment: segment, error: error))
        }
    }

    /// Adds the time marks of a chosen segment, and records it if they end earlier than the catalog had found.
    /// - Throws: Also if the segment was only listed, and its marks do not end with its last entry.
    private mutating func add(_ read: Result<[TimeMark], BackupError>, of segment: SegmentSummary) throws(RecoveryError) {
        var cause = "were removed or changed while the WAL was read"
        do throws(BackupError) {
            let marks = try read.get()
            self.marks += marks
            if !segment.isVerified, marks.last?.index == segment.last { return }
            if segment.isVerified, let last = segment.times?.upperBound, marks.contains(where: { $0.time >= last }) { return }
        } catch {
            cause = "can no longer be read: \(error.message)"
        }
        let error = RecoveryError(.disk, segment.path, "the timestamps of this WAL segment \(cause); try again")
        guard segment.isVerified else { throw error }
        if segment.times != nil { self.missingMarks.append(Shortfall(segment: segment, error: error)) }
    }

    /// Reads the time marks of an archive's directory that was given as a source.
    private mutating func addMarks(of facts: LogFacts, _ disk: any Disk) throws(RecoveryError) {
        for segment in facts.segments {
            do throws(BackupError) {
                let marks = try ArchiveDirectory(facts.directory, disk: disk).times(of: "\(segment.name)")
                self.marks += marks
                // An entry is marked once it is durable, so a log that ends before its last mark is damaged, not torn.
                guard let marked = marks.last?.index, marked > facts.lastIndex, let last = self.logs.indices.last,
                    self.logs[last].facts.directory == facts.directory, self.logs[last].stretch.damage == nil
                else { continue }
                self.logs[last].stretch.damage = Finding(
                    segment.path, at: segment.usedBytes, "it ends at entry \(facts.lastIndex), but held entries up to \(marked)"
                )
            } catch {
                guard RecoveryError(error).code != .disk else { throw RecoveryError(error) }
                self.unreadable.append(Finding(facts.directory, at: 0, error.message))
            }
        }
    }

    /// A member's data whose log is not among the sources. `--wal-dir` puts it elsewhere.
    var sourceWithoutLog: RecoverySource? {
        self.sources.contains { $0.kind == .log } ? nil : self.sources.first(where: \.lacksLog)
    }

    /// Refuses a member's data without its log: the last writes would be missing.
    func checkLogs() throws(RecoveryError) {
        guard let source = self.sourceWithoutLog else { return }
        throw RecoveryError(
            .refused, source.path,
            "this member's WAL is not here, and only the WAL has the latest writes. Add the directory that etcd "
                + "had as --wal-dir: --from \(shellQuoted(source.path)) --from WAL_DIR. If the WAL is lost, "
                + "--allow-damaged-log restores without it (in a spec: allowDamagedLog)")
    }

    /// Refuses sources of different clusters. A log names its cluster in its metadata, a database lists its members.
    func checkCluster(_ input: HistoryInput, hasCatalogedSnapshot: Bool) throws(RecoveryError) {
        guard !input.allowsForeignSources, let first = self.clusters.first else { return }
        let remedy = "; give those of one cluster, or --allow-foreign-sources"
        for other in self.clusters where other.id != first.id {
            throw RecoveryError(
                .refused, "",
                "\(first.path) belongs to cluster \(hexadecimal(first.id)), and \(other.path) to "
                    + "\(hexadecimal(other.id))\(remedy)")
        }
        let (logged, all) = (self.loggedMembers(), self.knownMembers())
        for database in self.databases where !database.members.isEmpty {
            // A database beside a log must belong to the cluster of that log.
            let known = self.sources[database.source].log == nil ? all : logged
            // The catalog has matched it, and a part of an archive need not mention any member of the snapshot.
            if database.source == 0, hasCatalogedSnapshot { continue }
            guard !known.isEmpty, known.isDisjoint(with: database.members + database.removedMembers) else { continue }
            let members = database.members.map { hexadecimal($0) }.joined(separator: ", ")
            throw RecoveryError(
                .refused, database.file.path,
                "its members, \(members), are not members of cluster \(hexadecimal(first.id)), to which "
                    + "\(first.path) belongs\(remedy)")
        }
    }

    /// Whether the logs of a majority of the members, as the newest database knows them, are among the sources.
    var hasMajority: Bool {
        let newest = self.databases.max { $0.index < $1.index }
        guard let members = newest?.members, !members.isEmpty else { return false }
        let present = Set(self.logFacts.filter(\.isSound).compactMap { $0.metadata?.nodeID }).intersection(members)
        return present.count * 2 > members.count
    }
}

extension LogFacts {
    var hasRevisionRecords: Bool { self.metadata?.nodeID == RevisionRecord.archiveNodeID }
}
