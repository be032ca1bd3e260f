/// The rules of `docs/internals/architecture.md` that a test can check.
enum Architecture {
    /// A module imports only from layers with the same or a lower rank. SwiftPM rejects cycles between modules.
    static let ranks: [String: Int] = [
        "Base": 0, "Etcd": 1, "Backup": 2, "Controller": 3, "Runtimes": 3, "Kubernetes": 4, "Testing": 4, "CLI": 5,
        "Deprecated": 6,
    ]

    /// The controller sees a cluster only through etcd's API and its disk formats, whatever the engine.
    private static let memberInternals: Set<String> = ["MemberCore", "Store", "Raft", "Bolt", "HTTPServer", "EtcdClient"]

    /// Imports that the ranks would allow, and the design does not.
    static let never: [String: Set<String>] = [
        "Operator": memberInternals, "ClusterState": memberInternals,
        "Planning": memberInternals.union(["EtcdAPI", "Recovery", "WALArchive", "ControllerRuntime", "Logging"]),
        // They use the protocols of EtcdAPI, and ControllerService supplies the connection.
        "ControllerRuntime": ["EtcdClient"], "EmbeddedStore": ["EtcdClient"], "APIServer": ["EtcdClient"],
        "Simulation": ["EtcdClient", "KubernetesClient"], "Drills": ["EtcdClient", "KubernetesClient"],
    ]

    /// The modules that may import FoundationEssentials.
    static let usesFoundation: Set<String> = [
        "ExternalBackups",
        "Agents", "Certificates", "Codecs", "KubernetesOperator", "ObjectRecovery", "Operator", "Runtimes",
    ]

    /// Modules that come with the toolchain.
    static let toolchain: Set<String> = ["Swift", "Synchronization", "Glibc", "FoundationEssentials", "Dispatch"]

    /// Names that etcd itself gives to two public types.
    static let sharedNames: Set<String> = ["DowngradeInfo"]

    /// Protocol requirements of libraries, which no code of ours names.
    static let usedByLibraries: Set<String> = [
        "channelActive", "CodingKeys", "OutboundIn", "didReceiveHead", "didReceiveBodyPart", "didFinishRequest",
    ]

    /// The modules that have only pure functions and state machines.
    static let pure: Set<String> = [
        "Store", "EtcdWire", "Raft", "Gateway", "Planning", "ClusterState", "ClusterModel", "Detectors", "BackupHealth",
        "KubernetesStorage",
    ]
}
