internal import Backups
internal import EtcdWire
internal import Synchronization

/// Passes a follower's open database to a restore or a preview.
///
/// A replica always lacks the last seconds of a busy cluster. With the follower's index of the keys, they are applied without
/// loading every key first. Every call may block.
package final class ReplicaHandover: Sendable, Hashable {
    private struct State {
        var database: ReplicaDatabase?
        var isLoan: Bool
        var isClosed = false
    }

    private let state: Mutex<State>

    /// - Parameter isLoan: Whether the follower gets the database back, unchanged and still open.
    package init(isLoan: Bool = false) {
        self.state = Mutex(State(isLoan: isLoan))
    }

    package var isLoan: Bool { self.state.withLock { $0.isLoan } }
    /// Whether the restore is done with the database, or no longer wants it.
    package var isClosed: Bool { self.state.withLock { $0.isClosed } }
    /// Nil before the offer, after ``close()``, and after an error has closed the database.
    var database: ReplicaDatabase? { self.state.withLock { $0.database?.isClosed == false ? $0.database : nil } }

    /// - Returns: Whether it was accepted. The follower must not use the database then, or in a loan not until ``isClosed``.
    @discardableResult
    package func offer(_ database: ReplicaDatabase) -> Bool {
        self.state.withLock { state in
            if !state.isClosed { state.database = database }
            return !state.isClosed
        }
    }

    /// For a follower that ends during a loan.
    /// - Returns: Whether the database is still in use, and will be closed afterwards. Otherwise the follower closes it.
    package func giveUpLoan() -> Bool {
        self.state.withLock { state in
            state.isLoan = false
            return !state.isClosed
        }
    }

    /// Ends a loan. Otherwise it closes the database, so that it can be renamed, or opened by the follower again.
    package func close() {
        self.state.withLock { state in
            state.isClosed = true
            if let database = state.database.take(), !state.isLoan { database.close() }
        }
    }

    /// Applies archived entries until the goal is reached or passed. After an error the database is closed at its last commit,
    /// from which the restore's own replay continues.
    /// - Returns: The database, if it is still open.
    func advance(to goal: ReplayGoal, in part: HistoryPart) -> ReplicaDatabase? {
        guard let database, let backups = part.backups, backups.path.clusterID == database.timeline else {
            self.close()
            return nil
        }
        var stream = EntryStream(part, after: database.lastEntry)
        let isContinued = part.entries?.contains(stream.next) == true
        do {
            try database.apply { () throws -> RaftEntry? in
                try part.context.cancellation?.check()
                if case .index(let index) = goal, stream.next > index { return nil }
                if case .revision(let revision) = goal, database.revision > revision { return nil }
                // Later entries, in the WALs of surviving members, may never have been committed. They are applied only once
                // the file is no replica any more.
                guard isContinued, stream.next <= backups.path.lastEntry else { return nil }
                return try stream.nextEntry()
            }
            try database.commit()
            try database.saveFreelist()
            return database
        } catch {
            self.close()
            return nil
        }
    }

    package static func == (left: ReplicaHandover, right: ReplicaHandover) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
