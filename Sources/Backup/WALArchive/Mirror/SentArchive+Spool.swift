internal import Backups
internal import Platform

/// A spool's archive beside the same one in a bucket.
extension SentArchive {
    enum Standing {
        /// The spool has what the bucket has, and perhaps more.
        case continues
        /// The bucket has all that the spool has, and more.
        case isBehind
        /// Each has something that the other has not.
        case differs
    }

    /// Compares the two. If the spool continues the archive, pieces that no reader reaches make way for its next uploads.
    func reconcile(_ found: Found) throws -> Standing {
        guard try self.continues(found), try found.unreachablePieces.allSatisfy(self.isReplaceable) else {
            return try self.isInBucket() ? .isBehind : .differs
        }
        guard let first = found.unreachablePieces.first else { return .continues }
        try self.files.removeInAnyOrder(found.unreachablePieces.map { self.folder + $0 })
        self.sentAgain.append("a piece of \(first.prefix { $0 != "/" }.dropLast(ArchivePiece.folderSuffix.count))")
        return .continues
    }

    /// Whether nothing is lost with a piece: it is damaged, or the spool has its contents.
    private func isReplaceable(_ name: String) throws -> Bool {
        guard let bytes = try self.readIfThere(name), let piece = try? ArchivePiece(decoding: bytes, of: name) else {
            return true
        }
        let log = try self.spool.read(piece.segment, piece.logStart..<piece.logStart + Int64(piece.logSize))
        let times = try self.spool.read(
            ArchivedSegment.timesName(of: piece.segment), piece.timesStart..<piece.timesStart + Int64(piece.times.count))
        return times == piece.times && (piece.decodedLogSize == nil ? log == piece.log : log.count == piece.logSize)
    }

    private func continues(_ found: Found) throws -> Bool {
        if try self.fillsGap(found) { return true }
        guard !found.hasGap else { return false }
        // A whole file would hide the pieces that follow. One that has only lost its manifest is closed in the spool.
        if let whole = found.wholeOpen, try self.spool.read(ArchivedSegment.manifestName(of: whole)) == nil { return false }
        if let closed {
            guard try self.spool.read(ArchivedSegment.manifestName(of: closed.name)) == found.manifest else { return false }
            let next = try self.spool.segments().first { $0 > closed.name }
            guard next == nil || next == self.segment else { return false }
        }
        guard let open = found.open else { return true }
        // Another writer has closed the segment, and only that one can finish it.
        guard open.manifest.isEmpty else { return false }
        let log = try self.spool.read(self.segment) ?? []
        let times = try self.spool.read(ArchivedSegment.timesName(of: self.segment)) ?? []
        // Time marks are exact to the nanosecond, so they identify the spool that encoded pieces were made of.
        let hasRecords = open.isEncoded ? log.count >= open.logSize : log.starts(with: open.log)
        return hasRecords && times.starts(with: open.times)
    }

    /// Whether the bucket has lost its newest closed segments, and they are here. Nothing is removed here before it has arrived
    /// there. They are sent as if they were new; of pieces that follow them it shows then whose they are.
    private func fillsGap(_ found: Found) throws -> Bool {
        let closed = self.closed?.name ?? ""
        guard let first = try self.spool.first(), found.hasGap || self.closed != nil && first > closed,
            let name = try self.spool.segments().first(where: { $0 >= first && $0 > closed }),
            let manifest = try self.spool.read(ArchivedSegment.manifestName(of: name))
        else { return false }
        let segment = try ArchivedSegment(manifest: manifest, of: "\(self.spool.path)/\(name)")
        guard self.closed == nil || segment.previous == self.head else { return false }
        self.sentAgain.append(name)
        return true
    }

    private func isInBucket() throws -> Bool {
        var open: [String] = []
        for name in try self.spool.segments().reversed() {
            let manifest = ArchivedSegment.manifestName(of: name)
            if let bytes = try self.spool.read(manifest) {
                // It stands for all segments before it too.
                guard try self.readIfThere(manifest) == bytes else { return false }
                break
            }
            open.append(name)
        }
        return try open.allSatisfy { name in
            guard let bytes = try self.readIfThere(name) else { return false }
            return try bytes.starts(with: self.spool.read(name) ?? [])
        }
    }

    /// Writes what a spool has to have, to go on where the bucket's archive ends: the newest closed segment, and the open one.
    /// - Parameter path: A directory that nobody reads yet.
    func write(_ found: Found, to path: String) throws {
        let disk = self.spool.disk
        if try disk.stat(path) != nil { for name in try disk.list(path) { try disk.remove("\(path)/\(name)") } }
        try disk.makeDirectory(path)
        func write(_ name: String, _ bytes: [UInt8]?) throws {
            if let bytes, !bytes.isEmpty { try disk.writeAndSync(bytes, to: "\(path)/\(name)") }
        }
        if let closed {
            let times = ArchivedSegment.timesName(of: closed.name)
            try write(closed.name, try self.readIfThere(closed.name))
            try write(times, try self.readIfThere(times))
            try write(ArchivedSegment.manifestName(of: closed.name), found.manifest)
            if !closed.previous.isEmpty { try write(ArchivedSegment.startName, closed.start) }
        }
        try write(self.segment, found.open?.log)
        try write(ArchivedSegment.timesName(of: self.segment), found.open?.times)
        try disk.syncDirectory(path)
        if let closed { try ArchiveDirectory(path, disk: disk).verify(closed) }
    }
}
