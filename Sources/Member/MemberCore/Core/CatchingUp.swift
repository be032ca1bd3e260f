internal import EtcdWire
internal import Platform
internal import Raft

/// The followers that a leader has sent its database, until they have caught up. It keeps the log that they need next: else
/// one whose database takes longer than the log lasts is sent another, and another, for as long as clients write.
struct CatchingUp {
    /// For them the log may have so many times the bytes that it keeps for any follower.
    private static let bytesFactor = 8

    /// With the index of the database.
    private var followers: [(id: UInt64, index: UInt64)] = []

    mutating func begin(_ id: UInt64, at index: UInt64) {
        self.end(id)
        self.followers.append((id, index))
    }

    mutating func end(_ id: UInt64) { self.followers.removeAll { $0.id == id } }

    /// Lets go of the log in memory through `index`, but for what any follower is left, and what these need.
    mutating func compact(
        _ storage: MemoryStorage, through index: UInt64, _ raft: RaftStatus, _ configuration: MemberConfiguration
    ) {
        let usual = storage.start(
            ofLast: configuration.snapshotCatchUpEntries, bytes: configuration.snapshotCatchUpBytes, through: index)
        if raft.role != .leader || storage.bytes / Self.bytesFactor > configuration.snapshotCatchUpBytes { self.followers = [] }
        var first = usual
        self.followers.removeAll { follower in
            guard let match = raft.progress.first(where: { $0.id == follower.id })?.match else { return true }
            first = min(first, max(match, follower.index) + 1)
            return match >= follower.index && match + 1 >= usual
        }
        storage.compact(through: first - 1)
    }
}

extension MemoryStorage {
    /// Releases the entries kept behind the last snapshot as newer ones take their place, unless a follower still lacks
    /// them. Otherwise the log would grow to twice its size before each snapshot.
    func trim(applied: UInt64, _ raft: RaftStatus, _ configuration: MemberConfiguration) {
        let kept = self.start(
            ofLast: configuration.snapshotCatchUpEntries, bytes: configuration.snapshotCatchUpBytes,
            through: min(applied, self.lastIndex))
        let replicated = raft.role == .leader ? raft.progress.map(\.match).min() : nil
        self.compact(through: min(kept - 1, self.latestSnapshot.metadata.index, replicated ?? .max))
    }
}
