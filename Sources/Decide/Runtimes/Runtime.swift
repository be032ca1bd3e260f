package import Platform

/// What can be seen of members, wherever they run. It reads the machine each time, so what it reports is true after any crash
/// of the controller. Nothing here changes anything: plans look through this alone.
package protocol RuntimeReader: Sendable {
    /// Fails, as a start would, if the machine has no program for the cluster's engine, or if that cannot take over a
    /// member's data. Starts nothing.
    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError)

    /// The members that have a place in this cluster, sorted by name. A place of another cluster is left out, wherever it is.
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess]

    /// Members that still run though their places are gone with their directories: their data is lost.
    /// - Parameter known: The places of members that ran when they were last seen.
    func displaced(_ known: [MemberLocation], of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess]

    /// Places that have the name of a member of this cluster and are not known to be its own: a sentence each.
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String]

    /// Names that no new member may get, beside those of the members that are there: in pods each is used once.
    func takenNames(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> Set<String>

    /// The machines that a cluster's members can be placed on; none where all are processes of this machine.
    func hosts(for cluster: RuntimeConfiguration) async -> [Host]

    /// What was moved aside of this cluster's members, and is still there; nil where that is not known.
    func removed(of cluster: RuntimeConfiguration) async -> RemovedListing?

    /// What is known of the volumes that members' data is on; nil where it is on directories, or not known.
    func volumes(of cluster: RuntimeConfiguration) async -> VolumeObservation?

    /// What is kept beside the members of any cluster, in directories that the machine knows of or that are named here.
    func records(below directories: [String]) async throws(RuntimeError) -> [KeptRecord]

    /// Members of etcd that run where this cluster's members would, and are in nobody's care; sorted by machine and pid.
    func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess]
}

/// Where members run. It provisions, starts, stops and lists members, but does not decide how many there should be.
///
/// Every call is idempotent: if nothing is left to do, it succeeds. Every call refuses a place of another cluster.
package protocol Runtime: RuntimeReader {
    /// Looks at the members as ``RuntimeReader/members(of:)`` does, and keeps their places in order: marks those that have no
    /// mark yet, notes that there is data, and renews what the machine forgets.
    func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess]

    /// Gives a member a directory and two ports that no other member of any cluster on its machine has, and remembers
    /// them on disk. The same answer when it has a place already.
    /// - Parameters:
    ///   - host: The machine, by its name; nil for this one.
    ///   - security: How it will be started first: its URLs follow from that.
    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation

    /// Names by which clients reach a member, beside that in its URL: its certificate has them too.
    func clientNames(of member: String, of cluster: RuntimeConfiguration) -> [String]

    /// Gives a member certificates, each file whole, in place of those it has. If it runs, it uses them for new connections,
    /// but for the authorities, which a start names.
    func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates) async throws(RuntimeError)

    /// Starts a member's process, detached, so that it outlives the controller. Nothing when it runs already.
    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess

    /// Ends a member's process: an orderly stop, then, after `grace`, a kill. Returns when it is gone.
    /// With a `grace` of zero, it is killed without warning, and counts as crashed.
    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError)

    /// Moves a stopped member's data and place aside, under the cluster's `removed/` directory, and frees its ports.
    /// Returns the new path, nil when there was nothing. Refuses while the process runs.
    func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String?

    /// Deletes data that was moved aside, by the paths that ``RuntimeReader/removed(of:)`` tells.
    func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) async throws(RuntimeError)

    /// Deletes all data of a cluster whose members are all stopped. Only for a deletion policy that says so.
    func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError)

    /// Leaves the data of a deleted cluster to the next one of its name.
    func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError)

    /// The record with what only the place of its members knows; nil while that cannot be told.
    func completed(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async -> ClusterRecord?

    /// Keeps beside the members what a controller needs that lost its own memory. Refuses where a later term has the cluster.
    func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError)

    /// Asks where a stopped member's data is to be written, before ``fill(_:of:from:with:report:)``. Nil when it has data of
    /// this origin already. The member must have a place, and no other data.
    /// - Parameter origin: What the data is made from.
    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest?

    /// Gives a stopped member the data directory that was written where ``needsData(_:of:from:)`` said. It is put in place
    /// whole, and is gone from where it was. Another directory of that file system works too, and any local one for an agent.
    /// - Parameter report: Is kept with the member; see ``MemberProcess/origin``.
    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError)

    /// Makes a process that ``RuntimeReader/found(for:)`` told of a member of this cluster. It runs on, with its data where it
    /// is; its next start is ours. Refuses while something else would start it again.
    func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation
}

extension RuntimeReader {
    package func displaced(
        _ known: [MemberLocation], of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> [MemberProcess] { [] }
    package func takenNames(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> Set<String> { [] }
    package func hosts(for cluster: RuntimeConfiguration) async -> [Host] { [] }
    package func volumes(of cluster: RuntimeConfiguration) async -> VolumeObservation? { nil }
    package func records(below directories: [String]) async throws(RuntimeError) -> [KeptRecord] { [] }
    package func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] { [] }
}

extension Runtime {
    package func clientNames(of member: String, of cluster: RuntimeConfiguration) -> [String] { [] }
    package func completed(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async -> ClusterRecord? { record }
    package func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError) {}

    package func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation {
        throw RuntimeError(.refused, "\(process.name) cannot be adopted in place: members of \(cluster.name) run elsewhere")
    }

    /// A place on this machine for a member that speaks clear text.
    package func provision(_ member: String, of cluster: RuntimeConfiguration) async throws(RuntimeError) -> MemberLocation {
        try await self.provision(member, of: cluster, on: nil, security: nil)
    }
}

/// Describes the data that a member must be given before it starts.
package struct DataRequest: Sendable, Hashable {
    /// Where the member is reached: its data names its peer URL.
    package var place: MemberLocation
    /// Where on this machine the data directory is to be written: an absolute path that is not used yet.
    package var directory: String

    package init(place: MemberLocation, directory: String) {
        self.place = place
        self.directory = directory
    }
}

/// What restored data was made from.
package struct DataOrigin: Sendable, Hashable, Codable {
    /// Where it came from, such as a snapshot's URI.
    package var source: String
    /// The `--initial-cluster-token` of the cluster that it begins.
    package var token: String

    package init(source: String, token: String) {
        self.source = source
        self.token = token
    }
}

/// What a runtime needs to know about a cluster: its identity, directories, engine and where members run.
package struct RuntimeConfiguration: Sendable, Hashable, Codable {
    package var name: String
    package var namespace = "default"
    /// The mark of its places.
    package var uid = ""
    /// The cluster's id, hexadecimal, and its `--initial-cluster-token`. They identify older places, which have no mark.
    package var clusterID: String?
    package var token: String?
    /// Of the controller that asks; nil where none took the cluster over from another. See ``ClusterRecord/term``.
    package var term: Int64?
    /// Whether to look who is connected to members, which takes a look at all connections of a machine.
    package var wantsClients: Bool?
    /// The peer URLs of the old members of an adopted cluster, by which ``RuntimeReader/found(for:)`` finds their pods.
    package var adoptedPeerURLs: [String]?
    /// When a member is provisioned: the label of the data that the last restore moved aside. A new member takes the addresses
    /// and flags of one of those members that had been adopted in place.
    package var restoreLabel: String?
    /// The fingerprints of the restore requests that have run. ``Runtime/tend(_:)`` records them with each member's data.
    package var completedRestores: [String]?
    /// Absolute; one directory below it for each member.
    package var dataDirectory: String
    /// The address members listen on and advertise.
    package var host: String
    /// Whether members are on machines with agents. There, the machine decides on directory and address. Everybody but agents
    /// of earlier versions, which read this, goes by ``runtime``.
    package var usesHosts = false
    /// What the pods of members are like; nil where they are in none.
    package var pods: PodConfiguration?
    /// True if its pods get the label by which the chart's NetworkPolicies admit only their own namespace. Otherwise nil.
    package var admitsOwnNamespace: Bool?
    /// Nil for any free ports.
    package var ports: MemberPorts?
    package var engine: EngineChoice

    package var runtime: RuntimeKind { self.pods != nil ? .pods : self.usesHosts ? .hosts : .processes }

    package init(name: String, dataDirectory: String, host: String, engine: EngineChoice) {
        self.name = name
        self.dataDirectory = dataDirectory
        self.host = host
        self.engine = engine
    }

    /// The newest 100 fingerprints of two histories, oldest first and each once.
    package static func mergeRestores(_ older: [String], _ newer: [String]) -> [String] {
        var seen: Set<String> = []
        return Array((older + newer).reversed().filter { seen.insert($0).inserted }.prefix(100).reversed())
    }
}

/// Which programs run the members.
package struct EngineChoice: Sendable, Hashable, Codable {
    package var type: EngineType
    /// `3.4`, `3.5`, or an exact `3.5.1`.
    package var version: String
    /// Where they are looked for first.
    package var binaryDirectory: String?

    package init(type: EngineType, version: String, binaryDirectory: String?) {
        self.type = type
        self.version = version
        self.binaryDirectory = binaryDirectory
    }
}

/// A member's data directory, host and URLs.
package struct MemberLocation: Sendable, Hashable, Codable {
    package var name: String
    /// `http://127.0.0.1:40001`; `https` where the member speaks TLS.
    package var clientURL: String
    package var peerURL: String
    /// Absolute; on another machine `HOST:/PATH`.
    package var dataDirectory: String
    /// The machine; nil for the controller's own.
    package var host: String?

    package init(name: String, clientURL: String, peerURL: String, dataDirectory: String) {
        self.name = name
        self.clientURL = clientURL
        self.peerURL = peerURL
        self.dataDirectory = dataDirectory
    }

    /// The name or address in its URLs: `10.0.0.11`
    package var address: String {
        HostAndPort.withoutBrackets(HostAndPort.split(self.clientURL.split(separator: "/").last ?? "").host)
    }
}

/// A member's place, and what runs there.
package struct MemberProcess: Sendable, Hashable, Codable {
    package var place: MemberLocation
    /// Nil when it does not run.
    package var pid: Int32?
    package var startedAt: Timestamp?
    package var data: DataState
    /// The words of the last lines of its log, when it ended by itself.
    package var lastOutput: String?
    /// How it ended by itself; nil when it runs, was stopped or never ran, and for a moment until that is known.
    package var ending: MemberEnding?
    /// The options on its command line; nil when it does not run or they cannot be read.
    package var tuning: MemberTuning?
    /// What kind of program runs it; nil when it does not run.
    package var engine: EngineType?
    /// With which options and program it was last started, whether it runs or not; nil when it never was.
    package var lastTuning: MemberTuning?
    package var lastEngine: EngineChoice?
    /// What it would be started with now; nil when it does not run, or that is not known.
    package var installed: InstalledProgram?
    /// The report of the restore that made its data; see ``Runtime/fill(_:of:from:with:report:)``.
    package var origin: RestoredData?
    /// How it was last started, or is to be started first; nil for clear text.
    package var security: MemberSecurity?
    /// What the controller issued to it.
    package var certificates: MemberCertificates.Mark?
    /// Whether its agent did not respond, or has no running pod. Then all of this is as it was last seen.
    package var isUnreachable = false
    /// Whether it runs as somebody else started it, before it was taken over: a restart makes it run as the others do. Nil
    /// where it does not run.
    package var isTakenOver: Bool?
    /// Whether another pod is asked for by now than the one that it runs in: a restart makes that. Nil where it is in none.
    package var isPodOutdated: Bool?
    /// Whether its pod has no owner any more, as after `kubectl delete --cascade=orphan`. Nil where it is in none.
    package var isOrphaned: Bool?
    /// See ``FoundProcess/clients``.
    package var clients: [String]?
    /// Looked at every 15 seconds by the controller that leads; nil for others.
    package var space: MemberSpace?
    /// See ``RuntimeConfiguration/completedRestores``.
    package var completedRestores: [String]?
    /// True if it has TLS, and its agent knows ``MemberSecurity/otherPeerFiles``. Nil from agents of earlier versions.
    package var combinesPeerCAs: Bool?

    /// Stored on PVCs and sent between agents and controllers of different versions, so these keys must not change.
    private enum CodingKeys: String, CodingKey {
        case place, pid, startedAt, data, ending, tuning, engine, lastTuning, lastEngine, installed, origin, security
        case certificates, isTakenOver, isPodOutdated, isOrphaned, clients, space, completedRestores, combinesPeerCAs
        case lastOutput = "lastWords"
        case isUnreachable = "isUnseen"
    }

    package init(
        place: MemberLocation, pid: Int32?, startedAt: Timestamp?, data: DataState, lastOutput: String? = nil,
        tuning: MemberTuning? = nil, engine: EngineType? = nil, origin: RestoredData? = nil, security: MemberSecurity? = nil,
        certificates: MemberCertificates.Mark? = nil
    ) {
        self.place = place
        self.pid = pid
        self.startedAt = startedAt
        self.data = data
        self.lastOutput = lastOutput
        self.tuning = tuning
        self.engine = engine
        self.origin = origin
        self.security = security
        self.certificates = certificates
    }
}

/// How a member's process ended that nobody had asked to end.
package struct MemberEnding: Sendable, Hashable, Codable {
    /// `killed by signal 9 (SIGKILL)`, `exited with code 1`. Only the controller that started it learns that; nil for others.
    package var how: String?
    /// For how long it ran; nil where that was not seen.
    package var ranFor: Duration?

    package init(how: String?, ranFor: Duration?) {
        self.how = how
        self.ranFor = ranFor
    }
}

/// The options of a member that a restart changes.
package struct MemberTuning: Sendable, Hashable, Codable {
    /// Bytes.
    package var quota: Int64
    package var heartbeatInterval: Duration
    package var electionTimeout: Duration
    package var snapshotCount: Int
    /// Further flags, each as `--name` or `--name=value`.
    package var flags: [String]

    private enum CodingKeys: String, CodingKey {
        case quota, heartbeatInterval, electionTimeout, snapshotCount, flags
    }

    /// The flag for the interval of watch progress notifications, as ``flags`` has it for every release.
    package static let watchProgressFlag = "--watch-progress-notify-interval="

    package init(quota: Int64, heartbeatInterval: Duration, electionTimeout: Duration, snapshotCount: Int, flags: [String] = [])
    {
        self.flags = flags
        self.quota = quota
        self.heartbeatInterval = heartbeatInterval
        self.electionTimeout = electionTimeout
        self.snapshotCount = snapshotCount
    }
}

extension MemberTuning {
    /// Earlier versions stored no `flags`, and started members without any.
    package init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            quota: try values.decode(Int64.self, forKey: .quota),
            heartbeatInterval: try values.decode(Duration.self, forKey: .heartbeatInterval),
            electionTimeout: try values.decode(Duration.self, forKey: .electionTimeout),
            snapshotCount: try values.decode(Int.self, forKey: .snapshotCount),
            flags: try values.decodeIfPresent([String].self, forKey: .flags) ?? [])
    }
}

/// What is in a member's data directory.
package enum DataState: String, Sendable, Hashable, Codable {
    /// It never ran.
    case empty
    /// A write-ahead log and a database are there.
    case present
    /// Its place says that it had data, and there is none now.
    case lost
}

/// How a member is started.
package struct StartOptions: Sendable, Hashable, Codable {
    package enum ClusterState: String, Sendable, Hashable, Codable {
        /// Only for the members of a cluster that is being made.
        case new
        case existing
    }

    package var clusterState: ClusterState
    /// Name and peer URL of every member, this one included, sorted by name.
    package var initialCluster: [InitialMember]
    package var token: String
    package var tuning: MemberTuning
    /// Nil for clear text.
    package var security: MemberSecurity?

    package init(
        clusterState: ClusterState, initialCluster: [InitialMember], token: String, tuning: MemberTuning,
        security: MemberSecurity? = nil
    ) {
        self.security = security
        self.clusterState = clusterState
        self.initialCluster = initialCluster
        self.token = token
        self.tuning = tuning
    }
}

/// A member as etcd's `--initial-cluster` names it.
package struct InitialMember: Sendable, Hashable, Codable {
    package var name: String
    package var peerURL: String

    package init(name: String, peerURL: String) {
        self.name = name
        self.peerURL = peerURL
    }
}

/// What a runtime could not do.
package struct RuntimeError: Error, Hashable, Codable, CustomStringConvertible {
    package enum Code: String, Sendable, Hashable, Codable {
        /// No program of the wanted engine and version; the message says what to install.
        case engineMissing
        /// No port is free.
        case noPort
        /// The process ended at once, or could not be started; the message holds its last words.
        case startFailed
        /// It would be unsafe: the process still runs, or data is there.
        case refused
        /// A file could not be read or written.
        case disk
        /// The snapshot is damaged or not one.
        case badSnapshot
        /// The machine does not answer. What was asked may have been done all the same.
        case unreachable
        /// It waits for something that ends by itself.
        case early
        case other
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }
}
