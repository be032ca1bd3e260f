internal import EtcdFiles
package import EtcdWire
internal import Platform

/// A request to write to the WAL. A member's writes are numbered, and carried out in order by its ``LogWriter``.
package struct LogWrite: Sendable {
    enum Snapshot {
        /// A leader's snapshot, which replaces the log before `entries`. Its database has been received.
        case received(RaftSnapshot)
        /// The member's own snapshot. Its file and the database that covers it are durable.
        case own(RaftSnapshot)
    }

    var number: UInt64 = 0
    var snapshot: Snapshot?
    var entries: ArraySlice<RaftEntry> = []
    package internal(set) var hardState: HardState?
    /// Whether the member waits for the result. It does not wait for a new commit index alone.
    var isAwaited = true

    /// Whether it has entries or a snapshot. A hard state alone needs a sync only if its term or vote is new.
    package var hasData: Bool { self.snapshot != nil || !self.entries.isEmpty }
}

/// Writes a member's WAL, away from the thread that runs Raft.
package final class LogWriter: @unchecked Sendable {
    // Sendable: one thread calls `write`, and the member calls `close` only after that thread has finished.
    private let log: WriteAheadLog
    private let snapshots: SnapshotFiles
    private let configuration: MemberConfiguration
    /// Entries and the newest hard state of the writes that are combined into the next append.
    private var entries: [RaftEntry] = []
    private var hardState: HardState?
    /// After the first failure nothing is written any more.
    private var failure: MemberError?
    /// Appends that were reported as durable and not written, if that bug is planted.
    private var late = 0

    init(_ log: WriteAheadLog, _ snapshots: SnapshotFiles, _ configuration: MemberConfiguration) {
        self.log = log
        self.snapshots = snapshots
        self.configuration = configuration
    }

    /// Carries out writes with as few syncs as possible: one, unless there are snapshots among them.
    /// - Returns: The event for the member's next turn, if it waits for one.
    package func write(_ writes: [LogWrite]) -> MemberCore.Event? {
        if self.failure == nil {
            do throws(WALError) {
                for write in writes { try self.add(write) }
                self.late += 1
                if !planted(.writesLate) || self.late % 50 == 0 { try self.flush() }
            } catch {
                self.failure = MemberError(error)
            }
        }
        if let failure { return .diskFailed(failure) }
        return writes.last(where: \.isAwaited).map { .logWritten(through: $0.number) }
    }

    private func add(_ write: LogWrite) throws(WALError) {
        if case .received(let snapshot) = write.snapshot {
            try self.flush()
            try self.snapshots.save(snapshot)
            try self.log.append(WALSnapshot(snapshot))
        }
        self.entries.append(contentsOf: write.entries)
        if !planted(.forgetsHardState) { self.hardState = write.hardState ?? self.hardState }
        if planted(.forgetsVote) { self.hardState?.vote = 0 }
        guard let snapshot = write.snapshot else { return }
        // A snapshot record is valid only if the WAL's commit index covers it.
        try self.flush()
        guard case .own(let own) = snapshot else { return try self.log.sync() }
        try self.log.append(WALSnapshot(own))
        let (snapshots, segments) = (self.configuration.maximumSnapshots, self.configuration.maximumLogs)
        if snapshots > 0 { try self.snapshots.purge(keeping: snapshots) }
        if segments > 0 { try self.log.purge(before: own.metadata.index, keeping: segments) }
    }

    /// The hard state comes last and once: recovery tells a torn write from damage by that shape.
    private func flush() throws(WALError) {
        try self.log.append(self.entries, self.hardState)
        self.entries.removeAll(keepingCapacity: true)
        self.hardState = nil
    }

    func close() throws(MemberError) {
        do throws(WALError) { try self.log.close() } catch { throw MemberError(error) }
    }
}

extension WALSnapshot {
    fileprivate init(_ snapshot: RaftSnapshot) {
        self.init(index: snapshot.metadata.index, term: snapshot.metadata.term, confState: snapshot.metadata.confState)
    }
}
