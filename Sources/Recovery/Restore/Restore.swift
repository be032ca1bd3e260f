internal import Domain
public import Platform

/// Makes a data directory that etcd boots from as a new cluster, from a snapshot or from the remains of members.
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

    /// Tries a restore, and reports its result: restores the data, without making a new cluster, and removes it again. So a
    /// target that cannot be reached is found before anything else is touched.
    /// - Parameter request: The trial uses its data directory.
    public static func resolve(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> RestoreReport {
        try self.work(request, disk, progress) { work throws(RecoveryError) in try work.tryOut() }
    }

    /// Restores the data alone, to look at it. It stays below the data directory's temporary name, for the caller to remove.
    static func materialize(
        _ request: RestoreRequest, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> (file: DatabaseFile, report: RestoreReport) {
        try self.work(request, disk, progress) { work throws(RecoveryError) in try work.materialize() }
    }

    /// Where the source is kine's table, makes a database of it first, which goes when the work is done.
    private static func work<Value>(
        _ request: RestoreRequest, _ disk: any Disk, _ progress: ProgressReport?,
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
        guard !request.sources.isEmpty else {
            throw RecoveryError(.notFound, "", "there is nothing to restore from")
        }
        let writer = try DataDirectoryWriter(request.dataDirectory, disk: disk)
        let evidence = try RestoreEvidence(request.sources, disk: disk, progress: progress)
        try evidence.checkCluster(request)
        try evidence.checkLogs()
        var plan = try RestorePlan(request, evidence)
        try writer.begin()
        if case .beforeDelete(let text) = request.target {
            let key = KeyText.bytes(text)
            let search = DeletionSearch(evidence: evidence, plan: plan, writer: writer, disk: disk, progress: progress)
            let deleted = try search.revision(of: key)
            plan.mean("\(KeyText.printable(key)) was deleted last by revision \(deleted)")
            try plan.choose(.revision(deleted - 1), evidence)
            try writer.begin()
        }
        return RestoreWork(
            request: request, evidence: evidence, plan: plan, writer: writer, disk: disk, progress: progress)
    }
}
