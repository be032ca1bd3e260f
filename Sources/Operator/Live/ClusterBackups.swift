internal import Backups
public import ClusterAPI
public import Platform

extension ClusterPlans {
    /// What there is to restore a cluster from, found with the eyes that plan. Nothing is changed.
    /// - Parameter disk: Has the archives of the logs.
    public func backups(of cluster: EtcdCluster, disk: any Disk) async throws -> BackupReport {
        let input = try await self.input(for: cluster)
        let snapshots = input.observed.snapshots?.snapshots ?? []
        // A store that does not answer is not asked again for archives of which nothing could be said.
        guard !snapshots.isEmpty else { return BackupAccount.report(input, archives: []) }
        let places = Places(input.cluster)
        let found = try await blocking { try ArchivedLog.list(places, for: snapshots, disk) }
        return BackupAccount.report(input, archives: found.archives, notes: found.notes)
    }
}

extension ArchivedLog {
    /// The archives in the backup store and those on this machine, as a restore reads them together. Blocks.
    /// - Returns: With what is wrong with one of the places, where the other has the log too: a sentence each.
    static func list(
        _ places: Places, for snapshots: [SnapshotManifest], _ disk: any Disk
    ) throws(BackupError) -> (archives: [ArchivedLog], notes: [String]) {
        guard places.spool != places.archives else { return (try self.list(places.archives, for: snapshots, disk), []) }
        var archives: [ArchiveLocation: ArchivedLog] = [:]
        var (failures, notes) = ([BackupError](), [String]())
        for root in [places.archives, places.spool] {
            do throws(BackupError) {
                for (location, found) in try self.found(in: root, for: snapshots, disk) {
                    var archive = found
                    if root == places.archives, archive.trouble == nil { archive.storedUntil = archive.completeUntil }
                    guard let other = archives[location] else {
                        archives[location] = archive
                        continue
                    }
                    archives[location] = other.joined(with: archive)
                    if archives[location]?.trouble == nil { notes += [other, archive].compactMap(\.trouble) }
                }
            } catch {
                failures.append(error)
                notes.append("an archive cannot be read, so only other copies of the log count: \(error.message)")
            }
        }
        if archives.isEmpty, let error = failures.first { throw error }
        let sorted = archives.sorted { ($0.key.clusterID, $0.key.base) < ($1.key.clusterID, $1.key.base) }
        return (sorted.map(\.value), notes)
    }

    /// The same archive in two places. Each may have what the other has not, or not any more.
    private func joined(with other: ArchivedLog) -> ArchivedLog {
        guard self.trouble == nil, other.trouble == nil else { return self.trouble == nil ? self : other }
        var joined = self.after <= other.after ? self : other
        let later = self.after <= other.after ? other : self
        joined.start = joined.start ?? later.start
        joined.storedUntil = joined.storedUntil ?? later.storedUntil
        joined.completeUntil = [joined.completeUntil, later.completeUntil].compactMap(\.self).max()
        return joined
    }

    /// The archives in a directory, or of a bucket, of clusters that there are snapshots of. Blocks.
    /// - Parameter snapshots: Oldest first.
    static func list(_ root: String, for snapshots: [SnapshotManifest], _ disk: any Disk) throws(BackupError) -> [ArchivedLog] {
        try self.found(in: root, for: snapshots, disk).map(\.archive)
    }

    private static func found(
        in root: String, for snapshots: [SnapshotManifest], _ disk: any Disk
    ) throws(BackupError) -> [(location: ArchiveLocation, archive: ArchivedLog)] {
        let clusters = Set(snapshots.map(\.labels.clusterID))
        let root = ArchiveRoot(root, disk: disk)
        var archives: [(ArchiveLocation, ArchivedLog)] = []
        for location in try root.locations() {
            let clusterID = String(location.clusterID, radix: 16)
            guard clusters.contains(clusterID) else { continue }
            var archive = ArchivedLog(clusterID: clusterID, after: location.base)
            do throws(BackupError) {
                try archive.read(root.directory(location), for: snapshots)
            } catch {
                archive.trouble = "the archive \(root.path)/\(location.name) cannot be relied on: \(error.message)"
            }
            archives.append((location, archive))
        }
        return archives
    }

    private mutating func read(_ directory: ArchiveDirectory, for snapshots: [SnapshotManifest]) throws(BackupError) {
        let catalog = try directory.catalog()
        if let (name, what) = catalog.damaged.min(by: { $0.key < $1.key }) {
            throw BackupError(.damaged, "\(name): \(what)")
        }
        self.after = catalog.start?.index ?? self.after
        let (first, id) = (self.after, self.clusterID)
        let indexes = snapshots.filter { $0.labels.clusterID == id }.map(\.contents.raftIndex)
        if let index = indexes.filter({ $0 >= first }).min() {
            // A log from its first entry on can also be restored from nothing.
            self.start = try directory.proof(of: first == 0 ? 1 : index).map { TimeMark(index: index, time: $0.time) }
        }
        // The newest segment may be too new to prove anything.
        var open: [TimeMark] = []
        for name in catalog.open { open += try directory.times(of: name) }
        self.completeUntil = TimeMark.completeUntil(open, after: catalog.closed.last?.last.index ?? first)
        for segment in catalog.closed.reversed() where self.completeUntil == nil {
            self.completeUntil = TimeMark.completeUntil(try directory.times(of: segment.name), after: segment.after.index)
        }
    }
}
