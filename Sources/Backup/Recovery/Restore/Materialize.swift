internal import Platform

/// Makes the database that a plan comes to, and nothing around it: for looking at it.
struct Materialize {
    let evidence: RestoreEvidence
    let plan: RestorePlan
    let disk: any Disk
    let progress: ProgressReport?

    /// - Parameters:
    ///   - path: Where it is made; nothing is there.
    ///   - keys: The keys whose changes `onChange` receives while the WAL is replayed.
    func run(
        to path: String, watching keys: KeyRange? = nil, onChange: (Replay.Change) -> Void = { _ in }
    ) throws(RecoveryError) -> (file: DatabaseFile, revision: Int64) {
        var index: UInt64 = 0
        var revision: Int64 = 1
        switch self.plan.base {
        case .unreachable(let what): throw RecoveryError(.unreachable, "", what)
        case .replay(let base), .rewind(let base as Int?):
            if let base {
                let database = self.evidence.databases[base]
                try DataDirectoryWriter.copy(database.file, to: path, disk: self.disk, progress: self.progress)
                (index, revision) = (database.index, database.revision)
            }
        }
        if let last = self.plan.entries?.upperBound, last > index, self.isReplay {
            let replay = Replay(
                database: path, evidence: self.evidence, plan: self.plan, disk: self.disk, progress: self.progress)
            let outcome = try replay.run(to: self.plan.goal, watching: keys) { change in
                onChange(change)
                return true
            }
            revision = outcome.revision
        }
        guard let info = try RecoveryError.onDisk({ () throws(DiskError) in try self.disk.stat(path) }) else {
            throw RecoveryError(.disk, path, "the database is gone")
        }
        return (
            DatabaseFile(path: path, imageSize: info.size, hasHash: false, modified: info.modified), revision
        )
    }

    private var isReplay: Bool {
        if case .replay = self.plan.base { true } else { false }
    }
}
