package import Backups
internal import ClusterState
internal import Codecs
internal import Platform
package import Recovery
package import Resources
internal import Runtimes

/// The backups of one cluster in a store, as `quorate check STORE` and `quorate backups STORE` read them.
package struct AssessedStore {
    let name: String
    /// For messages: the name, with its namespace if another cluster in the store has the same name.
    package let title: String
    package let planner: RestorePlanner
    let verification: VerificationRecord?
    package let findings: [BackupFinding]

    /// The newest cluster of this name that has a record here. Clusters in pods and external ones have none. Blocks.
    func recordedCluster(in files: any BackupFiles) throws -> EtcdCluster? {
        try RecordFile.all(in: files)
            .compactMap { try? EtcdCluster(json: Array(ClusterRecord(file: $0.bytes).object.utf8)) }
            .filter { $0.metadata.name == self.name }
            .max { $0.metadata.creationTimestamp?.seconds ?? 0 < $1.metadata.creationTimestamp?.seconds ?? 0 }
    }

    /// One for each cluster that has snapshots in the store. Blocks.
    package static func all(
        in source: BackupSource, at path: String, _ access: BackupAccess, readsVerification: Bool = true
    ) -> [AssessedStore] {
        let clusters = (source.clusterNames.isEmpty ? [path] : source.clusterNames).flatMap { name in
            var own = source
            if source.clusterNames.count > 1 { own.select(cluster: name) }
            let parts = own.splitByNamespace(disk: access.disk)
            return parts.isEmpty ? [(name, name, own)] : parts.map { (name, $0.key, $0.source) }
        }
        return clusters.map { name, title, own in
            var reader = CatalogReader(own, disk: access.disk, comparesManifests: true)
            var errors = reader.unreadableRoots.map { "The WAL archive cannot be read: \($0)" }
            var (verification, hostFiles): (VerificationRecord?, HostFilesRecord?) = (nil, nil)
            do {
                try reader.readTimesNearJumps()
                let files = try OfflineStore(path, access.opener).files
                if readsVerification { verification = try VerificationRecord(of: name, in: files) }
                hostFiles = try HostFileStore(of: name, in: files).record()
            } catch {
                errors.append("it cannot be read: \(error)")
            }
            var facts = StoreFacts(reader.contents, reader.results, verification: verification)
            facts.hostFiles = hostFiles
            facts.identityIDs = access.identities.isEmpty ? nil : Set(access.identities.map(\.recipient.id))
            let findings = errors.map { BackupFinding(.offlineStoreUnreadable, $0) } + BackupVerdict.findings(in: [facts])
            return AssessedStore(
                name: name, title: title, planner: facts.planner, verification: verification, findings: findings)
        }
    }
}
