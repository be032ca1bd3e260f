internal import EtcdFiles
internal import EtcdWire
internal import Store

/// Who is in the cluster, as a `.snap` file and the entries after it say. Other releases' databases may be behind them, see
/// ``V2Membership/current(after:rows:)``.
struct LoggedMembers {
    private let tree: V2Membership
    private let entries: [RaftEntry]

    /// - Parameters:
    ///   - contents: The log from `start` on.
    ///   - summary: Of the whole log.
    /// - Returns: Nil where no such file can be read, or the log does not go back to one. Then the database has the last word.
    init?(
        _ contents: LogContents, from start: WALSnapshot, _ summary: LogContents, _ place: MemberDirectory
    ) throws(MemberError) {
        do throws(WALError) {
            let found = try place.snapshots.newest(of: summary.validSnapshots.filter { $0.index <= start.index })
            guard let snapshot = found.snapshot else { return nil }
            if let data = found.state?.data {
                // From 3.6 on there may be no tree.
                guard let tree = try? V2Membership(json: data) else { return nil }
                self.tree = tree
            } else {
                self.tree = V2Membership()
            }
            if snapshot == start {
                self.entries = contents.entries
            } else {
                let longer = try LogReader.read(
                    place.log, after: snapshot, disk: place.disk, configuration: place.logConfiguration)
                self.entries = longer.entries
            }
            if let first = self.entries.first, first.index != snapshot.index + 1 { return nil }
            // etcd 3.8 writes no file for a leader's snapshot, which may be ahead of all entries.
            if (self.entries.last?.index ?? snapshot.index) < start.index { return nil }
        } catch {
            if error.code == .disk { throw MemberError(error) }
            return nil
        }
    }

    /// Brings a store's members to what is said here.
    /// - Returns: What is to be said of it.
    func restore(_ store: inout Store) throws(MemberError) -> [String] {
        do throws(StoreError) {
            let changed = try store.restoreMembers(self.tree, then: self.entries)
            guard !changed.isEmpty else { return [] }
            let names = changed.map { String($0, radix: 16) }.joined(separator: ", ")
            return [
                "the database's member list was older than the log's, as etcd 3.5.1 to 3.5.19 leave it: using the log's for "
                    + "\(names)"
            ]
        } catch {
            throw MemberError(.corrupt, error.message)
        }
    }
}

extension MemberCore {
    /// Members and voters as a leader's snapshot says: the rows in the database that came with it may be behind.
    static func restoreMembers(_ store: inout Store, _ snapshot: RaftSnapshot) throws(MemberError) {
        do throws(StoreError) {
            // From 3.6 on there may be no tree.
            if let tree = try? V2Membership(json: snapshot.data) { _ = try store.restoreMembers(tree, then: []) }
            let voters = snapshot.metadata.confState
            if !voters.voters.isEmpty { try store.restore(voters, then: []) }
        } catch {
            throw MemberError(.corrupt, error.message)
        }
    }
}
