internal import Platform

/// The reason of a condition or of a finding: one word in CamelCase.
///
/// It is open, because a status may come from another version, and a condition may pass on the reason of a failed action. A
/// reason that logic looks for, or that is given in several places, has a constant here or in its ``Problem``.
package struct ConditionReason: Sendable, Hashable, ExpressibleByStringLiteral, CustomStringConvertible {
    package let rawValue: String

    package init(_ rawValue: String) { self.rawValue = rawValue }
    package init(stringLiteral rawValue: String) { self.rawValue = rawValue }

    package var description: String { self.rawValue }
}

extension ConditionReason {
    // MARK: Available, Quorate, Degraded and DataLost

    package static let creating: Self = "Creating"
    package static let quorumLost: Self = "QuorumLost"
    package static let noSpace: Self = "NoSpace"
    package static let corrupt: Self = "Corrupt"
    package static let hibernated: Self = "Hibernated"
    package static let standby: Self = "Standby"
    package static let unreachable: Self = "Unreachable"
    package static let statusStale: Self = "StatusStale"
    package static let unhealthyMembers: Self = "UnhealthyMembers"
    package static let tooFewMembers: Self = "TooFewMembers"
    package static let lastCopy: Self = "LastCopy"
    package static let replaceable: Self = "Replaceable"

    // MARK: Progressing and AllMembersUpdated

    package static let asSpecified: Self = "AsSpecified"
    package static let notAllMembersUpdated: Self = "NotAllMembersUpdated"
    package static let quotaTooSmall: Self = "QuotaTooSmall"
    package static let sizeRefused: Self = "SizeRefused"
    package static let downgradeRefused: Self = "DowngradeRefused"
    package static let upgradeRefused: Self = "UpgradeRefused"

    // MARK: Synced

    package static let differs: Self = "Differs"
    /// Of an object on Kubernetes.
    package static let specRefused: Self = "SpecRefused"
    /// Of a spec file.
    package static let specRejected: Self = "SpecRejected"
    package static let beingWritten: Self = "BeingWritten"
    package static let notRead: Self = "NotRead"
    package static let duplicate: Self = "Duplicate"

    // MARK: Other conditions

    package static let expired: Self = "Expired"
    package static let notHibernated: Self = "NotHibernated"
    package static let waitingForClients: Self = "WaitingForClients"
    package static let measuring: Self = "Measuring"
    /// A passive host has not seen the writer renew its lease yet.
    package static let writerNotSeen: Self = "WriterNotSeen"
}

extension Format where Value == ConditionReason {
    static var reason: Format {
        let text = Format<String>.text
        return Format(schema: text.schema(false)) { node, reading in
            text.read(node, &reading).map { ConditionReason($0) }
        } write: {
            text.write($0.rawValue)
        }
    }
}
