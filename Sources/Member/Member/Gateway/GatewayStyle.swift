/// The gateway that a release of etcd is built with: they read and write JSON differently.
enum GatewayStyle: Sendable, Hashable, CaseIterable {
    /// grpc-gateway 1, of etcd 3.4 and 3.5.
    case first
    /// grpc-gateway 2, since etcd 3.6.
    case second
}
