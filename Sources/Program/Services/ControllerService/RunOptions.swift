package import APIServer
internal import Controller
package import KubernetesOperator
package import Network
package import Platform

/// The options of `quorate run`.
package struct RunOptions: Sendable, Hashable {
    /// Files and directories.
    var specs: [String]
    /// Whether the subdirectories of `specs` are watched too.
    var isRecursive: Bool
    package var dataDirectory: String
    var keyFile: String
    var listen: ListenAddress
    /// TLS for `listen`: the own certificate, and the authority of the clients' ones. Nil for clear text.
    var listenFiles: TLSFiles?
    /// URLs of the etcd cluster that holds the controller's state; empty for the embedded store.
    var store: [String]
    /// Who the controller is to an `https` store; nil shows nothing, and trusts what the system trusts.
    var storeFiles: TLSFiles?
    /// Where machines join; nil where none can.
    var joinListen: HostAndPort?
    /// Where metrics and probes are served beside the API's addresses; nil for those alone.
    var metricsListen: HostAndPort?
    /// Nil without Kubernetes.
    var kubernetes: OperatorSettings?
    /// Nil where no cluster is to be taken over.
    var recovery: RecoveryRun?
    /// How many clusters are reconciled at once.
    package var workers = ClusterController.defaultWorkers

    package init(
        specs: [String], isRecursive: Bool = false, dataDirectory: String, keyFile: String, listen: ListenAddress,
        listenFiles: TLSFiles? = nil,
        store: [String], storeFiles: TLSFiles? = nil, joinListen: HostAndPort? = nil, metricsListen: HostAndPort? = nil,
        kubernetes: OperatorSettings? = nil, recovery: RecoveryRun? = nil
    ) {
        self.specs = specs
        self.isRecursive = isRecursive
        self.dataDirectory = dataDirectory
        self.keyFile = keyFile
        self.listen = listen
        self.listenFiles = listenFiles
        self.store = store
        self.storeFiles = storeFiles
        self.joinListen = joinListen
        self.metricsListen = metricsListen
        self.kubernetes = kubernetes
        self.recovery = recovery
    }

    /// Where relative paths of specs start. In a pod nothing can be written but the data.
    var baseDirectory: String {
        self.kubernetes == nil ? ProcessEnvironment.currentDirectory : absolutePath(self.dataDirectory)
    }
}
