internal import FoundationEssentials
package import Platform
package import Runtimes

/// What a controller asks of an agent: the calls of ``Runtime``, and what else must be done where a member's files are.
package enum AgentCall: Codable, Sendable {
    /// How the machine is; of no cluster.
    case look
    /// Gives the agent a new certificate, PEM; of no cluster.
    case certify(certificate: String)
    /// Tells that the machine was deleted, and is not looked after any more; of no cluster.
    case dismiss
    /// The records beside members of any cluster; of no cluster.
    case records
    /// A ``ClusterSummary`` of each record; of no cluster. It is the only call that one agent may make of another.
    case summaries

    case checkEngine
    case members
    case strangers
    /// What was moved aside.
    case removed
    case clearRemoved(paths: [String])
    /// Members of etcd in nobody's care.
    case found
    case takeOver(process: FoundProcess, member: String)
    case provision(member: String, security: MemberSecurity?)
    case secure(member: String, certificates: MemberCertificates)
    case start(member: String, options: StartOptions)
    case stop(member: String, grace: Duration)
    case retire(member: String, label: String)
    case deleteData
    case release
    case keep(record: ClusterRecord)

    /// Whether a member lacks restored data of this origin, and where it is reached.
    case needsData(member: String, origin: DataOrigin)
    /// Part of a file of restored data; its bytes follow the call. The first part makes room for all others.
    case receive(member: String, path: String, offset: Int64, isFirst: Bool)
    /// Puts the received data in place.
    case fill(member: String, origin: DataOrigin, report: RestoredData)

    case list(path: String)
    case stat(path: String)
    /// The bytes follow the answer.
    case read(path: String, offset: Int64, count: Int)
    /// See ``RemoteRuntime``.
    case keyHash(member: String)

    /// Whether it changes nothing, so that any controller may ask. `members` from the one that leads also has the agent
    /// keep the places in order.
    var isReading: Bool {
        switch self {
        case .look, .checkEngine, .members, .strangers, .removed, .found, .needsData, .list, .stat, .read, .records,
            .summaries, .keyHash:
            true
        default: false
        }
    }
}

/// A call with the cluster that it is about, and the term of the controller that makes it.
package struct AgentRequest: Codable, Sendable {
    /// Greater than those of all controllers before; nil for one that does not lead, and only looks.
    var term: Int64?
    var cluster: RuntimeConfiguration?
    var call: AgentCall

    init(term: Int64?, cluster: RuntimeConfiguration?, call: AgentCall) {
        self.term = term
        self.cluster = cluster
        self.call = call
        // What pods are like is the controller's own matter. An agent, whose version may be another, need not read it.
        self.cluster?.pods = nil
    }
}

/// The answer to a call that returns nothing.
package struct Done: Codable, Sendable {}

/// How a machine is.
package struct MachineState: Codable, Sendable, Hashable {
    var version: String
    var freeBytes: Int64
    /// How many members have a place there.
    var members: Int
    /// See ``machineAnnotation``.
    package var machine: String?
    /// Of the agent's certificate: PEM, and seconds since 1970.
    var publicKey: String
    package var certificateEnds: Int64
}

/// The answer to ``AgentCall/needsData(member:origin:)``.
struct DataNeed: Codable, Sendable {
    var isNeeded: Bool
    var place: MemberLocation
}

/// What is at a path; nil where nothing is.
struct FoundFile: Codable, Sendable {
    var isDirectory: Bool
    var size: Int64
    var modified: Timestamp
}

/// How calls and answers travel: JSON in one line, and bytes after it.
struct AgentMessage: Sendable {
    var head: [UInt8]
    var bytes: [UInt8]

    init(_ value: some Encodable, bytes: [UInt8] = []) {
        guard let head = try? JSONEncoder().encode(value) else { preconditionFailure("texts and numbers have a JSON form") }
        self.head = [UInt8](head)
        self.bytes = bytes
    }

    /// Nil where there is no line.
    init?(received: [UInt8]) {
        guard let end = received.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        self.head = Array(received[..<end])
        self.bytes = Array(received[(end + 1)...])
    }

    var encoded: [UInt8] { self.head + [UInt8(ascii: "\n")] + self.bytes }

    func value<Value: Decodable>(_ type: Value.Type) throws(RuntimeError) -> Value {
        do { return try JSONDecoder().decode(type, from: Data(self.head)) } catch {
            throw RuntimeError(.other, "the other side uses another protocol version: \(error)")
        }
    }
}
