package import Platform
package import Resources

extension EtcdCluster {
    /// The cluster that a drill is held on instead of this one: the same spec, in a directory of its own.
    ///
    /// - Parameters:
    ///   - directory: Absolute. Members, snapshots and the archive are below it.
    ///   - snapshot: The URI of what it begins with; nil for an empty cluster.
    ///   - resolve: Makes a path of the spec absolute.
    /// - Returns: The copy, and how its spec differs from this one in what a drill shows, in sentences.
    package func localCopy(
        in directory: String, from snapshot: String?, resolve: (String) -> String
    ) -> (cluster: EtcdCluster, notes: [String]) {
        var (copy, notes) = self.copy(store: "\(directory)/backups", from: snapshot, resolve: resolve)
        // It may run beside the original, whose name it has. With that name as the value, it would be deleted as a leftover.
        copy.metadata.annotations[Self.drillCopyAnnotation] = "local copy"
        // The copy's controller has neither machines nor Kubernetes.
        copy.spec.runtime = RuntimeSpec()
        if self.spec.runtime.kind != .processes {
            notes.append(
                "The copy's members are processes on one host, so these times do not reflect your network and disks.")
        }
        copy.spec.runtime.process.dataDirectory = "\(directory)/data"
        copy.spec.runtime.process.host = "127.0.0.1"
        // No Secret is read for a local copy. Where its data has users, the controller comes in by certificate.
        if copy.spec.auth?.rootPasswordFile == nil { copy.spec.auth = nil }
        copy.spec.deletionPolicy = .retain
        return (copy, notes)
    }

    /// A temporary cluster in the same namespace and on the same runtime, with the same image, storage class and placement.
    /// - Parameters:
    ///   - suffix: Makes its name unique: up to eight lower-case letters and digits.
    ///   - store: The absolute path of its backup store.
    /// - Returns: As ``localCopy(in:from:resolve:)``.
    package func runtimeCopy(
        suffix: String, store: String, from snapshot: String?, resolve: (String) -> String
    ) -> (cluster: EtcdCluster, notes: [String]) {
        var (copy, notes) = self.copy(store: store, from: snapshot, resolve: resolve)
        // Pods and Services are named after it, and have at most 63 characters.
        let name = "\(self.metadata.name.prefix(36))-drill-\(suffix)"
        copy.metadata.name = name
        copy.metadata.namespace = self.metadata.namespace
        copy.metadata.annotations[Self.drillCopyAnnotation] = name
        copy.spec.runtime.process.dataDirectory = nil
        copy.spec.runtime.ports = nil
        copy.spec.runtime.kubernetes?.isolate(as: name, from: self.metadata.name)
        if self.spec.runtime.kubernetes?.labels.isEmpty == false {
            notes.append("The copy's pods lack the labels of spec.runtime.kubernetes, so that no Service selects them.")
        }
        if self.spec.runtime.kubernetes?.additionalMetadata != nil {
            notes.append("The copy lacks additionalMetadata, so that no Service or DNS record leads to it.")
        }
        if self.spec.runtime.kubernetes?.podTemplate != nil {
            notes.append("The copy lacks podTemplate, whose containers may write to what the original uses.")
        }
        copy.spec.deletionPolicy = .delete
        return (copy, notes)
    }

    /// What all copies have in common: they write to nothing that this cluster uses.
    private func copy(store: String, from snapshot: String?, resolve: (String) -> String) -> (EtcdCluster, [String]) {
        var notes: [String] = []
        var copy = EtcdCluster(metadata: ObjectMeta(name: self.metadata.name), spec: self.spec)
        copy.spec.tls = self.effective.spec.tls
        copy.spec.engine.binaryDirectory = self.spec.engine.binaryDirectory.map(resolve)
        // Such a flag may name a file or a port that the cluster itself uses.
        copy.spec.options.extraArgs.removeAll { ExtraArgument($0)?.isAllowedFromAPI != true }
        copy.spec.bootstrap = nil
        if let snapshot {
            var bootstrap = BootstrapSpec()
            bootstrap.restore = RestoreSource(from: snapshot)
            copy.spec.bootstrap = bootstrap
        }
        var backup = self.spec.backup ?? BackupSpec.onRequest
        // Never the cluster's own store: the copy writes and removes snapshots.
        backup.store = BackupStoreSpec()
        backup.store.directory = DirectoryStoreSpec(path: store)
        backup.sharedWith = []
        backup.copies = []
        backup.heartbeat = nil
        backup.supersedes = nil
        backup.encryption?.identityFile = self.spec.backup?.encryption?.identityFile.map(resolve)
        copy.spec.backup = backup
        if var tls = copy.spec.tls, tls.client != nil || tls.peer != nil {
            tls.client = nil
            tls.peer = nil
            copy.spec.tls = tls
            notes.append("The copy has its own certificates, not those in the spec.tls of \(self.metadata.name).")
        }
        copy.spec.auth?.rootPasswordFile = self.spec.auth?.rootPasswordFile.map(resolve)
        copy.spec.paused = false
        copy.spec.hibernated = false
        copy.spec.standby = nil
        if self.spec.external != nil {
            copy.spec.external = nil
            copy.spec.replicas = min(self.desiredReplicas, 9)
            // If the data has users, the controller authenticates as root with its certificate.
            copy.spec.tls = TLSSpec()
            let size = self.status.members.map(\.dbSize).max() ?? 0
            copy.spec.storage.quota = max(copy.spec.storage.quota, StorageSpec.leastQuota(forDatabaseOf: size))
            notes.append(
                "Quorate runs the copy with spec.engine. The drill tests the backups, not how \(self.metadata.name) is repaired."
            )
        }
        return (copy, notes)
    }

    /// What its owner would write: no status, and nothing that is the server's.
    package var specDocument: Node {
        let document = self.document
        var metadata: Mapping = ["name": .string(self.metadata.name)]
        metadata["annotations"] = self.metadata.annotations[Self.drillCopyAnnotation].map {
            .mapping([Self.drillCopyAnnotation: .string($0)])
        }
        return .mapping([
            "apiVersion": .string(apiVersion), "kind": .string(Self.kind),
            "metadata": .mapping(metadata), "spec": document["spec"] ?? .mapping([:]),
        ])
    }
}

extension KubernetesRuntimeSpec {
    /// Keeps a copy's pods out of every Service of the original. Placement rules that select the original's pods select the
    /// copy's instead: otherwise an anti-affinity would keep the copy off all nodes that the original runs on.
    fileprivate mutating func isolate(as copy: String, from original: String) {
        let values = Set([original] + self.labels.values).union((self.additionalMetadata?.labels ?? [:]).values)
        let selector = Node.mapping(["matchLabels": .mapping(["quorate.dev/cluster": .string(copy)])])
        func selectsOriginal(_ node: Node) -> Bool {
            if let text = node.string { return values.contains(text) }
            return (node.sequence ?? node.mapping?.entries.map(\.value) ?? []).contains(where: selectsOriginal)
        }
        func rewritten(_ node: Node) -> Node {
            if let items = node.sequence { return .sequence(items.map(rewritten)) }
            guard let entries = node.mapping?.entries else { return node }
            let fields = entries.map { entry -> (String, Node) in
                (entry.key, entry.key == "labelSelector" && selectsOriginal(entry.value) ? selector : rewritten(entry.value))
            }
            return .mapping(Mapping(fields))
        }
        if let node = self.affinity?.node { self.affinity?.node = rewritten(node) }
        if let node = self.topologySpreadConstraints?.node { self.topologySpreadConstraints?.node = rewritten(node) }
        self.labels = [:]
        self.additionalMetadata = nil
        self.podTemplate = nil
        self.clientService = ClientServiceSpec()
    }
}
