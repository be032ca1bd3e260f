/// A connection that can list a cluster's users. Each call becomes a Raft entry, and needs the role root if authentication is
/// enabled.
package protocol UserListReader: Sendable {
    func userNames() async throws(EtcdError) -> [String]
    func roleNames() async throws(EtcdError) -> [String]
    /// Only for a cluster in which no member runs etcd 3.4, which crashes when it applies this entry.
    func authStatus() async throws(EtcdError) -> AuthStatusResponse
}
