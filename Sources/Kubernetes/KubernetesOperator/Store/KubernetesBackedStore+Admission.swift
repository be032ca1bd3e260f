internal import APIServer
internal import EtcdWire
internal import KubernetesClient
internal import Logging
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization

/// How an object of Kubernetes comes into the store. The object's key must be held.
extension KubernetesBackedStore {
    /// Makes the store have an object as Kubernetes has it.
    /// - Parameter isTold: Whether the watch has just said so.
    func take<Object: AdmittedResource>(
        _ type: Object.Type, _ document: Node, _ key: String, isTold: Bool = false
    ) async throws(EtcdError) {
        var (document, isTold) = (document, isTold)
        for _ in 0..<Self.attempts {
            var existing = try await self.object(type, key)
            if let old = existing, old.metadata.uid != document.uid {
                try await self.end(type, key)
                existing = nil
            }
            guard try await self.isFree(key, for: type, document) else { return }
            var fed = try await self.admit(document, existing, key)
            if let object = fed.object { fed.setRefusedPath(try await self.refusedPath(of: object, was: existing)) }
            if let patch = fed.missing(in: document) {
                // Before the controller knows of the object.
                guard let changed = try await self.change(type, document, by: patch, key) else {
                    return try await self.end(type, key)
                }
                (document, isTold) = (changed.document, false)
                if !changed.isDone { continue }
            }
            if fed.object == nil, let refusal = fed.refusal { document = try await self.refuse(type, document, refusal, key) }
            self.note(document, key, isTold: isTold)
            if let object = fed.object {
                try await self.claimLocations(of: object)
                try await self.write(key, object.storedBytes())
                if self.readinessPatch(for: object, in: document, key) != nil {
                    self.state.withLock { $0.outdatedConditions.append(key) }
                }
            }
            if let refusal = fed.refusal, refusal != existing?.metadata.annotations[SpecRefusal.annotation] {
                await self.tell(.warning, "SpecRefused", refusal, type, document)
            }
            guard let object = fed.object else { return }
            self.retryRefused(after: object, was: existing)
            try await self.updatePermits(following: object)
            return
        }
        throw EtcdError(.unavailable, "\(key) keeps being changed in Kubernetes")
    }

    /// - Returns: The changed document. Where others changed it first, theirs; where the object is gone, nil.
    private func change<Object: AdmittedResource>(
        _: Object.Type, _ document: Node, by patch: Node, subresource: String? = nil, _ key: String
    ) async throws(EtcdError) -> (document: Node, isDone: Bool)? {
        let path = ObjectPath(document)
        do throws(KubernetesError) {
            let patch = patch.forVersion(of: document)
            do throws(KubernetesError) {
                let changed = try await self.client.merge(
                    Object.served, path.namespace, path.name, patch, subresource: subresource)
                return (changed, true)
            } catch {
                guard error.code == .conflict || error.code == .notFound else { throw error }
                return try await self.client.get(Object.served, path.namespace, path.name).map { ($0, false) }
            }
        } catch { throw EtcdError(error, key) }
    }

    private func admit<Object: AdmittedResource>(
        _ document: Node, _ existing: Object?, _ key: String
    ) async throws(EtcdError) -> MirroredObject<Object> {
        // Figures may wait in the store. But one that failed after Kubernetes had changed has to learn what that has.
        let keepsStatus = self.state.withLock { state in
            state.known[key].map { $0.document["status"] == document["status"] && !state.behind.contains(key) } ?? false
        }
        self.state.withLock { $0.unverifiedClaims[key] = nil }
        var fed = MirroredObject(document, existing: existing, keepsStatus: keepsStatus)
        if let object = fed.object, fed.refusal == nil {
            var errors = try await self.refusedLocations(of: object, was: existing, in: document, key)
            if errors.isEmpty { errors = try await self.collisions(of: object, was: existing, in: document) }
            guard !errors.isEmpty else { return fed }
            fed = MirroredObject(document, existing: existing, keepsStatus: keepsStatus, errors: SpecErrors(errors: errors))
        }
        // The spec that was accepted before comes from an annotation, which the object's owner can write.
        if let former = fed.object, try await !self.refusedLocations(of: former, was: existing, in: document, key).isEmpty {
            fed.dropObject()
        }
        return fed
    }

    private func collisions<Object: AdmittedResource>(
        of object: Object, was existing: Object?, in document: Node
    ) async throws(EtcdError) -> [SpecError] {
        guard let cluster = object as? EtcdCluster, object.spec != existing?.spec,
            AcceptedSpec(of: document)?.spec != object.document["spec"]
        else { return [] }
        do {
            let candidates = try await self.collisionCandidates(for: cluster)
            try await ObjectReader(self.store).checkPlaces(of: object, was: existing, among: candidates)
            return []
        } catch AdmissionError.invalid(let errors) {
            return errors.errors
        } catch { throw EtcdError(.unavailable, "\(error)") }
    }

    // MARK: Names that are taken

    /// Whether an object can be under its name yet. Not while the controller still ends a cluster that had it.
    private func isFree<Object: AdmittedResource>(
        _ key: String, for type: Object.Type, _ document: Node
    ) async throws(EtcdError) -> Bool {
        guard self.state.withLock({ $0.ghosts.contains(key) }) else { return true }
        let ghost = try await self.object(type, key)
        guard ghost?.metadata.uid == document.uid else {
            let words = "An earlier \(Object.kind) of this name is still being deleted. This one starts afterwards."
            await self.tell(.normal, "Waiting", words, type, document)
            return false
        }
        // Its deletion was written down, and never reached Kubernetes.
        try await self.keep(key, nil)
        self.state.withLock { _ = $0.ghosts.remove(key) }
        try await self.write(key, nil)
        return true
    }

    /// Lets go of an object that Kubernetes does not have any more. A cluster stays until the controller has done its part,
    /// as a record, since nothing else tells of it.
    func end<Object: AdmittedResource>(_ type: Object.Type, _ key: String) async throws(EtcdError) {
        guard !self.state.withLock({ $0.ghosts.contains(key) }) else { return }
        if var object = try await self.object(type, key), object.metadata.finalizers.contains(where: Admission.isOwn) {
            object.metadata.finalizers.removeAll { !Admission.isOwn($0) }
            object.metadata.deletionTimestamp = object.metadata.deletionTimestamp ?? self.clock.now()
            try await self.keep(key, object.storedBytes())
            self.state.withLock { _ = $0.ghosts.insert(key) }
            try await self.write(key, object.storedBytes())
        } else {
            try await self.write(key, nil)
        }
        self.state.withLock { state in
            state.known[key] = nil
            state.unverifiedClaims[key] = nil
        }
    }

    // MARK: Telling

    /// Says in the status of an object that the controller does not work with it, and why.
    private func refuse<Object: AdmittedResource>(
        _ type: Object.Type, _ document: Node, _ refusal: String, _ key: String
    ) async throws(EtcdError) -> Node {
        guard let status = Object.refused(document, refusal, at: self.clock.now()) else { return document }
        let patch = Node.mapping(["status": status.withoutEmptyTexts])
        return try await self.change(type, document, by: patch, subresource: "status", key)?.document ?? document
    }

    private func tell<Object: AdmittedResource>(
        _ kind: Event.Kind, _ reason: String, _ message: String, _: Object.Type, _ document: Node
    ) async {
        let path = ObjectPath(document)
        var event = Event(
            regarding: "\(Object.kind)/\(path.name)", type: kind, reason: reason, message: message, time: self.clock.now())
        event.uid = document.uid
        self.log.notice("\(event.regarding) in \(path.namespace): \(message)")
        await EventRecorder(objects: ObjectStore(self)).record(event, namespace: path.namespace)
    }

    // MARK: Rows

    func object<Object: AdmittedResource>(_: Object.Type, _ key: String) async throws(EtcdError) -> Object? {
        // One that cannot be read is made anew.
        try await self.row(key).flatMap { try? Object(json: $0) }
    }

    func row(_ key: String) async throws(EtcdError) -> [UInt8]? {
        try await self.store.range(RangeRequest(key: Array(key.utf8))).kvs.first?.value
    }

    func rows(_ prefix: String) async throws(EtcdError) -> [KeyValue] {
        let range = PrefixRange(prefix: prefix)
        return try await self.store.range(RangeRequest(key: range.start, rangeEnd: range.end)).kvs
    }

    /// Writes to the store alone, if that changes anything.
    func write(_ key: String, _ value: [UInt8]?) async throws(EtcdError) {
        guard try await self.row(key) != value else { return }
        let key = Array(key.utf8)
        if let value {
            _ = try await self.store.put(PutRequest(key: key, value: value))
        } else {
            _ = try await self.store.deleteRange(DeleteRangeRequest(key: key))
        }
    }
}

extension ObjectPath {
    /// Where an object of Kubernetes is.
    fileprivate init(_ document: Node) {
        let metadata = document["metadata"]
        self.init(namespace: metadata?["namespace"]?.string ?? "", name: metadata?["name"]?.string ?? "")
    }
}

extension AdmittedResource {
    /// The status of an object that is refused before the controller ever knew it; nil where it says so already.
    fileprivate static func refused(_ document: Node, _ refusal: String, at now: Timestamp) -> Node? {
        let present = document["status"]
        let generation = document["metadata"]?["generation"]?.int.map { Int64(clamping: $0) } ?? 0
        let conditions = present?["conditions"]?.sequence ?? []
        let isCurrent = present?["observedGeneration"]?.int == document["metadata"]?["generation"]?.int
        if isCurrent, conditions.contains(where: { $0["message"]?.string == refusal }) { return nil }
        if Self.self == EtcdCluster.self {
            var cluster = EtcdCluster(metadata: ObjectMeta(name: "refused"), spec: EtcdClusterSpec())
            let values: [(ConditionKind, Condition.Status)] = [(.synced, .false), (.ready, .false), (.stalled, .true)]
            cluster.status.observedGeneration = generation
            cluster.status.conditions = values.map { type, status in
                Condition(
                    type: type.rawValue, status: status, reason: .specRefused, message: refusal, observedGeneration: generation,
                    lastTransitionTime: now)
            }
            let status = cluster.document["status"]
            guard document.hasStatus else { return status }
            // It may have run before, and what is known of it is still needed.
            let others = conditions.filter { condition in !values.contains { $0.0.rawValue == condition["type"]?.string } }
            return .mapping([
                "conditions": .sequence(others + (status?["conditions"]?.sequence ?? [])),
                "observedGeneration": status?["observedGeneration"] ?? .null,
            ])
        }
        var metadata = ObjectMeta(name: "refused")
        metadata.generation = generation
        metadata.creationTimestamp = now
        metadata.annotations[SpecRefusal.annotation] = refusal
        let status = self.failed(metadata, reason: ConditionReason.specRefused.rawValue, refusal, at: now)
        if [nil, "", "Pending"].contains(present?["phase"]?.string) { return status }
        // It keeps the result that it has.
        return .mapping([
            "conditions": status?["conditions"] ?? .null, "observedGeneration": status?["observedGeneration"] ?? .null,
        ])
    }

    private static func failed(_ metadata: ObjectMeta, reason: String, _ refusal: String, at now: Timestamp) -> Node? {
        switch Self.self {
        case is EtcdSnapshot.Type:
            var snapshot = EtcdSnapshot(metadata: metadata, spec: EtcdSnapshotSpec(clusterRef: ""))
            snapshot.status.phase = .failed
            snapshot.status.reason = reason
            snapshot.status.message = refusal
            snapshot.status.completedAt = now
            return snapshot.document["status"]
        case is EtcdRestore.Type:
            var restore = EtcdRestore(metadata: metadata, spec: EtcdRestoreSpec(clusterRef: ""))
            restore.status.phase = .failed
            restore.status.reason = reason
            restore.status.message = refusal
            restore.status.completedAt = now
            return restore.document["status"]
        default:
            var drill = EtcdDrill(metadata: metadata, spec: EtcdDrillSpec(clusterRef: "", steps: []))
            drill.status.phase = .failed
            drill.status.message = refusal
            // It matches no valid spec, so a corrected schedule does not inherit the failure.
            drill.status.specHash = drill.spec.specHash
            drill.status.completedAt = now
            return drill.document["status"]
        }
    }
}
