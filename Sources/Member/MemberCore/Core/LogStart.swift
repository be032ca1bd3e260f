internal import EtcdFiles
internal import EtcdWire

/// Where a member's log is read from when it starts again: the newest snapshot that its database has reached, and who voted and
/// learned then. The log says so itself; before etcd 3.5 only the state's file does, of which nothing else is needed.
struct LogStart {
    var snapshot: WALSnapshot
    var confState = ConfState()
    /// Files that would have been newer, and cannot be read.
    private var problems: [SnapshotFiles.Problem] = []

    /// - Parameters:
    ///   - summary: Of the whole log.
    ///   - applied: The last entry that the database holds.
    /// - Throws: Where the log does not go back to a snapshot that can be read. Nothing is changed on the disk.
    init(_ summary: LogContents, applied: UInt64, _ place: MemberDirectory) throws(MemberError) {
        let candidates = summary.validSnapshots.filter { $0.index <= applied }
        guard let newest = candidates.last else {
            throw MemberError(
                .corrupt, "\(place.database): holds the entries up to \(applied), and the WAL does not reach back to them")
        }
        self.snapshot = newest
        if let state = newest.confState {
            self.confState = state
            return
        }
        do throws(WALError) {
            let found = try place.snapshots.newest(of: candidates)
            self.problems = found.problems
            guard let snapshot = found.snapshot else { throw found.problems[0].error }
            self.snapshot = snapshot
            self.confState = found.state?.metadata.confState ?? ConfState()
            if let problem = found.problems.first, try !Self.reaches(applied, from: snapshot, place) { throw problem.error }
        } catch {
            throw MemberError(error)
        }
    }

    /// Whether the log has all entries from a snapshot up to one.
    private static func reaches(_ index: UInt64, from snapshot: WALSnapshot, _ place: MemberDirectory) throws(WALError) -> Bool
    {
        do throws(WALError) {
            let contents = try LogReader.read(
                place.log, after: snapshot, disk: place.disk, configuration: place.logConfiguration)
            // Entries that a leader's snapshot replaced do not count.
            let later = contents.validSnapshots.filter { $0.index > snapshot.index && $0.index <= index }
            return (contents.entries.last?.index ?? snapshot.index) >= index
                && later.allSatisfy { contents.term(at: $0.index) == $0.term }
        } catch {
            if error.code == .disk { throw error }
            return false
        }
    }

    /// Renames the files that could not be read, as etcd does.
    /// - Returns: What is to be said of it.
    func moveDamagedAside(_ place: MemberDirectory) throws(MemberError) -> [String] {
        var remarks: [String] = []
        for problem in self.problems {
            var remark = "\(problem.error); the log is read from index \(self.snapshot.index) instead"
            do throws(WALError) {
                if problem.error.code != .notFound {
                    try place.snapshots.moveAside(problem.snapshot)
                    remark += ", and the file is renamed to end in .broken"
                }
            } catch {
                throw MemberError(error)
            }
            remarks.append(remark)
        }
        return remarks
    }
}
