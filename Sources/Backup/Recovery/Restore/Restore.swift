internal import Domain
public import Platform

/// Makes a data directory that etcd boots from as a new cluster, from backups or from the remains of members.
///
/// It begins with the newest database at or before the target, applies the entries of the chosen log after it, as a member
/// would, and then makes it the first state of a new cluster: new members, new ids, a new log. It writes nothing into its
/// sources. Every call blocks.
public enum Restore {
    public static func run(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        try self.work(request, disk, progress) { work throws(RecoveryError) in try work.run() }
    }

    /// Restores into one snapshot file with its SHA-256 and the revision bump inside, for `etcdutl snapshot restore` and the
    /// tools that are built on it.
    /// - Parameter request: Its `dataDirectory` is the path of the file, which must not exist. Its `cluster` is not used.
    package static func writeSnapshot(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        let output = SnapshotFileWriter(path: request.dataDirectory, disk: disk)
        try output.checkIsFree()
        return try self.work(request, disk, progress) { work throws(RecoveryError) in try work.writeSnapshot(output) }
    }

    /// Tries a restore, and reports its result: restores the data, without making a new cluster, and removes it again. So a
    /// target that cannot be reached is found before anything else is touched.
    /// - Parameter request: The trial uses its data directory.
    public static func resolve(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        try self.work(request, disk, progress) { work throws(RecoveryError) in try work.tryOut() }
    }

    /// Restores the data alone, as a database that a later restore can start from. It stays below the data directory's
    /// temporary name, for the caller to remove.
    public static func materialize(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> (file: DatabaseFile, report: RestoreReport) {
        try self.work(request, disk, progress) { work throws(RecoveryError) in try work.materialize() }
    }

    /// Where the sources include backups, the catalog chooses the files first.
    private static func work<Value>(
        _ request: RestoreRequest, _ disk: any Disk, _ progress: ProgressReport?,
        _ body: (inout RestoreWork) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        // Refuses a directory that is in use before any backup is read.
        _ = try DataDirectoryWriter(request.dataDirectory, disk: disk)
        guard var restore = try CatalogRestore(request, disk: disk, progress: progress) else {
            return try self.work(onFiles: request, disk, progress, body)
        }
        var earliest: Int64 = 0
        return try restore.run { request, disk throws(RecoveryError) in
            try self.work(onFiles: request, disk, progress, body)
        } findDeletion: { request, disk throws(RecoveryError) in
            let (evidence, plan, writer) = try self.examine(request, disk, progress)
            defer { try? writer.abandon() }
            return try self.deletion(evidence, plan, writer, disk, progress, notBefore: &earliest) ?? 0
        }
    }

    /// Where the source is kine's table, makes a database of it first, which goes when the work is done.
    private static func work<Value>(
        onFiles request: RestoreRequest, _ disk: any Disk, _ progress: ProgressReport?,
        _ body: (inout RestoreWork) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        guard let table = try KineSource(request, disk: disk, progress: progress) else {
            var work = try self.prepare(request, disk, progress)
            return try body(&work)
        }
        defer { table.remove() }
        var request = request
        request.sources = [table.database]
        do throws(RecoveryError) {
            var work = try self.prepare(request, disk, progress)
            work.table = table
            return try body(&work)
        } catch {
            throw table.named(error)
        }
    }

    private static func prepare(
        _ request: RestoreRequest, _ disk: any Disk, _ progress: ProgressReport?
    ) throws(RecoveryError) -> RestoreWork {
        var (evidence, plan, writer) = try self.examine(request, disk, progress)
        var earliest: Int64 = 0
        if case .beforeDelete(let text) = request.target,
            let deleted = try self.deletion(evidence, plan, writer, disk, progress, notBefore: &earliest)
        {
            plan.mean("\(KeyText.printable(KeyText.bytes(text))) was last deleted by revision \(deleted)")
            try plan.choose(.revision(deleted - 1), evidence)
        }
        try writer.begin()
        return RestoreWork(request: request, evidence: evidence, plan: plan, writer: writer, disk: disk, progress: progress)
    }

    static func examine(
        _ request: RestoreRequest, _ disk: any Disk, _ progress: ProgressReport?
    ) throws(RecoveryError) -> (RestoreEvidence, RestorePlan, DataDirectoryWriter) {
        guard !request.sources.isEmpty || request.chosen != nil else {
            throw RecoveryError(.notFound, "", "there is nothing to restore from")
        }
        let writer = try DataDirectoryWriter(request.dataDirectory, disk: disk)
        let evidence = try RestoreEvidence(request.sources, backups: request.chosen?.path, disk: disk, progress: progress)
        try evidence.checkCluster(request)
        try evidence.checkLogs()
        return (evidence, try RestorePlan(request, evidence), writer)
    }

    /// The revision that deleted the key of the target last; nil for any other target.
    private static func deletion(
        _ evidence: RestoreEvidence, _ plan: RestorePlan, _ writer: DataDirectoryWriter, _ disk: any Disk,
        _ progress: ProgressReport?, notBefore earliest: inout Int64
    ) throws(RecoveryError) -> Int64? {
        guard case .beforeDelete(let text) = plan.request.target else { return nil }
        if let known = plan.request.deletedAt { return known }
        try writer.begin()
        let search = DeletionSearch(evidence: evidence, plan: plan, writer: writer, disk: disk, progress: progress)
        let key = KeyText.bytes(text)
        if let deletion = try search.lastDeletion(of: key, notBefore: &earliest) { return deletion.revision }
        throw RecoveryError(
            .unreachable, "",
            "the sources' history has no deletion of \(KeyText.printable(key)); a very recent one may not be archived yet")
    }
}
