internal import EtcdWire

/// What clients of etcd's v2 API left in a member's data. etcd 3.6 does not start with any of it in the newest `.snap` file,
/// and panics at any v2 request in the WAL behind it, even a read (`apply_v2.go` in etcd 3.6).
struct V2Content: Sendable, Hashable {
    /// The paths of the keys, users and roles. Keys with a TTL count until they are deleted.
    private(set) var keys: Set<String> = []
    /// Whether the snapshot has directories. Empty ones hold no data.
    private(set) var hasDirectories = false
    /// The last request after the snapshot that does not publish a member or the cluster version.
    private(set) var lastRequest: UInt64?

    init() {}

    /// - Parameters:
    ///   - snap: The snapshot that the member starts from.
    ///   - entries: Entries of the WAL, in order; those up to `start` are ignored.
    init(_ snap: SnapFacts?, _ entries: [RaftEntry], after start: UInt64) {
        self.keys = Set(snap?.v2Keys ?? [])
        self.hasDirectories = snap?.hasV2Directories ?? false
        for entry in entries where entry.index > start && entry.kind == .normal {
            guard case .v2(let request)? = try? EntryContent(entry) else { continue }
            if request.method == "PUT", request.path.hasPrefix("/0/") { continue }
            self.lastRequest = entry.index
            self.apply(request)
        }
    }

    private mutating func apply(_ request: V2Request) {
        switch request.method {
        case "PUT" where !request.dir && request.path != "/2/enabled": self.keys.insert(request.path)
        // The store names the new key.
        case "POST": self.keys.insert("\(request.path)/*")
        case "DELETE" where request.recursive:
            self.keys = self.keys.filter { $0 != request.path && !$0.hasPrefix("\(request.path)/") }
        case "DELETE": self.keys.remove(request.path)
        default: break
        }
    }

    var isEmpty: Bool { self.keys.isEmpty && !self.hasDirectories && self.lastRequest == nil }

    /// Why etcd 3.6 and later must not get this data, since they would lose keys; nil if there are none.
    var refusal: String? {
        guard !self.keys.isEmpty else { return nil }
        let names = self.keys.sorted().prefix(3).map { $0.hasPrefix("/1/") ? String($0.dropFirst(2)) : $0 }
        return "the data has keys of the v2 API, which etcd 3.6 removed (\(names.joined(separator: ", ")); "
            + "\(self.keys.count) in total): run the current version with --enable-v2 (spec.options.extraArgs), copy "
            + "what you need, and delete them with `ETCDCTL_API=2 etcdctl rm --recursive`"
    }
}
