internal import Platform

/// A write of one object, as the checks see it.
package struct ProposedWrite: Sendable {
    enum Kind: Sendable, Hashable {
        /// The key is missing.
        case create
        case cancelDeletion
        case revert
        /// The object was written, and is checked again for conflicts that arose meanwhile.
        case completed
    }

    let kind: Kind
    /// The version that the cluster has after the write.
    var object: ObjectSummary
    /// The namespace and the CRD that must exist.
    var containers: [StorageKey] = []
    /// The object's owners as of the recovery point, one of which must exist; nil if that is not required.
    var owners: [ObjectSummary]?
    /// Objects that the same recovery may write later.
    var pending: Set<StorageKey> = []
    /// For a revert: both versions, if they can be decoded.
    var versions: (earlier: Node, current: Node)?

    init(_ kind: Kind, _ object: ObjectSummary) {
        self.kind = kind
        self.object = object
    }

    /// An object that was written, in its current version.
    package init(completed object: ObjectSummary) {
        self.init(.completed, object)
    }

    /// Whether it stores content that the cluster does not have now.
    var addsContent: Bool { self.kind == .create || self.kind == .revert }
}

/// The objects of one resource, or some of them.
package struct ObjectListing: Sendable, Hashable {
    let root: String
    package let resource: APIResource
    /// Empty for all namespaces.
    var namespace = ""
    /// Selects objects by the end of their names.
    package var nameSuffix = ""

    /// - Parameter key: Any object of the same API server.
    init(_ resource: APIResource, beside key: StorageKey) {
        self.root = key.root
        self.resource = resource
    }

    /// What the keys start with.
    package var prefix: [UInt8] {
        Array("\(self.root)\(self.resource.path)/\(self.namespace)\(self.namespace.isEmpty ? "" : "/")".utf8)
    }
}

/// Something that a check needs to have read from the running cluster.
package enum ObjectLookup: Sendable, Hashable {
    case object(StorageKey)
    case list(ObjectListing)
    /// Whether any of the objects has the format.
    case format(StoredFormat, among: ObjectListing)
}
