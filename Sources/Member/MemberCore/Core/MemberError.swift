package import Platform

/// Why a member cannot start, or had to stop.
package struct MemberError: Error, Hashable, CustomStringConvertible {
    package var code: Code
    /// Names the file where there is one, and what would help.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }

    package static let removed = MemberError(.removed, "the cluster has removed this member; it cannot come back")

    /// What a member has promised stands on its disk. Without it, it could vote against what it has acknowledged.
    static func lostData(_ configuration: MemberConfiguration, _ id: UInt64, _ evidence: String) -> MemberError {
        let id = String(id, radix: 16)
        return MemberError(
            .corrupt,
            "\(configuration.dataDirectory): has lost what the member \(id) had stored: \(evidence); "
                + "remove it with `etcdctl member remove \(id)`, and add a new one")
    }

    package enum Code: Sendable, Hashable {
        /// The settings do not fit what is on the disk, or each other.
        case configuration
        /// Another process has the data directory open.
        case locked
        /// What was durable is damaged or missing. The files are left as they are.
        case corrupt
        case disk
        /// The cluster has removed this member. It can never come back under its id.
        case removed
        case network
    }
}

extension MemberError: DiskFailure {
    package init(_ error: DiskError) {
        self.init(.disk, error.description)
    }
}
