internal import Backups
internal import EtcdFiles

/// Closed segments can vanish from a bucket: by a rule of it that removes what is old, or by a person.
extension SentArchive {
    /// What a look at the closed segments has found.
    struct Check {
        /// How many are gone, since this machine has them no more either, and the first one after all of these.
        var lost: UInt64 = 0
        var next: ArchivedSegment?
    }

    /// Looks by their names whether the closed segments are still there. Sends again what this machine has. What is gone for
    /// good cuts the archive in two.
    /// - Parameters:
    ///   - files: A listing of the archive, made after `closed` was uploaded.
    ///   - needed: The last entry of the oldest snapshot that is kept; 0 where that is not known.
    func check(_ files: [BackupFile], through closed: ArchivedSegment, needed: UInt64) throws -> Check {
        var names = Set(files.map { String($0.name.dropFirst(self.folder.count)) })
        // Whoever removes old segments writes first where the archive begins then: so that is read after the names.
        let start = try self.files.stat(self.folder + ArchivedSegment.startName)
        let oldest = start == nil ? "" : try self.firstName()
        var check = Check()
        for name in try self.spool.segments() where name >= oldest && name <= closed.name {
            try self.sendAgain(name, &names)
        }
        let whole = names.filter { $0 >= oldest && $0 <= closed.name && names.contains(ArchivedSegment.manifestName(of: $0)) }
            .compactMap { SegmentName($0) }.sorted()
        var (expected, next) = (SegmentName(oldest)?.sequence ?? 0, SegmentName?.none)
        for name in whole {
            if name.sequence > expected { (next, check.lost) = (name, check.lost &+ (name.sequence - expected)) }
            expected = name.sequence &+ 1
        }
        guard let next else { return check }
        let segment = try self.segment("\(next)")
        check.next = segment
        // What is left before it stays for as long as a snapshot may lead on from there.
        let isFirst = !names.contains { $0 >= oldest && $0 < segment.name && SegmentName($0) != nil }
        if isFirst || segment.after.index <= needed {
            let condition = start.map { PutCondition.unchanged($0.tag) } ?? .absent
            try self.files.put(self.folder + ArchivedSegment.startName, segment.start, if: condition)
        }
        return check
    }

    /// Sends what the bucket lacks of a closed segment, the manifest last.
    /// - Parameter names: What the bucket has.
    private func sendAgain(_ name: String, _ names: inout Set<String>) throws {
        let manifest = ArchivedSegment.manifestName(of: name)
        let missing = [name, ArchivedSegment.timesName(of: name), manifest].filter { !names.contains($0) }
        guard !missing.isEmpty, try self.spool.read(manifest) != nil else { return }
        for file in missing {
            // A segment without time marks has no file of them.
            guard let bytes = try self.spool.read(file), !bytes.isEmpty else { continue }
            if file == name { try self.place(segment: name, bytes) } else { try self.place(file, bytes) }
            names.insert(file)
            if self.sentAgain.last != name { self.sentAgain.append(name) }
        }
    }
}
