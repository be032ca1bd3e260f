internal import EtcdWire

/// The leases, users, roles and members of a salvaged database. Those that can be read are kept, and made consistent with one
/// another and with the keys.
struct SalvagedBuckets {
    /// etcd's longest TTL, in seconds.
    private static let longestTTL: Int64 = 9_000_000_000

    /// Whether they are complete, and of the same entry as the keys.
    let isCurrent: Bool
    private var buckets: DamagedDatabase.SmallBuckets
    private let state: DamagedDatabase.State?
    private let isPlaced: Bool
    private var missingLeases: Set<Int64> = []

    /// - Parameter isPlaced: Whether the state is known to be that of the keys.
    init(_ state: DamagedDatabase.State?, isPlaced: Bool) {
        self.state = state
        self.isPlaced = isPlaced
        self.buckets = state?.buckets ?? [:]
        self.isCurrent = isPlaced && state?.damaged.isEmpty == true
    }

    private static func key(ofLease id: Int64) -> [UInt8] { ClusterIdentity.bigEndian(UInt64(bitPattern: id)) }

    /// False if the lease is known to have ended, so that the key was deleted or written again in a lost revision.
    mutating func keeps(keyWithLease id: Int64) -> Bool {
        guard id != 0, self.buckets["lease"]?[Self.key(ofLease: id)] == nil else { return true }
        if !self.isCurrent { self.missingLeases.insert(id) }
        return !self.isCurrent
    }

    /// - Parameters:
    ///   - grants: The TTLs of the leases that the WAL grants.
    ///   - sentences: Receives what became of leases, users and roles.
    mutating func finish(grants: [Int64: Int64], into sentences: inout [String]) -> DamagedDatabase.SmallBuckets {
        sentences.append("leases: " + self.describe("lease") + self.settleLeases(grants))
        sentences.append("users: " + self.describe("authUsers"))
        sentences.append("roles: " + self.describe("authRoles") + self.settleRoles())
        sentences += self.settleAuthentication()
        for id in (self.buckets["members"] ?? [:]).keys { self.buckets["members_removed"]?[id] = nil }
        return self.buckets
    }

    private func describe(_ bucket: String) -> String {
        guard let state else { return "none could be read" }
        let count = self.buckets[bucket]?.count ?? 0
        if state.damaged.contains(bucket) { return "\(count) could be read, and others may be lost" }
        guard self.isPlaced else { return "\(count) were found, in pages that may be out of date" }
        return count == 0 ? "there were none" : "all \(count) are restored"
    }

    private mutating func settleLeases(_ grants: [Int64: Int64]) -> String {
        for id in self.missingLeases {
            let ttl = grants[id].map { min(max($0, 1), Self.longestTTL) } ?? Self.longestTTL
            self.buckets["lease", default: [:]][Self.key(ofLease: id)] = LeaseRecord(id: id, ttl: ttl).encoded()
        }
        let endless = self.missingLeases.count { grants[$0] == nil }
        guard !self.missingLeases.isEmpty else { return "" }
        return "; created again for the keys that have them: \(self.missingLeases.count)"
            + (endless > 0 ? ", of which \(endless) never expire, because their TTL is not known" : "")
    }

    /// etcd expects the roles of its users to exist.
    private mutating func settleRoles() -> String {
        let wanted = (self.buckets["authUsers"] ?? [:]).values.flatMap { (try? User(decoding: $0))?.roles ?? [] }
        let missing = Set(wanted).filter { !["", "root"].contains($0) && self.buckets["authRoles"]?[Array($0.utf8)] == nil }
        for name in missing {
            self.buckets["authRoles", default: [:]][Array(name.utf8)] = Role(name: Array(name.utf8)).encoded()
        }
        return missing.isEmpty ? "" : "; created again without permissions: \(missing.sorted().joined(separator: ", "))"
    }

    /// Authentication stays enabled unless nobody could administer the cluster then.
    private mutating func settleAuthentication() -> [String] {
        let key = Array("authEnabled".utf8)
        let remedy = "so it is DISABLED: add the users again, and run etcdctl auth enable before clients can connect"
        guard let state, !state.damaged.contains("auth") || self.buckets["auth"]?[key] != nil else {
            return ["it is not known whether authentication was enabled, \(remedy)"]
        }
        guard self.buckets["auth"]?[key] == [1], self.buckets["authUsers"]?[Array("root".utf8)] == nil else { return [] }
        self.buckets["auth"]?[key] = [0]
        return ["authentication was enabled, but the user root is lost, \(remedy)"]
    }
}

extension DamagedDatabase.State {
    /// Whether it has users, and says that authentication is disabled.
    var hasUsersWithoutAuthentication: Bool {
        let flag = self.buckets["auth"]?[Array("authEnabled".utf8)]
        return self.buckets["authUsers"]?.isEmpty == false && flag != [1] && (flag != nil || !self.damaged.contains("auth"))
    }
}
