package import Platform

extension StoreOwners {
    /// The timelines of each `NAMESPACE/NAME`, oldest first, if the snapshots belong to several; otherwise empty. Blocks.
    ///
    /// A manifest has no namespace, so this reads the ownership record and the owner marks. Snapshots whose owner is unknown
    /// are left out, as are those of a deleted cluster whose data a later one continues.
    /// - Parameter snapshots: Oldest first, with their URIs.
    package static func timelinesByNamespace(of snapshots: [SnapshotManifest], disk: any Disk) -> [String: [String]] {
        let labelled = snapshots.filter { !$0.labels.uid.isEmpty }
        let newest = Dictionary(labelled.map { ($0.labels.uid, $0) }) { $1 }
        guard newest.count > 1 else { return [:] }
        let ancestors = Set(labelled.flatMap(\.labels.ancestorClusterIDs))
        let keys = newest.compactMapValues { snapshot -> String? in
            guard let path = try? SnapshotLocation.parse(snapshot.uri).path, let slash = path.lastIndex(of: "/") else {
                return nil
            }
            func read(_ name: String) -> [UInt8]? { try? disk.bytes(of: "\(path[...slash])\(name)", limit: Int64(self.limit)) }
            let mark = read(SnapshotDirectory.owner(snapshot.name)).map { String(decoding: $0, as: UTF8.self) }
            // The snapshots of a deleted cluster are marked with its key instead of a uid.
            if let mark, mark.contains("/") { return ancestors.contains(snapshot.labels.clusterID) ? nil : mark }
            return read(self.fileName).flatMap { StoreOwners(decoding: $0)[mark ?? snapshot.labels.uid]?.cluster }
        }
        var timelines: [String: [String]] = [:]
        for labels in labelled.map(\.labels) {
            guard let key = keys[labels.uid], !timelines.values.joined().contains(labels.clusterID) else { continue }
            timelines[key, default: []].append(labels.clusterID)
        }
        return timelines.count > 1 ? timelines : [:]
    }
}
