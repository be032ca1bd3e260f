/// The rules of `docs/internals/architecture.md` that a test can check.
enum Architecture {
    /// A module imports only from its own layer and those with a lower rank. SwiftPM rejects cycles between modules.
    static let ranks: [String: Int] = [
        "Base": 0, "Member": 1, "Backup": 2, "Decide": 3, "Act": 4, "Kubernetes": 5, "Program": 6,
    ]

    /// The controller sees a cluster only through etcd's API and its disk formats, whatever the engine.
    private static let memberInternals: Set<String> = ["MemberCore", "Store", "Raft", "EtcdFiles", "HTTPServer", "Network"]

    /// Imports that the ranks would allow, and the design does not, by module or folder.
    static let never: [String: Set<String>] = [
        "Planning": memberInternals.union(["Recovery", "WALArchive", "Logging"]),
        "ClusterState": memberInternals.union(["Recovery", "WALArchive", "Logging"]),
        "Controller": memberInternals, "Workers": memberInternals,
        // They use the protocols of EtcdWire/EtcdAPI, and Services supplies the connection.
        "StateStore": ["Network"], "Simulation": ["Network", "KubernetesClient"], "Drills": ["Network", "KubernetesClient"],
        // It works without a controller.
        "Commands/MemberService": ["StateStore", "Controller"],
    ]

    /// What a module must not depend on, even through other modules.
    static let independent: [String: Set<String>] = [
        "Client": ["StateStore", "Controller", "APIServer", "KubernetesOperator"],
        "Planning": ["MemberCore", "Raft", "Store", "EtcdFiles"], "Controller": ["MemberCore", "NIOCore"],
        "Agents": ["Controller"],
    ]

    /// The modules and folders that may import FoundationEssentials.
    static let usesFoundation = [
        "Agents", "Backups/ExternalBackups", "Codecs", "KubernetesOperator", "Network/Certificates", "ObjectRecovery",
        "Platform/Addresses", "Runtimes", "StateStore", "Workers/Restores",
    ]

    /// The modules that write to the terminal.
    static let printing = ["ControlPlane", "Client", "Services", "Commands", "quorate"]

    /// Modules that come with the toolchain.
    static let toolchain: Set<String> = ["Swift", "Synchronization", "Glibc", "FoundationEssentials", "Dispatch"]

    /// Names that etcd itself gives to two public types.
    static let sharedNames: Set<String> = ["DowngradeInfo"]

    /// Protocol requirements of libraries, which no code of ours names.
    static let usedByLibraries: Set<String> = [
        "channelActive", "CodingKeys", "OutboundIn", "didReceiveHead", "didReceiveBodyPart", "didFinishRequest",
    ]

    /// The modules and folders that have only pure functions and state machines.
    static let pure = ["EtcdWire", "Raft", "Store", "Member/Gateway", "KubernetesStorage", "ClusterState", "Planning"]

    /// Folders of pure modules that declare asynchronous protocols.
    static let impure = ["EtcdWire/EtcdAPI"]
}
