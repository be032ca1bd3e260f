internal import EtcdFiles
internal import EtcdWire

/// Makes a member's database commits durable, away from the thread that runs Raft. One runs at a time.
package struct DatabaseSync: Sendable {
    /// Nil if the commits are durable already.
    let commits: BoltSync?
    /// A snapshot that the commits cover. Its file is written here too, so that WAL writes do not wait for it.
    let snapshot: RaftSnapshot?
    let snapshots: SnapshotFiles

    /// - Returns: The event for the member's next turn.
    package func run() -> MemberCore.Event {
        do throws(BoltError) { try self.commits?.run() } catch { return .diskFailed(MemberError(.disk, error.description)) }
        do throws(WALError) {
            if let snapshot { try self.snapshots.save(snapshot) }
        } catch {
            return .diskFailed(MemberError(error))
        }
        return .databaseSynced
    }
}
