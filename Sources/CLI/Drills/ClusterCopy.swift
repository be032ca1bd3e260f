internal import Domain
public import Resources
public import YAML

extension EtcdCluster {
    /// The cluster that a drill is held on instead of this one: the same spec, in a directory of its own.
    ///
    /// - Parameters:
    ///   - directory: Absolute. Members, snapshots and the archive are below it.
    ///   - snapshot: The URI of what it begins with; nil for an empty cluster.
    ///   - resolve: Makes a path of the spec absolute.
    /// - Returns: The copy, and how its spec differs from this one in what a drill shows, in sentences.
    public func copy(
        forDrill spec: EtcdDrillSpec, in directory: String, from snapshot: String?, resolve: (String) -> String
    ) -> (cluster: EtcdCluster, notes: [String]) {
        var notes: [String] = []
        var copy = EtcdCluster(metadata: ObjectMeta(name: self.metadata.name), spec: self.spec)
        // The copy's controller has neither machines nor Kubernetes.
        copy.spec.runtime = RuntimeSpec()
        if self.spec.runtime.kind != .processes {
            notes.append(
                "The copy's members are processes on one host, so these times do not reflect your network and disks.")
        }
        copy.spec.runtime.process.dataDirectory = "\(directory)/data"
        copy.spec.runtime.process.host = "127.0.0.1"
        copy.spec.engine.binaryDirectory = self.spec.engine.binaryDirectory.map(resolve)
        // Such a flag may name a file or a port that the cluster itself uses.
        copy.spec.options.extraArgs.removeAll { ExtraArgument($0)?.isAllowedFromAPI != true }
        copy.spec.bootstrap = nil
        if let snapshot {
            var bootstrap = BootstrapSpec()
            bootstrap.restore = RestoreSource(from: snapshot)
            copy.spec.bootstrap = bootstrap
        }
        var backup = self.spec.backup ?? BackupSpec()
        // Never the cluster's own store: the copy writes and removes snapshots.
        backup.store = BackupStoreSpec()
        backup.store.directory = DirectoryStoreSpec(path: "\(directory)/backups")
        if backup.archive == nil, spec.steps.contains(.restore) {
            backup.archive = ArchiveSpec()
            notes.append(
                "The copy has a WAL archive, but the spec has no backup.archive. Without it, \(self.metadata.name) "
                    + "can be restored only to its snapshots.")
        }
        backup.encryption?.identityFile = self.spec.backup?.encryption?.identityFile.map(resolve)
        copy.spec.backup = backup
        if var tls = copy.spec.tls, tls.client != nil || tls.peer != nil {
            tls.client = nil
            tls.peer = nil
            copy.spec.tls = tls
            notes.append("The copy has its own certificates, not those in the spec.tls of \(self.metadata.name).")
        }
        // No Secret is read for a copy. Where its data has users, the controller comes in by certificate.
        copy.spec.auth = self.spec.auth?.rootPasswordFile.map { AuthSpec(rootPasswordFile: resolve($0)) }
        copy.spec.paused = false
        copy.spec.deletionPolicy = .retain
        return (copy, notes)
    }

    /// What its owner would write: no status, and nothing that is the server's.
    public var specDocument: Node {
        let document = self.document
        return .mapping([
            "apiVersion": .string(apiVersion), "kind": .string(Self.kind),
            "metadata": .mapping(["name": .string(self.metadata.name)]), "spec": document["spec"] ?? .mapping([:]),
        ])
    }
}
