/// A connection that can list a cluster's users. Each call becomes a Raft entry, and needs the role root if authentication is
/// enabled.
package protocol UserListReader: Sendable {
    func userNames() async throws(EtcdError) -> [String]
    func roleNames() async throws(EtcdError) -> [String]
    func roles(ofUser name: String) async throws(EtcdError) -> [String]
    func permissions(ofRole name: String) async throws(EtcdError) -> [Permission]
    /// Only for a cluster in which no member runs etcd 3.4, which crashes when it applies this entry.
    func authStatus() async throws(EtcdError) -> AuthStatusResponse
}
