package import Backups
package import EtcdFiles
package import EtcdWire
internal import Glibc
package import Platform
package import WALArchive

/// Reads all segments of a log, and reports their contents and every damage. After damage it continues with the next segment.
package struct LogWalk {
    private let disk: any Disk
    private let progress: ProgressReport?
    /// The segments that are taken from their manifests and not read, by name.
    private let skipped: [String: ArchivedSegment]
    private var facts: LogFacts
    private var findings = FindingLog()
    private var origin = LogOrigin.Scanner()
    /// The position at which progress was last reported.
    private var reported: (segment: Int, end: Int64) = (0, 0)
    /// The bytes of all segments.
    private var total: Int64 = 0
    /// For each segment, the bytes of all segments before it.
    private var starts: [Int64] = []
    /// Why the next entry begins a stretch, where it does.
    private var isBroken = true

    /// - Parameters:
    ///   - segments: The names of the segments to read; nil for all. It is an error if one of them is gone.
    ///   - manifests: Of archived segments that need not be read. Those whose entries have one term are skipped: their
    ///     manifests say all that the result has about entries. `visit` does not see them, and their damage is not found.
    ///   - visit: Called with every entry in the order they were written, those included that others replace.
    package static func run(
        _ directory: String, segments: [String]? = nil, skipping manifests: [ArchivedSegment] = [], disk: any Disk,
        progress: ProgressReport? = nil, visit: (RaftEntry, LogItem, inout FindingLog) -> Void = { _, _, _ in }
    ) throws(RecoveryError) -> LogFacts {
        var walk = LogWalk(directory, manifests, disk, progress)
        do throws(WALError) {
            try walk.listSegments(segments)
        } catch {
            guard error.code != .disk else { throw RecoveryError(readingListed: error) }
            walk.findings.add(Finding(RecoveryError(error)))
        }
        try walk.read(visit)
        walk.facts.findings = walk.findings.all(of: directory)
        walk.facts.origin = walk.origin.origin
        return walk.facts
    }

    private init(_ directory: String, _ manifests: [ArchivedSegment], _ disk: any Disk, _ progress: ProgressReport?) {
        let uniform = manifests.filter { $0.after.term == $0.last.term && $0.after.index < $0.last.index }
        self.skipped = Dictionary(uniform.map { ($0.name, $0) }) { $1 }
        self.disk = disk
        self.progress = progress
        self.facts = LogFacts(directory: directory)
    }

    private mutating func listSegments(_ chosen: [String]?) throws(WALError) {
        let names =
            if let chosen { chosen.compactMap { SegmentName($0) } } else {
                try LogReader.segments(self.facts.directory, disk: self.disk)
            }
        for name in names {
            let path = "\(self.facts.directory)/\(name)"
            self.starts.append(self.total)
            if let manifest = self.skipped["\(name)"] {
                self.facts.segments.append(
                    SegmentFacts(name: name, path: path, fileSize: manifest.sizeBytes, modified: manifest.closedAt))
                self.total += manifest.sizeBytes
                continue
            }
            // The decoded size takes a download of its own. Chosen segments need their size only to report progress.
            let info = try Self.stat(path, self.disk, decodes: chosen == nil)
            self.facts.segments.append(
                SegmentFacts(name: name, path: path, fileSize: info.size, modified: info.modified))
            self.total += info.size
        }
    }

    private static func stat(_ path: String, _ disk: any Disk, decodes: Bool) throws(WALError) -> FileInfo {
        do throws(DiskError) {
            guard var info = try disk.stat(path) else { throw DiskError("stat", path, ENOENT) }
            if decodes, disk is DecodingDisk { info.size = try disk.decodedSize(of: path) }
            return info
        } catch {
            throw WALError(error)
        }
    }

    private mutating func read(_ visit: SourceFacts.EntryVisitor) throws(RecoveryError) {
        var start = 0
        while start < self.facts.segments.count {
            if self.skip(start) {
                start += 1
                continue
            }
            do throws(WALError) {
                start = try self.read(from: start, visit)
            } catch {
                guard error.code != .disk else { throw RecoveryError(readingListed: error) }
                let finding = Finding(RecoveryError(error))
                self.findings.add(finding)
                self.facts.end = .damaged(file: error.path, offset: error.offset ?? 0, what: error.message)
                self.endStretch(finding)
                start = max(start + 1, (self.facts.segments.firstIndex { $0.path == error.path } ?? start) + 1)
            }
        }
    }

    /// Adds the entries of a segment that is not read.
    /// - Returns: False if it must be read: it has no such manifest, or does not continue the entries before it.
    private mutating func skip(_ segment: Int) -> Bool {
        guard let manifest = self.skipped["\(self.facts.segments[segment].name)"], !self.isBroken, self.isAdjacent(segment),
            let last = self.facts.stretches.indices.last, self.facts.lastIndex == manifest.after.index,
            self.facts.lastTerm == manifest.after.term
        else { return false }
        self.facts.segments[segment].usedBytes = manifest.sizeBytes
        self.facts.segments[segment].entries = Int64(clamping: manifest.last.index - manifest.after.index)
        self.facts.segments[segment].firstIndex = manifest.after.index + 1
        self.facts.segments[segment].lastIndex = manifest.last.index
        self.facts.stretches[last].runs[self.facts.stretches[last].runs.count - 1].last = manifest.last.index
        self.facts.stretches[last].segments = self.facts.stretches[last].segments.lowerBound...segment
        return true
    }

    /// Whether a segment has the sequence number after that of the one before it.
    private func isAdjacent(_ segment: Int) -> Bool {
        self.facts.segments[segment].name.sequence == self.facts.segments[segment - 1].name.sequence &+ 1
    }

    /// Reads segments up to the end, to a gap between them, or to one that may be skipped.
    /// - Returns: The segment to go on with.
    private mutating func read(
        from start: Int, _ visit: SourceFacts.EntryVisitor
    ) throws(WALError) -> Int {
        var stop = start + 1
        while stop < self.facts.segments.count, self.isAdjacent(stop),
            self.skipped["\(self.facts.segments[stop].name)"] == nil
        {
            stop += 1
        }
        var cursor = LogReader.cursor(
            self.facts.directory, segments: self.facts.segments[start..<stop].map(\.name), disk: self.disk)
        let prefetcher = SegmentPrefetcher(self.facts.segments[start..<stop].map(\.path), disk: self.disk)
        prefetcher.advance(to: 0)
        var current = start
        while let item = try cursor.next() {
            while self.facts.segments[current].name != item.segment {
                current += 1
                prefetcher.advance(to: current - start)
            }
            self.facts.segments[current].usedBytes = item.end
            self.report(current, item.end)
            try self.process(item, of: current, visit)
        }
        if stop < self.facts.segments.count {
            if self.isAdjacent(stop) { return stop }
            let (last, next) = (self.facts.segments[stop - 1], self.facts.segments[stop])
            let finding = Finding(
                last.path, at: last.usedBytes, "the WAL continues in \(next.name): the segments in between are missing")
            self.findings.add(finding)
            self.endStretch(finding)
        } else if let end = cursor.end {
            self.facts.end = end
            self.endStretch(nil)
            if case .torn(let file, let offset) = end {
                let cause =
                    cursor.isCutOff
                    ? "the file ends inside a record, as after a full disk. If it was truncated instead, writes are missing"
                    : "the last write was interrupted, and never acknowledged"
                self.findings.add(file, at: offset, "torn tail, recoverable: \(cause)", isDamage: false)
            }
        }
        return stop
    }

    private mutating func report(_ segment: Int, _ end: Int64) {
        guard let progress else { return }
        guard segment != self.reported.segment || end - self.reported.end >= 1 << 20 else { return }
        self.reported = (segment, end)
        // A compressed segment has more bytes than its file.
        let done = self.starts[segment] + min(end, self.facts.segments[segment].fileSize)
        progress(RecoveryProgress(.reading, self.facts.directory, done: done, total: self.total))
    }

    private mutating func process(
        _ item: LogItem, of segment: Int, _ visit: SourceFacts.EntryVisitor
    ) throws(WALError) {
        let path = self.facts.segments[segment].path
        self.origin.add(item)
        switch item.kind {
        case .metadata(let bytes):
            guard self.facts.metadata == nil else { return }
            guard let metadata = try? WALMetadata(decoding: bytes) else {
                return self.findings.add(path, at: item.offset, "the record with the WAL's member and cluster is malformed")
            }
            self.facts.metadata = metadata
        case .state(let state): self.facts.state = state
        case .snapshot(let snapshot):
            self.facts.snapshots.append(snapshot)
            // A leader's snapshot replaces a log that is shorter, or that has another term at its index.
            let conflicts = self.facts.term(at: snapshot.index).map { $0 != snapshot.term } ?? false
            if snapshot.index > self.facts.lastIndex || conflicts, !self.isBroken { self.endStretch(nil) }
        case .crc: break
        case .entry(let entry):
            self.count(entry, of: segment)
            self.place(entry, item, of: segment)
            visit(entry, item, &self.findings)
        }
    }

    private mutating func count(_ entry: RaftEntry, of segment: Int) {
        let isFirst = self.facts.segments[segment].entries == 0
        self.facts.segments[segment].entries += 1
        self.facts.segments[segment].firstIndex =
            isFirst
            ? entry.index : min(self.facts.segments[segment].firstIndex, entry.index)
        self.facts.segments[segment].lastIndex = max(self.facts.segments[segment].lastIndex, entry.index)
    }

    private mutating func endStretch(_ damage: Finding?) {
        if !self.isBroken, let last = self.facts.stretches.indices.last {
            self.facts.stretches[last].commit = self.facts.state.commit
            self.facts.stretches[last].damage = damage
        }
        self.isBroken = true
    }

    /// Appends an entry, or replaces those of a former leader from its index on.
    private mutating func place(_ entry: RaftEntry, _ item: LogItem, of segment: Int) {
        let path = self.facts.segments[segment].path
        if !self.isBroken, entry.index > self.facts.lastIndex + 1 {
            let finding = Finding(
                path, at: item.offset, "entries are missing: after \(self.facts.lastIndex) comes \(entry.index)")
            self.findings.add(finding)
            self.endStretch(finding)
        }
        guard !self.isBroken, let last = self.facts.stretches.indices.last else {
            let run = TermRun(term: entry.term, first: entry.index, last: entry.index)
            self.facts.stretches.append(LogStretch(runs: [run], segments: segment...segment))
            self.isBroken = false
            return
        }
        if entry.index == self.facts.lastIndex + 1, entry.term == self.facts.lastTerm {
            self.facts.stretches[last].runs[self.facts.stretches[last].runs.count - 1].last = entry.index
            self.facts.stretches[last].segments = self.facts.stretches[last].segments.lowerBound...segment
            return
        }
        var stretch = self.facts.stretches[last]
        stretch.segments = stretch.segments.lowerBound...segment
        if entry.index <= stretch.lastIndex {
            self.facts.replaced += Int64(clamping: stretch.lastIndex - entry.index + 1)
            while let run = stretch.runs.last, run.last >= entry.index {
                stretch.runs.removeLast()
                if run.first < entry.index {
                    stretch.runs.append(TermRun(term: run.term, first: run.first, last: entry.index - 1))
                }
            }
        }
        if let before = stretch.runs.last, before.term > entry.term {
            self.findings.add(
                path, at: item.offset, "entry \(entry.index) is of term \(entry.term), after one of term \(before.term)")
        }
        if let before = stretch.runs.last, before.term == entry.term {
            stretch.runs[stretch.runs.count - 1].last = entry.index
        } else {
            stretch.runs.append(TermRun(term: entry.term, first: entry.index, last: entry.index))
        }
        self.facts.stretches[last] = stretch
    }
}
