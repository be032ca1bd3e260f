/// An etcd that runs on a machine and is in nobody's care, as the machine tells of it.
package struct FoundProcess: Sendable, Hashable, Codable {
    package var pid: Int32
    /// The absolute path of its program.
    package var program: String
    /// `3.5.1`; nil where the program does not say.
    package var version: String?
    /// Its `--name`.
    package var name: String
    /// Absolute.
    package var dataDirectory: String
    /// What it advertises to clients, and to its peers.
    package var clientURLs: [String]
    package var peerURLs: [String]
    /// Its command line, without the program.
    package var arguments: [String]
    /// The variables of its environment by which etcd is configured: `ETCD_…`
    package var environment: [String: String]
    /// What it runs with, by the names of etcd's flags: from its command line, its environment or its configuration file,
    /// whichever etcd goes by. What is not in it has etcd's default.
    package var settings: [String: String] = [:]
    /// Hexadecimal, of the cluster that its data is of; nil where that cannot be told.
    package var clusterID: String?
    /// The systemd unit that would start it again, as `etcd.service`.
    package var unit: String?
    /// Why it cannot be taken over as it is, and what to do about it; nil where it can be.
    package var obstacle: String?
    /// Who is connected to its client ports, see ``ConnectedClients``. Nil where nobody wants to know, and from agents of
    /// earlier versions.
    package var clients: [String]?
    /// True if its environment or configuration file could not be read. Its name and URLs may then be etcd's defaults instead
    /// of its own, and ``obstacle`` has the cause.
    package var hasUnreadSettings: Bool?
    /// The ID of its Unix user, and of the one that a member in its place would run as. They differ if the controller or
    /// agent is neither root nor that user, or does not see its files. Nil for pods, and from agents of earlier versions.
    package var uid: UInt32?
    package var successorUID: UInt32?
    /// Set if it was read from the spec of a pod. Then only its name, peer URL and settings are known.
    package var pod: FoundPod?
    /// The machine; nil for the controller's own.
    package var host: String?

    package init(
        pid: Int32, program: String, version: String?, name: String, dataDirectory: String, clientURLs: [String],
        peerURLs: [String], arguments: [String] = [], environment: [String: String] = [:], unit: String? = nil,
        obstacle: String? = nil, host: String? = nil
    ) {
        self.pid = pid
        self.program = program
        self.version = version
        self.name = name
        self.dataDirectory = dataDirectory
        self.clientURLs = clientURLs
        self.peerURLs = peerURLs
        self.arguments = arguments
        self.environment = environment
        self.unit = unit
        self.obstacle = obstacle
        self.host = host
    }
}

/// The pod of an old member of an adopted cluster.
package struct FoundPod: Sendable, Hashable, Codable {
    /// The name of the StatefulSet or other object that controls it; nil for an orphan.
    package var controller: String?
    /// Whether an annotation lets the adopting cluster delete it.
    package var mayBeDeleted = false
    /// Whether it is from Bitnami's chart, version 11 or later. Such a pod wipes its data and adds itself again after its
    /// member was removed, and the chart's pre-upgrade hook removes every member that the chart does not list.
    package var managesMembership = false
    /// Whether `envFrom`, `valueFrom` or a configuration file may supply further settings.
    package var hasOtherSources = false
    /// The Secret with the private key of `--auth-token jwt`, and its key there.
    package var tokenSecretName: String?
    package var tokenSecretKey: String?
    /// The image of its etcd container.
    package var image: String?
    /// Nil until it is scheduled.
    package var nodeName: String?
    /// The `runAsUser` of its etcd container; nil if the image chooses.
    package var runAsUser: Int?

    package init() {}
}
