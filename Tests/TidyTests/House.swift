/// The plan of the house: on which floor each room is, and what it never imports. A room imports rooms on floors below
/// it, never beside or above.
enum House {
    static let floors: [String: Int] = [
        "CPlatform": 0, "CLibYAML": 0, "CSQLite": 0, "CPages": 0,
        "Platform": 1, "YAML": 1, "EtcdWire": 1, "Digests": 1, "Pages": 1,
        "Domain": 2,
        "Bolt": 3, "WriteAheadLog": 3, "Raft": 3, "Certificates": 3, "EtcdAPI": 3, "ClusterAPI": 3, "Backups": 3,
        "Runtimes": 3, "Histories": 3, "KineTable": 3,
        "HTTPServer": 4, "EtcdClient": 4, "ObjectStorage": 4, "Store": 4, "Reconcile": 4, "Drills": 4, "Kubernetes": 4,
        "EmbeddedStore": 5, "Recovery": 5, "MemberCore": 5, "Gateway": 5,
        "Member": 6, "Operator": 6,
        "Console": 7, "Agents": 7, "Simulation": 7, "Monitoring": 7,
        "quorate": 8,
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
        "Gateway", "KineTable", "Monitoring", "Domain",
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
