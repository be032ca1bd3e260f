package import Backups
package import Platform

/// How `restore-host` reaches etcd, the host and the terminal. Tests use a model. Every call blocks.
package protocol HostRestoreIO {
    var system: any HostSystem { get }
    var hostName: String { get }
    var now: Timestamp { get }
    /// This host's own record of the restores that it has made.
    var journal: LineageStore { get }
    /// Asks the member at these comma-separated client URLs, and through it the others.
    func observe(_ endpoints: String) -> LiveCluster
    /// The highest revision that this host's controller has seen in an etcd cluster; nil if it does not respond, or follows
    /// another one.
    /// - Parameter name: Of the `EtcdCluster`.
    func highestSeenRevision(of clusterID: String, named name: String) -> Int64?
    func isAPIServerReady(at url: String) -> Bool
    /// The cluster ID in the WAL of a `member` directory.
    func clusterID(of member: String) -> String?
    /// Decrypts the current values in the database of a `member` directory that is not in use.
    func decryption(of member: String, with configuration: EncryptionConfiguration) throws -> SecretDecryption
    /// Runs work that neither Ctrl-C nor a lost terminal may interrupt, because the control plane is stopped meanwhile.
    func withoutInterruption(_ work: () throws -> Void) throws
    func print(_ lines: [String])
    /// Prints labeled values; nothing if there are none.
    func print(field: String, _ values: [String])
    /// Reports progress.
    func note(_ line: String)
}

/// The backups that `restore-host` reads. Every call blocks.
package protocol HostRestoreSource {
    var store: LineageStore { get }
    var commands: HostRestoreCommands { get }
    /// Refuses, without reading any data, a selection that does not identify one timeline.
    func checkTimeline(of selection: HostRestoreOptions.Selection) throws
    /// Restores the data into a scratch directory, which the caller removes. A failure leaves none.
    func build(_ request: MemberBuild) throws -> RestoredMember
    /// Visits the current value of every key.
    /// - Returns: If `digesting`, the data's ``RestoredPoint/digest``.
    func forEachKey(
        in data: RestoredMember, digesting: Bool, _ body: (_ key: [UInt8], _ value: [UInt8]) -> Void
    ) throws -> String?
    /// The first acceptable version of the host files, beginning with the one in use at a time; that one if none is acceptable.
    /// - Parameter time: Nil for the newest.
    func hostFiles(at time: Timestamp?, where isAcceptable: (HostFiles) -> Bool) throws -> HostFiles?
    /// The last revision of the backups, if this member of that cluster may continue them.
    func lastRevision(continuedBy member: String, of clusterID: String) -> Int64?
    /// The last timeline of the cluster with this etcd cluster ID that has a snapshot or a rebuilt base.
    func timeline(of clusterID: String) -> String?
    /// Whether the backups have nothing later than this revision of a timeline.
    func endsAt(_ revision: Int64, of timeline: String) -> Bool
}

/// A backup store that has, or is to get, the record of a cluster's restores.
package struct LineageStore: Sendable {
    package let path: String
    /// The name of the `EtcdCluster`.
    package let cluster: String
    /// Why the store is left out; nil if it is used.
    package private(set) var outage: String?
    let open: @Sendable () throws(BackupError) -> any BackupFiles

    package init(path: String, cluster: String, open: @escaping @Sendable () throws(BackupError) -> any BackupFiles) {
        self.path = path
        self.cluster = cluster
        self.open = open
    }

    /// The same store, whose every use fails at once.
    package func leftOut(because outage: String) -> LineageStore {
        let error = BackupError(.unavailable, at: self.path, outage)
        var store = LineageStore(path: self.path, cluster: self.cluster) { () throws(BackupError) -> any BackupFiles in
            throw error
        }
        store.outage = outage
        return store
    }

    /// Blocks.
    package func read() throws(BackupError) -> StoreRecord { try StoreRecord.read(of: self.cluster, in: try self.open()) }

    /// Nil if the store is unreachable or has never had a writer, as the mount point of a missing volume.
    func readIfInUse() -> StoreRecord? { (try? self.read()).flatMap { $0 == StoreRecord() ? nil : $0 } }
}

/// Thrown, before anything is changed, by a restore that cannot do without a store that was left out.
package struct StoreRequired: Error {
    package let message: String
}

/// The words of commands that reach the same backups, with their access flags.
package struct HostRestoreCommands: Sendable {
    package var restoreHost = ["sudo", "quorate", "restore-host"]
    /// The flags that name sources besides the store. Only a command that repeats or joins this restore has them.
    package var fileSources: [String] = []
    package var restoreFiles = ["sudo", "quorate", "restore-files"]
    package var rehearse = ["sudo", "quorate", "rehearse"]
    package var protect = ["sudo", "quorate", "protect"]
    /// The local paths in ``restoreHost``, which other hosts need too.
    package var files: [String] = []

    package init() {}
}

/// What the members of a running etcd cluster report. It is empty if none responds.
package struct LiveCluster: Sendable {
    package var fingerprint: ClusterFingerprint?
    package var hasQuorum = false
    /// As etcd's `--initial-cluster`.
    package var voters = ""
    /// Of the members that have never run. They have no client URLs, and may be listed without a name.
    package var unstartedPeerURLs: [String] = []
    /// The names of the members that respond.
    package var responding: [String] = []
    /// Why the others do not.
    package var failures: [String] = []
    /// The highest revision of any member.
    package var revision: Int64 = 0
    /// The names of the Kubernetes Nodes; nil if they could not be read.
    package var nodes: [String]?

    package init() {}
}

/// A request to build one member's data.
package struct MemberBuild: Sendable {
    package var selection: HostRestoreOptions.Selection
    package var name: String
    package var peerURLs: [String]
    package var dataDirectory: String
    /// Whether to build in the data directory's staging directory. A preview builds elsewhere.
    package var isStaged: Bool
    /// The manifest of the etcd that will start on the data; nil on a new host.
    package var etcd: StaticPod?
    /// The highest revision that a running member reports.
    package var lastSeen: Int64 = 0
    /// Whether a cluster with quorum shares the disk.
    package var isServing = false
    /// Whether this host's warm replica may take the place of the snapshot.
    package var mayUseReplica = true
    /// The `member` directory to read a copy of, instead of the backups. Its cluster must have no quorum.
    package var ownData: String?
    /// The last timeline of the cluster that ``ownData`` is of; nil if the backups have none.
    package var ownTimeline: String?

    package var readsOwnData: Bool { self.ownData != nil }
}

/// A member's restored data, before it is put in place.
package struct RestoredMember: Sendable {
    /// The data directory is `data` in this directory.
    package var scratch: String
    package var clusterID: String
    package var revision: Int64
    package var bump: Int64 = 0
    /// A time by which the revision had been written.
    package var writtenBy: Timestamp?
    /// Both nil if it was built from the member's own data.
    package var snapshot: String?
    package var timeline: String?
    /// Whether the snapshot is an earlier timeline's, from which this one's first state was rebuilt.
    package var isRebuilt = false
    /// The timeline that the data is a point of, whether or not the store has it; nil if that is not known, and in a preview.
    package var parentTimeline: String?
    /// The ``RestoredPoint/digest`` of that point, once it is known.
    var digest: String?
    package var isFromReplica = false
    /// The lines that describe the recovery point and the sources.
    package var summary: [String] = []

    package init(scratch: String, clusterID: String, revision: Int64) {
        self.scratch = scratch
        self.clusterID = clusterID
        self.revision = revision
    }

    package var dataDirectory: String { "\(self.scratch)/data" }
}
