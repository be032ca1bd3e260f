/// The release of etcd whose API, log and disk a member keeps: `--etcd-version`.
package enum MemberLevel: String, Sendable, Hashable, CaseIterable, Comparable {
    case v35 = "3.5"
    case v36 = "3.6"
    case v37 = "3.7"

    /// The version that the member reports: the etcd release whose behaviour it matches.
    package var server: String {
        switch self {
        case .v35: "3.5.33"
        case .v36: "3.6.14"
        case .v37: "3.7.1"
        }
    }

    /// The highest version that a cluster with such a member agrees on.
    package var cluster: String { self.rawValue + ".0" }

    package static func < (one: Self, other: Self) -> Bool { one.cluster < other.cluster }
}
