internal import Backups
internal import EtcdWire
internal import Synchronization

/// Passes a follower's open database to an approved restore.
///
/// A replica always lacks the last seconds of a busy cluster. With the follower's index of the keys, the restore applies them
/// without loading every key first. Every call may block.
package final class ReplicaHandover: Sendable, Hashable {
    private let state = Mutex<(database: ReplicaDatabase?, isClosed: Bool)>((nil, false))

    package init() {}

    /// The follower must not use the database afterwards. It is closed at once if the restore no longer wants it.
    package func offer(_ database: ReplicaDatabase) {
        self.state.withLock { state in
            if state.isClosed { database.close() } else { state.database = database }
        }
    }

    /// Closes the database, so that it can be renamed, or opened by the follower again.
    package func close() { self.take()?.close() }

    /// Applies archived entries until the goal is reached or passed, and closes the database. After an error it has its last
    /// commit, from which the restore's own replay continues.
    func advance(to goal: ReplayGoal, in part: HistoryPart) throws {
        guard let database = self.take() else { return }
        defer { database.close() }
        // The WALs of surviving members may have entries that were never committed.
        guard let backups = part.backups, backups.files.isEmpty, backups.path.clusterID == database.timeline,
            part.entries?.contains(database.lastEntry + 1) == true
        else { return }
        var stream = EntryStream(part, after: database.lastEntry)
        try database.apply { () throws -> RaftEntry? in
            try part.input.cancellation?.check()
            if case .index(let index) = goal, stream.next > index { return nil }
            if case .revision(let revision) = goal, database.revision > revision { return nil }
            guard stream.next <= backups.path.lastEntry else { return nil }
            return try stream.nextEntry()
        }
        try database.commit()
    }

    private func take() -> ReplicaDatabase? { self.state.withLock { exchange(&$0, with: (nil, true)).database } }

    package static func == (left: ReplicaHandover, right: ReplicaHandover) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
