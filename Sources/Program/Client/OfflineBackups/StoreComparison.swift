internal import Backups
package import ClusterState
internal import Platform
internal import Recovery
internal import Synchronization

/// How far a spec's first store and its copies reach. Only a copy has what was written while the first store was down.
package struct StoreComparison {
    /// What the listing of one store shows.
    enum Reach: Sendable {
        case ends(BackupEnd)
        case empty
        case unreadable(String)

        /// Blocks.
        init(of cluster: String, in access: BackupAccess) {
            do {
                self = .empty
                guard let path = access.store, var source = try BackupSource(listing: path, disk: access.disk) else { return }
                source.select(cluster: cluster)
                let reader = CatalogReader(source, disk: access.disk)
                if let error = reader.unreadableRoots.first { throw error }
                if let end = BackupEnd(reader.catalog.distrusting(reader.contents.snapshots.divergences)) { self = .ends(end) }
            } catch {
                self = .unreadable("\(error)")
            }
        }
    }

    /// The results of listings that may outlast the wait for them, by the store's position.
    private final class Results: Sendable {
        let reaches = Mutex<[Int: Reach]>([:])
    }

    private static let timeout = Duration.seconds(60)

    /// The copy that reaches furthest beyond the first store. Nil if none does, or the first store's end is not known.
    package private(set) var copyAhead: CopyLocation?
    /// What the user must know about the copies: a sentence each.
    package private(set) var notes: [String] = []

    /// Lists all stores at once, so that one that hangs delays a restore by at most a minute.
    package static func read(_ cluster: String, _ access: BackupAccess) async -> StoreComparison {
        let (stores, results) = ([access] + access.copies.map(access.reading), Results())
        await within(Self.timeout, SystemClock()) {
            await withDiscardingTaskGroup { group in
                for (place, store) in stores.enumerated() {
                    group.addTask {
                        let reach = try? await blocking { Reach(of: cluster, in: store) }
                        results.reaches.withLock { $0[place] = reach }
                    }
                }
            }
        }
        let found = results.reaches.withLock { $0 }
        let reaches = stores.indices.map { found[$0] ?? .unreadable("it was not listed within a minute") }
        return StoreComparison(first: reaches[0], copies: Array(zip(access.copies, reaches.dropFirst())))
    }

    private init(first: Reach, copies: [(CopyLocation, Reach)]) {
        var best: BackupEnd?
        if case .ends(let end) = first { best = end }
        for (copy, reach) in copies {
            let remedy = "To read it, add: --copy \(copy.name)"
            switch reach {
            case .empty: self.notes.append("The copy \(copy.name) has no usable snapshot of this cluster.")
            case .unreadable(let cause):
                self.notes.append("The copy \(copy.name) could not be compared, and may have later writes: \(cause). \(remedy)")
            case .ends(let end) where best.map(end.isAhead) == true:
                best = end
                self.copyAhead = copy
            case .ends(let end):
                // It may be far behind a first store that is only unreachable, or be of an unrelated cluster of this name.
                guard best.map({ end.clusterID != $0.clusterID && end.time > $0.time }) ?? true else { continue }
                self.notes.append("The copy \(copy.name) has backups up to \(end.time). \(remedy)")
            }
        }
    }
}
