internal import Backups
internal import Platform
internal import Resources

/// The decisions of `quorate restore-host`. It builds and checks a plan, records it in the store, and only then changes the host.
/// All I/O is injected, and blocks.
package struct HostRestore {
    /// The record that decisions are based on, and the store that has it.
    struct Lineage {
        var store: LineageStore
        var record: StoreRecord
        /// Whether it is only a copy's, or empty, because the store that this host backs up to is unavailable.
        var isFallback = false
    }

    /// For how long a command without an exact target is taken to mean a restore that another host has begun.
    private static let joinWindow = Duration.seconds(3600)

    let options: HostRestoreOptions
    let source: any HostRestoreSource
    let io: any HostRestoreIO
    let destination: LineageStore?
    /// Names what this restore creates.
    let time: String

    /// - Parameter destination: The store that this host's spec backs up to. The source may be a copy of it.
    package init(
        _ options: HostRestoreOptions, from source: any HostRestoreSource, destination: LineageStore?, io: any HostRestoreIO
    ) {
        self.options = options
        self.source = source
        self.destination = destination
        self.io = io
        self.time = io.now.namePart
    }

    /// - Throws: A ``CommandError``, also at the end of a preview; ``StoreRequired``.
    package func run() throws {
        if let host = try KubeadmHost.read(on: self.io.system) {
            try self.runInPlace(on: host)
        } else {
            try self.runOnNewHost()
        }
    }

    func readLineage(preferring destination: LineageStore?) throws(CommandError) -> Lineage {
        let other = destination.flatMap { $0.path == self.source.store.path ? nil : $0 }
        if let other {
            self.io.note("Reading the record of restores in \(other.path), which can take minutes if that store is down")
            if let record = other.readIfInUse() { return Lineage(store: other, record: record) }
        }
        if self.source.store.outage != nil { return Lineage(store: self.source.store, record: StoreRecord(), isFallback: true) }
        do throws(BackupError) {
            return Lineage(store: self.source.store, record: try self.source.store.read(), isFallback: other != nil)
        } catch {
            throw CommandError(.failed, error.message)
        }
    }

    /// A store that cannot be written to does not prevent a restore.
    /// - Returns: Why the controllers will not find the restore; nil if they will.
    /// - Throws: If another restore was recorded first.
    func record(_ restore: RecordedRestore, in lineage: Lineage) throws(CommandError) -> String? {
        if let outage = lineage.store.outage { return outage }
        let unavailable = lineage.isFallback ? "\(self.destination?.path ?? "") is unavailable" : nil
        // The source then belongs to a cluster that this restore does not replace.
        if lineage.isFallback, self.options.allowsOtherCluster { return unavailable }
        do throws(BackupError) {
            try StoreRecord.record(restore, of: lineage.store.cluster, after: lineage.record, in: try lineage.store.open())
            return unavailable
        } catch {
            if error.code == .conflict { throw CommandError(.unsafe, "\(error.message). Nothing was changed on this host") }
            return unavailable ?? error.message
        }
    }

    func isRecent(_ restore: RecordedRestore) -> Bool { restore.time.map { self.io.now - $0 < Self.joinWindow } ?? false }

    func liveness(in store: LineageStore) throws(CommandError) -> StoreRecord.WriterLiveness {
        func check(mayWrite: Bool) throws(BackupError) -> StoreRecord.WriterLiveness {
            try StoreRecord.writerLiveness(of: store.cluster, in: try store.open(), mayWrite: mayWrite) {
                self.io.system.sleep(for: $0)
            }
        }
        self.io.note("Checking whether a host still writes to \(store.path), for up to 30 s")
        if self.options.isApproved, let liveness = try? check(mayWrite: true) { return liveness }
        do throws(BackupError) { return try check(mayWrite: false) } catch { throw CommandError(.failed, error.message) }
    }

    /// Refuses to replace a cluster whose writer is alive.
    /// - Parameter isExempt: Whether a lease that is being renewed is no obstacle.
    func requireNoWriter(in store: LineageStore, unless isExempt: (WriterLease) -> Bool) throws(CommandError) {
        guard !self.options.replacesRunningCluster else { return }
        switch try self.liveness(in: store) {
        case .alive(let lease) where !isExempt(lease):
            throw CommandError(
                .unsafe,
                """
                the backups' writer on \(lease.host) is still running, and a cluster restored here would take its backups over. \
                Nothing was changed. To test the recovery without affecting it, run:
                  \(shellCommand(self.source.commands.rehearse))
                To roll that cluster back, begin on one of its hosts. To replace it with this one, add --replace-running.
                """)
        case .unknown:
            let why = self.options.isApproved ? "the store cannot be written to" : "--approve checks that, and refuses if so"
            self.io.print(field: "Not checked", ["whether the backups' writer is still running: \(why)"])
        case .alive, .stopped: break
        }
    }

    /// An approved `restore-host` command for the same backups.
    func command(_ flags: [String]) -> String {
        shellCommand(
            self.source.commands.restoreHost + self.source.commands.fileSources + flags + self.options.sharedFlags + [
                "--approve"
            ])
    }

    /// Notes that a restore is meant to keep every write, so that the controller reports any later ones that the store gets.
    /// The target does not show that, because a preview prints a command with the exact revision.
    func markEndOfBackups(_ restore: inout RecordedRestore, of data: RestoredMember) {
        guard self.options.isApproved, !restore.replacesRunningCluster, !self.options.allowsOtherCluster,
            let timeline = data.timeline, self.source.endsAt(data.revision, of: timeline)
        else { return }
        restore.parameters[RecordedRestore.endOfBackups] = "true"
    }

    var checkNotice: String {
        "To check the backups afterwards: " + shellCommand(["sudo", "quorate", "check", self.source.store.cluster])
    }
}

extension RecordedRestore {
    /// Whether it was meant to keep every write.
    var isToLatest: Bool { self.target == RestoreTarget.latest.description }

    /// The revision of the restored cluster's first write.
    var firstOwnRevision: Int64 {
        let start = ["revision", "bump"].compactMap { self.parameters[$0] }.compactMap { Int64($0) }
        return start.reduce(1, &+)
    }

    /// `cp-1 began a restore at 2027-01-02T03:04:05Z (target: revision 418)`
    var summary: String { "\(self.host) began a restore\(self.time.map { " at \($0)" } ?? "") (target: \(self.target))" }
}
