internal import APIServer
internal import EtcdWire
internal import KubernetesClient
internal import Logging
internal import Platform
internal import Resources
internal import Synchronization

/// Why the store cannot be used with this Kubernetes.
struct KubernetesBackedStoreError: Error, Hashable, CustomStringConvertible {
    var message: String
    var description: String { self.message }
}

extension KubernetesBackedStore {
    /// How often it is looked whether something is left to send or to read again. Nothing is asked where nothing is.
    static let pause: Duration = .seconds(1)
    private static let longestPause: Duration = .seconds(300)

    /// Makes the store what Kubernetes has: objects with their statuses, and records. It comes before all other writes, and may
    /// be called again.
    /// - Throws: ``KubernetesBackedStoreError``, and the errors of the store and of Kubernetes.
    func load() async throws {
        var records = try await self.records.load()
        records[KubernetesObjects.owner] = try await self.checkOwner(records[KubernetesObjects.owner])
        self.state.withLock { $0 = self.beginning }
        for row in try await self.rows(ObjectKey.root) where row.lease == 0 {
            // Objects too: another controller may have led since, and ended what this store still has.
            guard records[String(decoding: row.key, as: UTF8.self)] == nil else { continue }
            _ = try await self.store.deleteRange(DeleteRangeRequest(key: row.key))
        }
        for (key, value) in records.sorted(by: { $0.key < $1.key }) {
            if case .object = KubernetesObjects.place(of: key) { self.state.withLock { _ = $0.ghosts.insert(key) } }
            try await self.write(key, value)
        }
        if self.selected.isEmpty { try await self.loadObjects(in: nil) }
        for namespace in self.selected.sorted() {
            do { try await self.loadObjects(in: namespace) } catch let error as KubernetesError where error.code == .forbidden {
                // One tenant's missing RoleBinding must not stop the others.
                self.log.error("namespace \(namespace) is not managed until helm upgrade creates its RoleBinding: \(error)")
                self.state.withLock { _ = $0.forbidden.insert(namespace) }
            }
        }
    }

    /// Follows all changes in Kubernetes, and sends events there, until the task is cancelled.
    package func follow() async {
        await withTaskGroup(of: Void.self) { group in
            if self.selected.isEmpty { group.addTask { await self.follow(in: nil) } }
            for namespace in self.selected { group.addTask { await self.follow(in: namespace) } }
            group.addTask {
                while !self.selected.isEmpty, (try? await self.clock.sleep(for: .seconds(5))) != nil {
                    await self.releaseClustersOfTerminatingNamespaces()
                }
            }
            group.addTask {
                while self.openStore != nil, (try? await self.clock.sleep(for: Self.pause)) != nil { await self.verifyClaims() }
            }
            while (try? await self.clock.sleep(for: Self.pause)) != nil {
                await self.mend()
                await self.refreshConditions()
            }
            group.cancelAll()
        }
    }

    /// - Parameter namespace: One of ``selected``, which are watched separately because RoleBindings allow nothing else.
    private func follow(in namespace: String?) async {
        if let namespace, self.state.withLock({ $0.forbidden.contains(namespace) }) {
            // Watches start in any order, but clusters must be known before the requests that name them.
            repeat {
                guard (try? await self.clock.sleep(for: .seconds(5))) != nil else { return }
            } while (try? await self.loadObjects(in: namespace)) == nil
        }
        let scope = namespace ?? self.state.withLock { $0.scope }
        await withTaskGroup(of: Void.self) { group in
            for type in KubernetesObjects.types {
                let reflector = Reflector(self.client, type.served, namespace: scope, clock: self.clock) { words in
                    self.log.info("Kubernetes: \(words)")
                }
                group.addTask { await reflector.run { await self.receive($0, of: type, in: namespace) } }
            }
        }
    }

    /// Sends what waits, and looks again at objects of which it is not certain what Kubernetes has.
    func mend() async {
        await self.events.send()
        let now = self.clock.uptime()
        let due = self.state.withLock { state in state.behind.filter { (state.pauses[$0]?.end ?? .zero) <= now }.sorted() }
        for key in due where !Task.isCancelled {
            do throws(EtcdError) {
                try await self.turns.hold([key]) { () async throws(EtcdError) in try await self.catchUp(key) }
                self.state.withLock { $0.pauses[key] = nil }
            } catch {
                self.log.warning("\(key) will be retried: \(error)")
                let now = self.clock.uptime()
                self.state.withLock { state in
                    let length = min((state.pauses[key]?.length ?? .seconds(1)) * 2, Self.longestPause)
                    state.pauses[key] = (length, now + length)
                }
                // The others would have to wait as long for an answer.
                if error.code == .unavailable { return }
            }
        }
    }

    // MARK: The beginning

    /// A store may hold clusters that Kubernetes knows nothing of. They must not count as deleted.
    /// - Parameter owner: What Kubernetes says; nil where no controller was there before.
    private func checkOwner(_ owner: [UInt8]?) async throws -> [UInt8] {
        if let owner, try await self.row(KubernetesObjects.owner) == owner { return owner }
        guard try await !self.rows(ObjectKey.root).contains(where: { $0.lease == 0 }) else {
            throw KubernetesBackedStoreError(
                message: "the controller's state store has clusters that this Kubernetes does not know: give --data-dir "
                    + "an empty directory, or run without --kubernetes")
        }
        let owner = owner ?? Array(newUID().utf8)
        try await self.records.set(KubernetesObjects.owner, owner)
        return owner
    }

    private func loadObjects(in namespace: String?) async throws {
        if let namespace, let refusal = try await self.accessRefusal(in: namespace) {
            if await self.isTerminating(namespace) { try await self.load(EtcdCluster.self, in: namespace) }
            throw refusal
        }
        for type in KubernetesObjects.types { try await self.load(type, in: namespace) }
    }

    private func load(_ type: any AdmittedResource.Type, in namespace: String?) async throws {
        await self.receive(.listed(try await self.list(type, in: namespace)), of: type, in: namespace)
        // One object that cannot be settled does not hold up the others.
        for key in self.state.withLock({ $0.behind.sorted() }) {
            do throws(EtcdError) {
                try await self.turns.hold([key]) { () async throws(EtcdError) in try await self.catchUp(key) }
            } catch { if error.code == .unavailable { throw error } }
        }
    }

    private func list(_ type: any AdmittedResource.Type, in namespace: String?) async throws -> [Node] {
        let scope = namespace ?? self.state.withLock { $0.scope }
        do { return try await self.client.list(type.served, scope).items } catch {
            switch error.code {
            case .forbidden where scope == nil:
                // Rights in one namespace do as well.
                let items = try await self.client.list(type.served, self.namespace).items
                self.state.withLock { $0.scope = self.namespace }
                return items
            case .notFound:
                let remedy =
                    scope == nil
                    ? "kubectl apply -f manifests/setup/setup.yaml" : "see the first lines of manifests/namespaced.yaml"
                throw KubernetesBackedStoreError(message: "Kubernetes has no \(type.plural) yet (\(error)): \(remedy)")
            default: throw error
            }
        }
    }

    // MARK: Changes

    /// Takes in what the watch tells. What fails is tried again by ``mend()``.
    /// - Parameter namespace: The only one that a list covers; nil for all.
    func receive(_ change: Reflector.Change, of type: any AdmittedResource.Type, in namespace: String? = nil) async {
        switch change {
        case .changed(let document): await self.receive(document, of: type, isGone: false)
        case .deleted(let document): await self.receive(document, of: type, isGone: true)
        case .listed(let items):
            var listed: Set<String> = []
            for document in items {
                listed.insert(Self.key(document, type))
                await self.receive(document, of: type, isGone: false, isListed: true)
            }
            let prefix = namespace.map { ObjectKey.prefix(plural: type.plural, namespace: $0) }
            let rows = (try? await self.rows(prefix ?? ObjectKey.prefix(plural: type.plural))) ?? []
            for row in rows {
                let key = String(decoding: row.key, as: UTF8.self)
                guard !listed.contains(key), !self.state.withLock({ $0.ghosts.contains(key) }) else { continue }
                self.state.withLock { _ = $0.behind.insert(key) }
            }
            await self.mend()
        }
    }

    private static func key(_ document: Node, _ type: any AdmittedResource.Type) -> String {
        let metadata = document["metadata"]
        return ObjectKey.key(
            plural: type.plural, namespace: metadata?["namespace"]?.string ?? "", name: metadata?["name"]?.string ?? "")
    }

    private func receive(
        _ document: Node, of type: any AdmittedResource.Type, isGone: Bool, isListed: Bool = false
    ) async {
        let key = Self.key(document, type)
        await self.turns.hold([key]) {
            let isNews = self.state.withLock { state -> Bool? in
                guard let known = state.known[key] else { return isGone ? false : isListed ? true : nil }
                // Of our own answers the watch tells too, one after the other.
                if !isGone, known.document.resourceVersion == document.resourceVersion {
                    state.known[key]?.versions = []
                    return false
                }
                if !isGone, state.known[key]?.versions.remove(document.resourceVersion ?? "") != nil { return false }
                return known.versions.isEmpty && !isGone ? true : nil
            }
            do throws(EtcdError) {
                switch isNews {
                case true?: try await self.take(type, document, key, isTold: true)
                case false?: break
                // It may be older than our last answer. And nothing is taken for deleted that is there.
                case nil:
                    try await self.look(key)
                    self.state.withLock { state in
                        if state.known[key]?.document.resourceVersion == document.resourceVersion {
                            state.known[key]?.versions = []
                        }
                    }
                }
            } catch {
                self.log.warning("\(key) will be retried: \(error)")
                self.state.withLock { _ = $0.behind.insert(key) }
            }
        }
    }

    /// Looks at an object in Kubernetes, if that must be done. Its key must be held.
    func catchUp(_ key: String) async throws(EtcdError) {
        guard self.state.withLock({ $0.behind.contains(key) }) else { return }
        try await self.look(key)
    }

    private func look(_ key: String) async throws(EtcdError) {
        guard case .object(let type, let path) = KubernetesObjects.place(of: key) else { return }
        try await self.look(type, path, key)
    }

    /// Reads an object in Kubernetes, and makes the store have it so.
    func look(_ type: any AdmittedResource.Type, _ path: ObjectPath, _ key: String) async throws(EtcdError) {
        let found: Node?
        do { found = try await self.client.get(type.served, path.namespace, path.name) } catch { throw EtcdError(error, key) }
        if let found {
            try await self.take(type, found, key)
        } else {
            try await self.end(type, key)
        }
        self.state.withLock { _ = $0.behind.remove(key) }
    }
}
