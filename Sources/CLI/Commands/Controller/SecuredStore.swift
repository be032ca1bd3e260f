internal import EtcdAPI
internal import EtcdClient
internal import EtcdWire

/// An etcd cluster that holds the controller's state, over TLS. Each call goes out with the certificates that the files hold by
/// then; the connector keeps the connections.
struct SecuredStore: ForwardingStore {
    let endpoints: [String]
    let timeout: Duration
    let identity: ClientIdentity
    let connector: GRPCConnector

    /// A member rewrites its file before it answers.
    static let maintenanceTimeout: Duration = .seconds(60)

    /// Each member by itself, for its maintenance.
    var members: [any MaintenanceClient] {
        self.endpoints.map {
            self.connector.connect(to: [$0], timeout: Self.maintenanceTimeout, as: self.identity.credentials)
        }
    }

    func upstream() -> any StoreClient {
        self.connector.connect(to: self.endpoints, timeout: self.timeout, as: self.identity.credentials)
    }
}
