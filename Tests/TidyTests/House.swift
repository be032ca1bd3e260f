/// The plan of the house: on which floor each room is, and what it never imports. A room imports rooms on floors below
/// it, never beside or above.
enum House {
    static let floors: [String: Int] = [
        "CPlatform": 0, "CLibYAML": 0, "CSQLite": 0, "CPages": 0,
        "Platform": 1, "YAML": 1, "EtcdWire": 1, "Digests": 1, "Pages": 1,
        "Bolt": 2, "WriteAheadLog": 2, "Raft": 2, "Certificates": 2, "EtcdAPI": 2, "ClusterAPI": 2, "Backups": 2,
        "Runtimes": 2, "Histories": 2, "KineTable": 2,
        "HTTPServer": 3, "EtcdClient": 3, "ObjectStorage": 3, "Store": 3, "Reconcile": 3, "Drills": 3, "Kubernetes": 3,
        "EmbeddedStore": 4, "Recovery": 4, "MemberCore": 4, "Gateway": 4,
        "Member": 5, "Operator": 5,
        "Console": 6, "Agents": 6, "Simulation": 6, "Monitoring": 6,
        "quorate": 7,
    ]

    /// Rooms below that a room still never imports: the controller sees a cluster through etcd's API and its disk
    /// formats alone, whatever its engine is.
    static let never: [String: Set<String>] = [
        "Operator": ["MemberCore", "Store", "Raft", "Bolt", "HTTPServer", "EtcdClient"],
        // They know etcd as protocols; what runs wires the connection in.
        "Reconcile": ["EtcdClient"], "EmbeddedStore": ["EtcdClient"], "Console": ["EtcdClient"], "Simulation": ["EtcdClient"],
        "Drills": ["EtcdClient"],
    ]

    /// Rooms that stand on the standard library, the C library, and rooms below.
    static let noFoundation: Set<String> = [
        "Platform", "YAML", "EtcdWire", "Digests", "EtcdAPI", "Bolt", "WriteAheadLog", "Raft", "HTTPServer", "ClusterAPI",
        "ObjectStorage", "Store", "Reconcile", "EmbeddedStore", "Histories", "Drills", "Kubernetes", "Pages",
        "Gateway", "KineTable", "Monitoring",
    ]

    /// Modules that come with the toolchain.
    static let toolchain: Set<String> = ["Swift", "Synchronization", "Glibc", "FoundationEssentials", "Dispatch"]

    /// Modules that come with a product of another name.
    static let companions: [String: Set<String>] = ["GRPCNIOTransportHTTP2Posix": ["GRPCNIOTransportCore"]]

    /// Names that etcd itself gives to two public types.
    static let sharedNames: Set<String> = ["DowngradeInfo"]

    /// What libraries ask for by a protocol, and no code of ours names.
    static let usedByLibraries: Set<String> = ["deserialize", "OutboundIn"]

    /// Whether a file holds only pure functions and state machines.
    static func isPure(_ file: SourceFile) -> Bool {
        switch file.room {
        case "Store", "EtcdWire", "Raft", "Gateway": return true
        case "Operator":
            let parts = file.components
            return parts.last?.hasPrefix("Decide") == true || parts.dropFirst(2).dropLast().contains("Decide")
        default: return false
        }
    }
}
