package import Backups
package import Platform

/// Proves a snapshot by what would be done with it. Every call blocks.
package enum SnapshotTrial {
    /// What was made of a snapshot.
    package struct Restored: Sendable, Hashable {
        /// How long the restore took, without the comparison.
        package var duration: Duration
        /// Whether the keys are those that the member had; else there was nothing to compare them with.
        package var isCompared: Bool
    }

    /// Reads the whole file, as `quorate verify` does, and compares it with its manifest.
    /// - Parameter path: The snapshot's, for this disk.
    /// - Throws: An error of code `damaged` where the snapshot is. Every other says that nothing is proven.
    package static func check(
        _ manifest: SnapshotManifest, at path: String, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) {
        if manifest.hasManifest { try self.checkHash(manifest, path, disk, progress) }
        var source = try RecoverySource.open(path, disk: disk)
        // The hash at its end was checked too.
        if manifest.hasManifest { source.database?.hasHash = false }
        try Verify.run(source, disk: disk, progress: progress).findings.requireNoDamage()
    }

    /// Makes a data directory of a snapshot, as a restore does, and compares its keys with what the member said of them.
    /// - Parameters:
    ///   - scratch: The directory to make. It stays, for the caller to remove.
    ///   - uptime: Advances evenly.
    /// - Throws: As ``check(_:at:disk:progress:)``.
    package static func restore(
        _ manifest: SnapshotManifest, at path: String, to scratch: String, disk: any Disk, progress: ProgressReport? = nil,
        uptime: () -> Duration
    ) throws(RecoveryError) -> Restored {
        // A restore begins with the hash too.
        let start = uptime()
        try self.checkHash(manifest, path, disk, progress)
        var request = RestoreRequest(from: [path], to: scratch)
        request.skipsHashCheck = true
        // The member's hash covers history.
        request.marksCompacted = false
        let report = try Restore.run(request, disk: disk, progress: progress)
        let duration = uptime() - start
        guard report.revision == manifest.contents.reached else {
            throw RecoveryError(
                .damaged, path,
                "revision \(report.revision) was restored, but the manifest says that it holds \(manifest.contents.reached)")
        }
        // What was compacted between the member's answer and its snapshot is missing in one of them.
        guard let said = manifest.labels.memberHash, said.compactRevision == manifest.contents.compactRevision,
            said.revision <= manifest.contents.reached
        else { return Restored(duration: duration, isCompared: false) }
        let found = try KeyHash.totals(
            "\(scratch)/member/snap/db", at: said.revision, compactedTo: said.compactRevision, disk: disk)
        // Where no key lives, the hash is of what a compaction has not come to yet.
        guard found.live > 0 || said.compactRevision == 0 else { return Restored(duration: duration, isCompared: false) }
        guard found.hash == said.hash else {
            let words = found.hash.map { "have hash \($0)" } ?? "cannot all be read"
            throw RecoveryError(
                .damaged, path,
                "its keys at revision \(said.revision) \(words), and had \(said.hash) in member \(manifest.labels.member)")
        }
        return Restored(duration: duration, isCompared: true)
    }

    /// Nothing but damage proves anything.
    private static func failure(_ error: BackupError) -> RecoveryError {
        var failure = RecoveryError(error)
        failure.code = error.code == .damaged || error.code == .incomplete ? .damaged : .disk
        return failure
    }

    /// Reads the whole file, and compares its size and hash with the manifest: a file may be sound, and another one.
    /// - Parameter writer: Receives the image as its database, in the same pass.
    /// - Throws: An error of code `needsIdentity` if it cannot be decrypted, and its stored bytes are intact.
    static func checkHash(
        _ manifest: SnapshotManifest, _ path: String, _ disk: any Disk, _ progress: ProgressReport?,
        into writer: DataDirectoryWriter? = nil
    ) throws(RecoveryError) {
        let read = Result { () throws(DiskError) -> TrailingHash in
            if let writer { return try writer.copy(snapshot: path, progress: progress) }
            return try TrailingHash(of: path, disk) { progress?(RecoveryProgress(.hashing, path, done: $0, total: $1)) }
        }
        if case .failure(let error) = read, error.path == writer?.database { throw RecoveryError(error) }
        let (size, hash): (Int64, String)
        do throws(BackupError) {
            let found = try read.mapError { BackupError($0) }.get()
            (size, hash) = (found.count, try found.check(path))
        } catch {
            guard error.code == .needsIdentity else { throw self.failure(error) }
            // Damage to the header can look like a missing identity.
            do throws(BackupError) { try manifest.stored?.verify(path, disk) } catch { throw self.failure(error) }
            throw RecoveryError(error)
        }
        guard (size, hash) == (manifest.sizeBytes, manifest.sha256) else {
            throw RecoveryError(
                .damaged, path,
                "it has \(size) bytes with hash \(hash), and its manifest says \(manifest.sizeBytes) with \(manifest.sha256)")
        }
    }
}
