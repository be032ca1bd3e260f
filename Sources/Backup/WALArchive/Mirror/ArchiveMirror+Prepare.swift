internal import Backups
internal import EtcdFiles
internal import Platform

extension ArchiveMirror {
    /// Makes the spool continue what the bucket has of this cluster's log. Called before the archiver opens it, and after an
    /// error that ``ArchiveError/isConflict``, with the archiver closed.
    ///
    /// Where the bucket has more, the spool's archive is made anew from it, or is handed over; see ``ArchiveHandover``. What
    /// only the spool has is moved aside, to a directory beside it whose name ends with the time.
    /// - Returns: What it did, for a person to read; nil where nothing was to be done.
    func prepare(_ clusterID: UInt64, now: Timestamp) throws(ArchiveError) -> String? {
        try ArchiveError.wrapping {
            self.reset([:])
            let there = try self.bucket.locations()
            let newest = there.filter { $0.clusterID == clusterID }.max { $0.base < $1.base }
            var here = try self.spool.locations()
            var seen: [ArchiveLocation: SentArchive] = [:]
            var said: [String] = []
            for location in here where there.contains(location) {
                let archive = self.unseen(location, now)
                let found = try archive.lookUnlessDamaged(now)
                var standing = try found.map(archive.reconcile) ?? .differs
                if standing == .continues, try self.isOvertaken(location, by: there.filter { !here.contains($0) }) {
                    standing = .differs
                }
                if standing == .continues {
                    seen[location] = archive
                    continue
                }
                // First the new one, so that this machine is without an archive for a moment only.
                let isMade = try location == newest && found.map { try self.make(archive, $0) } == true
                said.append(try self.moveAway(location, standing, now))
                here.removeAll { $0 == location }
                guard isMade else { continue }
                said.append(try self.reveal(location))
                here.append(location)
                seen[location] = archive
            }
            if let newest, !here.contains(where: { $0.clusterID == clusterID && $0.base >= newest.base }) {
                let archive = self.unseen(newest, now)
                let found = try archive.lookUnlessDamaged(now)
                if let found, try self.make(archive, found) {
                    said.append(try self.reveal(newest))
                    here.append(newest)
                    seen[newest] = archive
                } else if found?.canBeRebuilt != true {
                    var handover = try found.flatMap(archive.handover) ?? self.bucket.handOver(newest)
                    if found?.wholeOpen != nil { handover.lastRecord = try self.bucket.record(handover) }
                    try ArchivesElsewhere(root: self.spool.path, disk: self.disk).add(handover)
                    said.append("the WAL archive in \(self.files.uri) continues in a new directory after entry \(handover.end)")
                }
            }
            let others = there.filter { $0.clusterID == clusterID && !here.contains($0) }
            try ArchivesElsewhere(root: self.spool.path, disk: self.disk).add(others)
            self.reset(seen)
            return said.isEmpty ? nil : said.joined(separator: "; ")
        }
    }

    /// Whether another writer has archived again all that only the spool has of an archive, before the spool marked its end.
    ///
    /// A writer that was suspended reads on before it notices its successor, and marks those entries with that late time. In the
    /// store, its marks would hide the successor's; see `ArchiveOverlap`.
    private func isOvertaken(_ location: ArchiveLocation, by others: [ArchiveLocation]) throws -> Bool {
        func end(of directory: ArchiveDirectory) throws(BackupError) -> UInt64 {
            try directory.lastEntry(in: directory.endsCatalog())
        }
        let later = others.filter { $0.clusterID == location.clusterID && $0.base > location.base }
        guard let next = later.min(by: { $0.base < $1.base }) else { return false }
        let (spooled, sent) = (try end(of: self.spool.directory(location)), try end(of: self.bucket.directory(location)))
        guard next.base <= sent, sent < spooled, try spooled <= end(of: self.bucket.directory(next)),
            let own = try self.spool.directory(location).proof(of: spooled),
            let successors = try self.bucket.directory(next).proof(of: sent + 1)
        else { return false }
        return own.time > successors.time
    }

    private func hidden(_ location: ArchiveLocation) -> String { "\(self.spool.path)/.\(location.name).new" }

    /// Writes what the bucket has of an archive into a hidden directory.
    /// - Returns: Whether that can be continued. Otherwise another archive begins.
    private func make(_ archive: SentArchive, _ found: SentArchive.Found) throws -> Bool {
        // An open segment alone says where the archive begins only if it is the first of all.
        guard !found.hasGap, found.canBeRebuilt,
            archive.closed != nil || found.open != nil && SegmentName(archive.segment)?.sequence == 0
        else { return false }
        do {
            try archive.write(found, to: self.hidden(archive.location))
            return true
        } catch let error as BackupError {
            guard error.code == .damaged || error.code == .notFound else { throw error }
            return false
        }
    }

    private func reveal(_ location: ArchiveLocation) throws -> String {
        let path = self.spool.directory(location).path
        try self.disk.rename(self.hidden(location), to: path)
        try self.disk.syncDirectory(self.spool.path)
        return "\(path) was rebuilt from the copy of this archive in \(self.files.uri)"
    }

    private func moveAway(_ location: ArchiveLocation, _ standing: SentArchive.Standing, _ now: Timestamp) throws -> String {
        let path = self.spool.directory(location).path
        if standing == .isBehind {
            try self.spool.sweep()
            try self.spool.retire(location)
            try self.spool.sweep()
            return "\(path) was behind \(self.files.uri), and was removed"
        }
        let aside = "\(path).aside-\(now.description.filter { $0.isLetter || $0.isNumber })"
        try self.disk.rename(path, to: aside)
        try self.disk.syncDirectory(self.spool.path)
        return "\(path) differed from \(self.files.uri), and was moved to \(aside)"
    }
}
