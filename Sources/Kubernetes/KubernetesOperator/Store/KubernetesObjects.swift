internal import APIServer
internal import EtcdWire
internal import KubernetesClient
internal import Resources

/// Which of the store's keys are what in Kubernetes.
enum KubernetesObjects {
    /// The kinds that people write there.
    static let types: [any AdmittedResource.Type] = [EtcdCluster.self, EtcdSnapshot.self, EtcdRestore.self, EtcdDrill.self]

    /// What lies under a key.
    enum Place {
        /// An object of its own.
        case object(any AdmittedResource.Type, ObjectPath)
        case event(namespace: String)
        /// A row of ours that must outlive the store.
        case record
        /// What only this store needs.
        case local
    }

    /// Whose Kubernetes the store is about: it has the same value as the record there.
    static let owner = "\(ObjectKey.root)kubernetes"

    static func place(of key: String) -> Place {
        guard key.hasPrefix(ObjectKey.root), key != ObjectKey.election else { return .local }
        let parts = key.dropFirst(ObjectKey.root.count).split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        if parts.count > 2, parts[0] == "events" { return .event(namespace: parts[1]) }
        guard parts.count == 3, let type = self.types.first(where: { $0.plural == parts[0] }) else { return .record }
        return .object(type, ObjectPath(namespace: parts[1], name: parts[2]))
    }
}

extension AdmittedResource {
    /// Its kind as Kubernetes serves it.
    static var served: KubernetesKind { KubernetesKind(Names.group, "v1alpha1", Self.kind, Self.plural) }
}

/// A change to one key that must reach Kubernetes first.
struct MirroredWrite {
    /// Its place in the transaction.
    var index: Int
    var key: String
    /// Nil where the key is deleted.
    var value: [UInt8]?
    /// Nil for a record.
    var object: (type: any AdmittedResource.Type, path: ObjectPath)?

    init?(_ operation: RequestOp, at index: Int) {
        let key: [UInt8]
        switch operation {
        // What hangs on a lease ends with this store.
        case .put(let put) where put.lease == 0: (key, self.value) = (put.key, put.value)
        case .deleteRange(let delete) where delete.rangeEnd.isEmpty: (key, self.value) = (delete.key, nil)
        default: return nil
        }
        guard let key = String(validating: key, as: UTF8.self) else { return nil }
        switch KubernetesObjects.place(of: key) {
        case .object(let type, let path): self.object = (type, path)
        case .record: self.object = nil
        case .event, .local: return nil
        }
        self.index = index
        self.key = key
    }
}

extension EtcdError {
    /// What Kubernetes did not do.
    init(_ error: KubernetesError, _ what: String) {
        let code: Code =
            switch error.code {
            case .unavailable, .tooMany, .unauthorized, .conflict, .gone: .unavailable
            default: .failedPrecondition
            }
        self.init(code, "\(what) was not written to Kubernetes: \(error)")
    }
}
