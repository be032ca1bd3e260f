internal import EtcdFiles
internal import EtcdWire

/// The hard state that a member restarts with. It is the last record of a WAL write, so a crash can lose it and keep the entries
/// or the snapshot before it. Those give a lower bound for the term and the commit index.
enum RecoveredHardState {
    /// - Parameters:
    ///   - contents: The WAL from `start` on.
    ///   - applied: The index of the last entry in the database.
    static func of(_ contents: LogContents, from start: WALSnapshot, applied: UInt64) -> HardState {
        var state = contents.state
        let lastTerm = contents.entries.last?.term ?? start.term
        if state.term < lastTerm { state = HardState(term: lastTerm, vote: 0, commit: state.commit) }
        // A leader appends a membership change only after it has applied the previous one. A member that missed two could win
        // an election with a quorum that shares nobody with the current one. The founding members' entries, of term 1, are
        // exempt: they are appended together, and a part of them is no configuration.
        let changes = contents.entries.filter { $0.kind != .normal && $0.term > 1 }
        state.commit = max(state.commit, applied, changes.dropLast().last?.index ?? 0)
        return state
    }
}
