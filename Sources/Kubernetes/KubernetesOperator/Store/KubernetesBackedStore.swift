internal import APIServer
package import Backups
package import Controller
package import EtcdWire
package import KubernetesClient
package import Logging
package import Platform
internal import Resources
package import Runtimes
internal import StateStore
internal import Synchronization

/// The state store of an operator on Kubernetes. Each write goes to Kubernetes first and to the embedded store second, so an
/// intent survives the loss of the pod.
///
/// Clusters, snapshots, restores and drills are objects of their own there, events are events, and all other records lie in
/// Secrets. Where an object was changed in Kubernetes meanwhile, the store gets that first, and the write fails as one that
/// came too late. So whoever writes reads again and decides anew.
///
/// One controller at a time may use it: call ``load()`` when the lease is won, then run ``follow()`` while it is held.
package final class KubernetesBackedStore: Sendable {
    /// Opens a backup store that no cluster may use yet. It may block.
    package typealias OpenStore = @Sendable (BackupLocation) throws -> any BackupFiles

    /// An object as Kubernetes is known to have it.
    struct Known {
        var document: Node
        /// Those of our own answers that the watch has yet to tell.
        var versions: Set<String>
        /// When its status was sent last.
        var sent: Duration?
    }

    struct State {
        var known: [String: Known] = [:]
        /// Clusters that are gone in Kubernetes while the controller still has work with them. Until it is done their rows are
        /// records.
        var ghosts: Set<String> = []
        /// Keys of objects that must be looked at in Kubernetes before they count.
        var behind: Set<String> = []
        /// How long those of them wait that could not be settled, and until when.
        var pauses: [String: (length: Duration, end: Duration)] = [:]
        /// The only namespace in which we may look; nil for all.
        var scope: String?
        /// Keys of objects whose conditions in Kubernetes are out of date, the latest last.
        var outdatedConditions: [String] = []
        /// The key of the cluster that an object names and that does not exist, by the object's key.
        var missingClusters: [String: String] = [:]
        /// The selected namespaces that could not be listed at the start of this term.
        var forbidden: Set<String> = []
        /// By store key. See ``cachedClusters()``.
        var clusters: [[UInt8]: CachedCluster] = [:]
        /// By the cluster's key. See ``verifyClaims()``.
        var unverifiedClaims: [String: UnverifiedClaim] = [:]
    }

    /// What became of a write in Kubernetes.
    private enum Pushed {
        /// Done: the store is to have this.
        case done([UInt8]?)
        /// Not done: the store has what others have changed by now.
        case outdated
    }

    static let attempts = 5
    /// How long figures of a status wait for company.
    private static let metricsInterval: Duration = .seconds(300)

    let store: any StoreClient
    let namespace: String
    private let watched: String?
    /// The namespaces of `--watch-namespace`; empty for all.
    let selected: Set<String>
    /// Nil where every namespace may name any location.
    let policy: LocationPolicy?
    let openStore: OpenStore?
    /// The volumes of the operator's pod; nil if it runs in none.
    let mounts: Mounts?
    let client: KubernetesClient
    let records: SecretRecords
    let events: KubernetesEvents
    let clock: any WallClock
    let log: Logger
    let turns = KeyedLock()
    let state = Mutex(State())

    /// - Parameters:
    ///   - namespace: The operator's own, for its records.
    ///   - watched: The one namespace whose objects count; nil for all that may be read.
    package init(
        _ store: any StoreClient, to client: KubernetesClient, namespace: String, watched: String? = nil,
        selected: Set<String> = [], policy: LocationPolicy? = nil, openStore: OpenStore? = nil, mounts: Mounts? = nil,
        clock: any WallClock, log: Logger
    ) {
        self.selected = selected
        self.policy = policy
        self.openStore = openStore
        self.mounts = mounts
        self.store = store
        self.client = client
        self.clock = clock
        self.log = log
        self.namespace = namespace
        self.watched = watched
        self.records = SecretRecords(client, namespace: namespace)
        self.events = KubernetesEvents(client, clock: clock, log: log)
    }

    /// What is known before Kubernetes is read.
    var beginning: State {
        var state = State()
        state.scope = self.watched
        return state
    }

    func isSelected(_ namespace: String) -> Bool { self.selected.isEmpty || self.selected.contains(namespace) }

    // MARK: Transactions

    /// Changes Kubernetes, then the store. The keys of the writes must be held.
    func push(_ request: TxnRequest, _ writes: [MirroredWrite]) async throws(EtcdError) -> TxnResponse {
        let objects = writes.filter { $0.object != nil }
        for _ in 0..<Self.attempts {
            for write in objects { try await self.catchUp(write.key) }
            var question = request
            question.success = []
            let response = try await self.store.txn(question)
            guard response.succeeded else { return response }
            var changed = request
            var pushed: [MirroredWrite] = []
            var isOutdated = false
            // What was said in a file counts only once there is the object that came of it.
            for write in objects + writes.filter({ $0.object == nil }) {
                do throws(EtcdError) {
                    switch try await self.push(write) {
                    case .done(let value):
                        changed.success[write.index].replace(value)
                        pushed.append(write)
                    case .outdated: isOutdated = true
                    }
                } catch {
                    // It may have happened, or a part of it.
                    self.noteBehind(pushed + [write])
                    throw error
                }
                if isOutdated { break }
            }
            if isOutdated {
                self.noteBehind(pushed)
                continue
            }
            return try await self.finish(changed, objects)
        }
        throw EtcdError(.unavailable, "\(writes[0].key) keeps being changed in Kubernetes")
    }

    /// Writes to the store what Kubernetes has by now.
    private func finish(_ request: TxnRequest, _ objects: [MirroredWrite]) async throws(EtcdError) -> TxnResponse {
        do {
            let response = try await self.store.txn(request)
            if !response.succeeded { self.noteBehind(objects) }
            for write in objects where write.value == nil && response.succeeded { self.noteEnd(of: write.key) }
            return response
        } catch {
            self.noteBehind(objects)
            throw error
        }
    }

    private func noteBehind(_ writes: [MirroredWrite]) {
        self.state.withLock { state in
            for write in writes where write.object != nil { state.behind.insert(write.key) }
        }
    }

    /// A new object may have waited for the end of the old one.
    private func noteEnd(of key: String) {
        self.state.withLock { state in if state.ghosts.remove(key) != nil { state.behind.insert(key) } }
    }

    private func push(_ write: MirroredWrite) async throws(EtcdError) -> Pushed {
        guard let (type, path) = write.object, !self.state.withLock({ $0.ghosts.contains(write.key) }) else {
            try await self.keep(write.key, write.value)
            return .done(write.value)
        }
        guard self.isSelected(path.namespace) else {
            throw EtcdError(.failedPrecondition, "this operator does not watch the namespace \(path.namespace)")
        }
        if let value = write.value { try await self.recordLocations(type, value, write.key) }
        do throws(KubernetesError) {
            return try await self.push(type, path, write)
        } catch {
            switch error.code {
            case .conflict, .notFound, .alreadyExists:
                // Decided on what is not so any more.
                try await self.look(type, path, write.key)
                if error.code == .alreadyExists, try await self.row(write.key) == nil {
                    throw EtcdError(
                        .failedPrecondition,
                        "\(type.kind) \(path.name) already exists in Kubernetes, with a rejected spec: see its status")
                }
                return .outdated
            default: throw EtcdError(error, write.key)
            }
        }
    }

    /// Writes or removes a record.
    func keep(_ key: String, _ value: [UInt8]?) async throws(EtcdError) {
        do { try await self.records.set(key, value) } catch {
            // With the operator's own namespace goes all that it knew.
            guard error.isNamespaceTerminating else { throw EtcdError(error, key) }
            self.log.notice("\(key) is kept only in this pod: the operator's namespace is being deleted")
        }
    }

    // MARK: Objects

    private func push<Object: AdmittedResource>(
        _ type: Object.Type, _ path: ObjectPath, _ write: MirroredWrite
    ) async throws(KubernetesError) -> Pushed {
        let before = (try? await self.row(write.key)).flatMap { $0 }.flatMap { try? Object(json: $0) }
        guard let value = write.value else {
            try await self.remove(type, path, write.key)
            return .done(nil)
        }
        guard var after = try? Object(json: value) else { throw KubernetesError(.invalid, "it is not a \(Object.kind)") }
        guard let before else {
            after.completeOnKubernetes()
            return try await self.create(after, write)
        }
        guard let known = self.state.withLock({ $0.known[write.key] }) else {
            throw KubernetesError(.conflict, "the objects in Kubernetes are not known")
        }
        let isFresh = known.sent.map { self.clock.uptime() - $0 < Self.metricsInterval } ?? false
        let push = ObjectPatch(
            from: before, to: after, in: known.document, isFresh: isFresh, reported: self.reportedStatus(of: after, write.key))
        if before.spec != after.spec { after.metadata.annotations[SpecRefusal.annotation] = nil }
        var document = known.document
        // The status has the intent, so it goes first.
        if let patch = push.status {
            let patch = patch.forVersion(of: document)
            document = try await self.client.merge(type.served, path.namespace, path.name, patch, subresource: "status")
            self.note(document, write.key, isStatus: true)
        }
        if let patch = push.main {
            let patch = patch.forVersion(of: document)
            document = try await self.client.merge(type.served, path.namespace, path.name, patch)
            self.note(document, write.key)
        }
        if push.main != nil, after is any ReadinessReporting { self.state.withLock { $0.outdatedConditions.append(write.key) } }
        if push.isDeletion { return try await self.delete(after, path, write.key, document) }
        return .done(Self.stored(after, as: document))
    }

    private func create<Object: AdmittedResource>(
        _ object: Object, _ write: MirroredWrite
    ) async throws(KubernetesError) -> Pushed {
        let (kind, metadata) = (Object.served, object.metadata)
        let wanted = ObjectPatch.creation(object)
        var document: Node
        do throws(KubernetesError) {
            document = try await self.client.create(kind, wanted)
        } catch {
            if error.isNamespaceTerminating {
                // The cluster's last snapshot is made all the same.
                try await self.records.set(write.key, write.value)
                self.state.withLock { _ = $0.ghosts.insert(write.key) }
                return .done(write.value)
            }
            guard error.code == .unavailable,
                let found = try await self.client.get(kind, metadata.namespace, metadata.name),
                found.mergePatch(to: found.merged(with: wanted)) == nil, !found.hasStatus
            else { throw error }
            // The answer was lost, and not the request.
            document = found
        }
        self.note(document, write.key)
        var made = object
        made.metadata.uid = document.uid
        if let patch = MirroredObject(made).missing(in: document) {
            let patch = patch.forVersion(of: document)
            document = try await self.client.merge(kind, metadata.namespace, metadata.name, patch)
            self.note(document, write.key)
        }
        if let status = object.document["status"], object.status != Object(metadata: metadata, spec: object.spec).status {
            let patch = Node.mapping(["status": status.withoutEmptyTexts]).forVersion(of: document)
            document = try await self.client.merge(
                kind, metadata.namespace, metadata.name, patch, subresource: "status")
            self.note(document, write.key, isStatus: true)
        }
        if object is any ReadinessReporting { self.state.withLock { $0.outdatedConditions.append(write.key) } }
        return .done(Self.stored(object, as: document))
    }

    /// Asks for an object's deletion. What no finalizer holds is gone at once, and the controller's work is not done yet.
    private func delete<Object: AdmittedResource>(
        _ object: Object, _ path: ObjectPath, _ key: String, _ document: Node
    ) async throws(KubernetesError) -> Pushed {
        let isHeld = !document.finalizers.isEmpty
        let value = object.storedBytes()
        if !isHeld { try await self.records.set(key, value) }
        try await self.client.delete(Object.served, path.namespace, path.name, uid: document.uid)
        if let left = try await self.client.get(Object.served, path.namespace, path.name), left.uid == document.uid {
            if !isHeld { try await self.records.set(key, nil) }
            self.note(left, key)
            return .done(Self.stored(object, as: left))
        }
        if isHeld { try await self.records.set(key, value) }
        self.state.withLock { state in
            state.known[key] = nil
            state.ghosts.insert(key)
        }
        return .done(value)
    }

    /// Lets an object go with which the controller is done.
    func remove(
        _ type: any AdmittedResource.Type, _ path: ObjectPath, _ key: String
    ) async throws(KubernetesError) {
        var document = self.state.withLock { $0.known[key] }?.document
        if document == nil { document = try await self.client.get(type.served, path.namespace, path.name) }
        guard let known = document else { return }
        if known["metadata"]?["deletionTimestamp"]?.string == nil {
            try await self.client.delete(type.served, path.namespace, path.name, uid: known.uid)
        }
        if known.finalizers.contains(where: Admission.isOwn) {
            let found = try await self.client.get(type.served, path.namespace, path.name)
            if let found, found.uid == known.uid, found.finalizers.contains(where: Admission.isOwn) {
                let others = found.finalizers.filter { !Admission.isOwn($0) }.map { Node.string($0) }
                let patch = Node.mapping(["metadata": .mapping(["finalizers": .sequence(others)])]).forVersion(of: found)
                _ = try await self.client.merge(type.served, path.namespace, path.name, patch)
            }
        }
        self.state.withLock { $0.known[key] = nil }
    }

    /// Remembers what Kubernetes has.
    /// - Parameter isTold: Whether the watch itself said so.
    func note(_ document: Node, _ key: String, isStatus: Bool = false, isTold: Bool = false) {
        let now = self.clock.uptime()
        self.state.withLock { state in
            var known = state.known[key] ?? Known(document: document, versions: [])
            // A change of nothing has no new version, and the watch tells nothing of it.
            if isTold {
                known.versions = []
            } else if known.document.resourceVersion != document.resourceVersion || state.known[key] == nil {
                known.versions.insert(document.resourceVersion ?? "")
            }
            known.document = document
            if isStatus { known.sent = now }
            state.known[key] = known
        }
    }

    /// What the store has of an object: as it was written, with the fields that are Kubernetes' own.
    private static func stored<Object: AdmittedResource>(_ object: Object, as document: Node) -> [UInt8] {
        var object = object
        let metadata = document["metadata"] ?? .null
        func time(_ field: String) -> Timestamp? { metadata[field]?.string.flatMap { Timestamp(rfc3339: $0) } }
        object.metadata.uid = document.uid
        object.metadata.generation = metadata["generation"]?.int.map { Int64(clamping: $0) } ?? object.metadata.generation
        object.metadata.creationTimestamp = time("creationTimestamp") ?? object.metadata.creationTimestamp
        object.metadata.deletionTimestamp = time("deletionTimestamp") ?? object.metadata.deletionTimestamp
        return object.storedBytes()
    }
}

extension RequestOp {
    /// Gives a put another value.
    fileprivate mutating func replace(_ value: [UInt8]?) {
        guard case .put(var put) = self, let value else { return }
        put.value = value
        self = .put(put)
    }
}
