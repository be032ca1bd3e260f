internal import Platform

/// The record beside a cluster's members, by which a new controller takes it over from one that was lost.
extension ProcessRuntime {
    package func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        let directory = try cluster.directory()
        let found = try self.clusterRecord(in: directory)
        if found == record { return }
        try self.refuseLaterTerm(found, than: cluster)
        let places = try self.allPlaces(of: cluster).map { $0.record }
        // Without members there is nothing to take over.
        guard found?.uid == cluster.uid || places.contains(where: { $0.owner?.uid == cluster.uid }) else { return }
        // Clusters of earlier versions may share a directory: the first one that has members there keeps its record.
        if let found, found.uid != cluster.uid, places.contains(where: { $0.owner?.uid == found.uid }) { return }
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.replace("\(directory)/\(ClusterRecord.fileName)", with: record.fileBytes)
        }
    }

    package func records(below directories: [String]) async throws(RuntimeError) -> [KeptRecord] {
        var candidates = Set(try self.registry?.clusterDirectories() ?? [])
        for directory in directories {
            candidates.insert(directory)
            try RuntimeError.onDisk { () throws(DiskError) in
                guard try self.disk.stat(directory)?.isDirectory == true else { return }
                candidates.formUnion(try self.disk.list(directory).map { "\(directory)/\($0)" })
            }
        }
        var records: [KeptRecord] = []
        for directory in candidates.sorted() {
            // What cannot be read here may be another user's.
            guard let record = try? self.clusterRecord(in: directory) else { continue }
            var kept = KeptRecord(record: record, path: "\(directory)/\(ClusterRecord.fileName)")
            let names = try RuntimeError.onDisk { () throws(DiskError) in try self.disk.list(directory) }
            let places = names.filter { $0 != removedName }.map { MemberDirectory(path: "\(directory)/\($0)") }
            let own = places.filter { (try? $0.record(on: self.disk))?.owner?.uid == record.uid }
            let running = try self.processes(on: own.map(\.data))
            for place in own { kept.members[String(place.path.dropFirst(directory.count + 1))] = running[place.data] != nil }
            records.append(kept)
        }
        return records
    }

    /// Refuses a controller from which another took the cluster over.
    func requireTerm(of cluster: RuntimeConfiguration) throws(RuntimeError) {
        try self.refuseLaterTerm(try self.clusterRecord(in: cluster.directory()), than: cluster)
    }

    /// The term in which the cluster is now; nil where nobody took it over.
    func term(of cluster: RuntimeConfiguration) throws(RuntimeError) -> Int64? {
        guard let found = try self.clusterRecord(in: cluster.directory()), found.uid == cluster.uid, found.term > 0
        else { return cluster.term }
        return found.term
    }

    /// Nothing of a cluster that was deleted can be taken over.
    func removeRecord(of cluster: RuntimeConfiguration) throws(RuntimeError) {
        let directory = try cluster.directory()
        guard try self.clusterRecord(in: directory)?.uid == cluster.uid else { return }
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.remove("\(directory)/\(ClusterRecord.fileName)")
            try self.disk.syncDirectory(directory)
        }
    }

    private func refuseLaterTerm(_ found: ClusterRecord?, than cluster: RuntimeConfiguration) throws(RuntimeError) {
        guard let found, found.uid == cluster.uid, found.term > cluster.term ?? 0 else { return }
        let time = Timestamp(seconds: found.term / 1_000_000)
        throw RuntimeError(
            .refused,
            "another controller took over \(cluster.key), \(time), so this one no longer manages it. Stop this "
                + "controller, or take the cluster back with quorate run --recover")
    }

    /// Nil where there is none, or a damaged one, which the next replaces.
    private func clusterRecord(in directory: String) throws(RuntimeError) -> ClusterRecord? {
        let path = "\(directory)/\(ClusterRecord.fileName)"
        let bytes = try RuntimeError.onDisk { () throws(DiskError) in try self.disk.contents(of: path, limit: 16 << 20) }
        return bytes.flatMap { try? ClusterRecord(file: $0) }
    }
}
