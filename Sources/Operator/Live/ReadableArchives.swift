internal import Backups
internal import Platform
internal import Recovery

/// The archives of a cluster's log that a restore reads: those in the store that its snapshot is in, those in the cluster's
/// own, and those on this machine. Where the store is a bucket, this machine has the newest entries, and the bucket all others.
struct ReadableArchives: Sendable {
    private(set) var paths: [String] = []
    /// Why a place could not be read, where another has archives of the log too.
    private(set) var missing: [BackupError] = []

    /// No archives.
    init() {}

    /// Blocks.
    /// - Parameter snapshot: The path of the snapshot that is restored.
    init(
        of clusterID: String, _ places: Places, beside snapshot: String? = nil, _ disk: any Disk
    ) throws(BackupError) {
        guard !clusterID.isEmpty else { return }
        var roots = [places.archives]
        if places.spool != places.archives { roots.append(places.spool) }
        if let slash = snapshot?.lastIndex(of: "/"), let store = snapshot?[..<slash], !roots.contains("\(store)/archive") {
            roots.insert("\(store)/archive", at: 0)
        }
        for root in roots {
            do throws(DiskError) {
                let own = try ArchiveRoot(root, disk: disk).names().filter { $0.hasPrefix("\(clusterID)-") }
                self.paths += own.map { "\(root)/\($0)" }
            } catch {
                self.missing.append(BackupError(error))
            }
        }
        if self.paths.isEmpty, let error = self.missing.first { throw error }
    }

    /// What a person must know of a restore that used them: a sentence each.
    var notes: [String] {
        self.missing.map { "An archive could not be read, so other copies of the log were used: \($0.message)" }
    }

    /// Why a restore that used them failed. What it did not find may be in what could not be read, and that may come back.
    func cause(of error: any Error) -> any Error {
        guard let found = error as? RecoveryError, found.code == .unreachable, let missing = self.missing.first else {
            return error
        }
        return missing
    }
}
