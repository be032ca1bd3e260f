internal import Client
internal import EtcdWire
internal import Network

/// A state store in an external etcd cluster, over TLS. Each call uses the certificates that are in the files at that time.
struct TLSEtcdStore: ForwardingStore {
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
