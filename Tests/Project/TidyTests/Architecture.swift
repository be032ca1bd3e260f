/// The rules of `docs/internals/architecture.md` that a test can check.
enum Architecture {
    /// A module imports only from its own layer and those with a lower rank. SwiftPM rejects cycles between modules.
    static let ranks: [String: Int] = [
        "Base": 0, "Etcd": 1, "Backup": 2, "Runtimes": 3, "Controller": 4, "Kubernetes": 5, "Testing": 6, "CLI": 7,
    ]

    /// The controller sees a cluster only through etcd's API and its disk formats, whatever the engine.
    private static let memberInternals: Set<String> = ["MemberCore", "Store", "Raft", "Bolt", "HTTPServer", "EtcdClient"]

    private static let effects = memberInternals.union(["EtcdAPI", "Recovery", "WALArchive", "ControllerRuntime", "Logging"])

    /// Imports that the ranks would allow, and the design does not.
    static let never: [String: Set<String>] = [
        "Planning": effects, "PlanningCore": effects,
        "ClusterOperator": memberInternals, "ClusterState": memberInternals, "ClusterObservation": memberInternals,
        "MemberAccess": memberInternals, "BackupAccess": memberInternals, "BackupJobs": memberInternals,
        "Restores": memberInternals, "ExternalClusters": memberInternals,
        // They use the protocols of EtcdAPI, and ControllerService supplies the connection.
        "ControllerRuntime": ["EtcdClient"], "EmbeddedStore": ["EtcdClient"], "APIServer": ["EtcdClient"],
        "Simulation": ["EtcdClient", "KubernetesClient"], "Drills": ["EtcdClient", "KubernetesClient"],
    ]

    /// What a module must not depend on, even through other modules.
    static let independent: [String: Set<String>] = [
        "APIClient": ["ControllerService", "KubernetesOperator", "APIServer", "ClusterOperator"],
        "Planning": ["MemberCore", "Raft", "Store", "Bolt"], "ClusterOperator": ["MemberCore", "NIOCore"],
        "MemberService": ["ControllerRuntime"], "OfflineBackups": ["ControllerRuntime"],
        "PKI": ["ClusterOperator"], "Agents": ["ClusterOperator"], "DisasterRecovery": ["ClusterOperator"],
    ]

    /// The modules that may import FoundationEssentials.
    static let usesFoundation: Set<String> = [
        "ExternalBackups",
        "Agents", "Certificates", "Codecs", "KubernetesOperator", "ObjectRecovery", "Restores", "Runtimes", "StateStore",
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
        "KubernetesStorage", "PlanningCore",
    ]
}
