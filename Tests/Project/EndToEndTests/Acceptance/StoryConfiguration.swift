/// The setting in which the acceptance story runs.
struct StoryConfiguration: Sendable, CustomStringConvertible {
    enum Runtime: String, CaseIterable {
        case processes, hosts, pods
        /// The story runs etcd itself, and the spec has `external`.
        case external
    }

    /// Without any, members are native, and the store is a fresh directory in plaintext.
    enum Option: String, CaseIterable {
        case etcd, bucket, encrypted
        /// TLS and authentication. Hosts have TLS without it too, because they require it.
        case users
        case aged
    }

    var runtime: Runtime
    var options: [Option]

    /// Every pair of choices is in one of these.
    static let all: [Self] = [
        Self(runtime: .processes, options: [.bucket, .encrypted, .users, .aged]),
        Self(runtime: .pods, options: [.etcd, .encrypted, .users]),
        Self(runtime: .processes, options: [.etcd]),
        Self(runtime: .pods, options: [.bucket, .aged]),
        Self(runtime: .hosts, options: []),
        Self(runtime: .hosts, options: [.etcd, .users, .aged]),
        Self(runtime: .hosts, options: [.etcd, .bucket, .encrypted]),
    ]

    static let external: [Self] = [
        Self(runtime: .external, options: [.bucket, .encrypted]), Self(runtime: .external, options: [.etcd]),
    ]

    func has(_ option: Option) -> Bool { self.options.contains(option) }
    var usesTLS: Bool { self.has(.users) || self.runtime == .hosts || self.runtime == .pods }
    var description: String { ([self.runtime.rawValue] + self.options.map(\.rawValue)).joined(separator: "-") }
}
