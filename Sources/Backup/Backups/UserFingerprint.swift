internal import Platform

/// Tells whether the users and roles of an external cluster have changed. A watch does not report them, so the WAL archive
/// lacks them, and a restore has those of its snapshot.
package struct UserFingerprint: Sendable, Hashable {
    /// The answer of `AuthStatus`.
    package struct Status: Sendable, Hashable {
        /// Grows with every change of a user, password, role or permission.
        package var revision: UInt64
        package var isEnabled: Bool

        package init(revision: UInt64, isEnabled: Bool) {
            self.revision = revision
            self.isEnabled = isEnabled
        }
    }

    /// Hexadecimal SHA-256 of the names of all users and roles, and of any grants; empty if there is no user.
    let names: String
    /// Nil without users, or if a member may run etcd 3.4.
    private let status: Status?

    /// - Parameter grants: A text for each role of a user and each permission of a role, where no status shows their changes.
    package init(users: [String], roles: [String] = [], grants: [String] = [], status: Status? = nil) {
        let all = grants.isEmpty ? [users, roles] : [users, roles, grants]
        let lists = all.map { list in list.sorted().map { "\($0.utf8.count):\($0)" }.joined() }
        self.names = users.isEmpty ? "" : sha256(lists.joined(separator: "/").utf8)
        self.status = status
    }

    package var hasUsers: Bool { !self.names.isEmpty }

    /// Whether a snapshot with that fingerprint has these users. One without a fingerprint may have any.
    package func isIncluded(in stored: UserFingerprint?) -> Bool {
        guard let stored else { return !self.hasUsers }
        return stored.names == self.names && (self.status == nil || stored.status == self.status)
    }

    var node: Node {
        var object: Mapping = ["names": .string(self.names)]
        if let status {
            object["authRevision"] = .int(status.revision)
            object["authEnabled"] = .bool(status.isEnabled)
        }
        return .mapping(object)
    }

    init?(_ node: Node?) {
        guard let node, let names = node["names"]?.string else { return nil }
        self.names = names
        let revision = node["authRevision"]?.int.flatMap { UInt64(exactly: $0) }
        self.status = revision.map { Status(revision: $0, isEnabled: node["authEnabled"]?.bool == true) }
    }
}
