internal import Platform

/// What all members of a cluster can do.
enum ClusterVersion {
    /// Before the members' releases are known.
    private static let minimum = "3.0.0"

    /// The version that a cluster is to have from now on, or nil where it is to stay as it is.
    ///
    /// - Parameters:
    ///   - others: The release of each other member; nil where it is not known.
    ///   - target: What the cluster may go back to, while it may.
    ///
    /// Source: etcd 3.6, `server/etcdserver/version/monitor.go`, `decideClusterVersion`.
    static func decide(own: String, others: [UInt64: String?], current: String?, target: String? = nil) -> String? {
        let oldest = Self.oldest(own, others)
        guard let current, let now = ReleaseVersion(current)?.level else {
            return oldest.map { "\($0.major).\($0.minor).0" } ?? Self.minimum
        }
        guard let oldest else { return nil }
        if let target = target.flatMap({ ReleaseVersion($0)?.level }) {
            // Members that are older than what comes after the target could not read what the others still write.
            guard target.next == now, target.next == oldest else { return nil }
            return "\(target.major).\(target.minor).0"
        }
        // Leaders up to 3.5 also go back by themselves: etcd 3.5, `server/etcdserver/server.go`, `monitorVersions`.
        let goesBack = (ReleaseVersion(own)?.level.minor ?? 0) < 6 && oldest.next == now
        guard oldest.major == now.major, oldest > now || goesBack else { return nil }
        return "\(oldest.major).\(oldest.minor).0"
    }

    /// Whether all members are of the release that the cluster may go back to: then it has.
    static func isReached(_ target: String, own: String, others: [UInt64: String?]) -> Bool {
        guard let target = ReleaseVersion(target)?.level else { return false }
        return ([own] + others.values).allSatisfy { $0.flatMap { ReleaseVersion($0)?.level } == target }
    }

    /// Nil where the release of a member is not known.
    private static func oldest(_ own: String, _ others: [UInt64: String?]) -> EtcdLevel? {
        let releases = ([own] + others.values).map { $0.flatMap { ReleaseVersion($0)?.level } }
        return releases.contains { $0 == nil } ? nil : releases.compactMap(\.self).min()
    }
}
