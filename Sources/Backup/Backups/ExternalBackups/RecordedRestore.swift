package import Platform

/// One step in the lineage of an external cluster: a restore, with what further hosts need to join it.
package struct RecordedRestore: Sendable, Hashable {
    /// Whether the restored cluster has become the store's current one.
    package enum State: String, Sendable, Hashable {
        /// No writer has seen it with a quorum yet. The cluster that it replaces is still backed up.
        case pending
        case completed
        /// A later restore was begun, or the cluster that was believed lost turned out to be running.
        case abandoned
    }

    /// The etcd cluster IDs after and before the restore, hexadecimal.
    package var clusterID: String
    package var replacedClusterID: String?
    package var state = State.pending
    /// Whether it replaces the current cluster even if that is running: true for a restore on that cluster's own hosts, and
    /// where the user has said so.
    package var replacesRunningCluster = false
    /// Where and when it was begun, by that host's clock.
    package var host: String
    package var time: Timestamp?
    /// The target as the user gave it, such as `--to-time 2027-01-02T03:00:00Z`.
    package var target = ""
    /// The members, as etcd's `--initial-cluster`.
    package var members = ""
    /// The other values with which every host builds the same data, by name. Empty if a controller recorded the restore.
    package var parameters: [String: String] = [:]

    /// The ``target`` of `restore-host --undo`.
    package static let undoTarget = "undo"

    /// In ``parameters`` if it has restored all that the backups in sight had of a cluster that no longer served.
    package static let endOfBackups = "endOfBackups"

    /// In ``parameters`` if the data is a point of a timeline: that timeline's ID, and the ``RestoredPoint/digest``.
    package static let parentTimeline = "parentTimeline"
    package static let digest = "digest"

    package var isUndo: Bool { self.target == Self.undoTarget }

    /// Whether `restore-host` has made it. Otherwise a controller has only found another cluster at its endpoints.
    package var isByCommand: Bool { !self.target.isEmpty }

    package init(clusterID: String, replacedClusterID: String?, host: String, time: Timestamp? = nil) {
        self.clusterID = clusterID
        self.replacedClusterID = replacedClusterID
        self.host = host
        self.time = time
    }
}

extension RecordedRestore {
    /// The record with which a timeline of the restored cluster can begin; nil unless the data is a point of a timeline.
    package func origin(ofTimeline id: String) -> TimelineOrigin? {
        let values = self.parameters
        let member = self.members.prefix { $0 != "," }.split(separator: "=", maxSplits: 1).map(String.init)
        guard let parent = values[Self.parentTimeline], let digest = values[Self.digest], let token = values["token"],
            let revision = values["revision"].flatMap({ Int64($0) }), let bump = values["bump"].flatMap({ Int64($0) }),
            revision > 0, bump >= 0, bump < .max / 2 - revision, member.count == 2
        else { return nil }
        let point = RestoredPoint(timelineID: parent, entry: UInt64(revision), term: 0, revision: revision, digest: digest)
        var origin = TimelineOrigin(
            timelineID: id, parent: point, member: member[0], peerURL: member[1], token: token, startRevision: revision + bump)
        // A member's own data is used only to keep its last writes.
        let isToEnd = values["snapshot"] == nil || values[Self.endOfBackups] != nil
        origin.external = TimelineOrigin.External(clusterID: self.clusterID, isToEnd: isToEnd)
        return origin
    }

    init?(_ node: Node) {
        guard let id = node["clusterID"]?.string, UInt64(id, radix: 16) != nil else { return nil }
        self.init(clusterID: id, replacedClusterID: node["replacedClusterID"]?.string, host: node["host"]?.string ?? "")
        self.state = node["state"]?.string.flatMap { State(rawValue: $0) } ?? .abandoned
        self.replacesRunningCluster = node["replacesRunningCluster"]?.bool ?? false
        if let seconds = node["time"]?.int, (0..<1 << 33).contains(seconds) { self.time = Timestamp(seconds: Int64(seconds)) }
        self.target = node["target"]?.string ?? ""
        self.members = node["members"]?.string ?? ""
        for parameter in node["parameters"]?.sequence ?? [] {
            if let name = parameter["name"]?.string { self.parameters[name] = parameter["value"]?.string }
        }
    }

    var node: Node {
        var fields: Mapping = ["clusterID": .string(self.clusterID), "state": .string(self.state.rawValue)]
        fields["replacedClusterID"] = self.replacedClusterID.map { .string($0) }
        fields["replacesRunningCluster"] = .bool(self.replacesRunningCluster)
        fields["host"] = .string(self.host)
        fields["time"] = self.time.map { .int($0.seconds) }
        fields["target"] = .string(self.target)
        fields["members"] = .string(self.members)
        let parameters = self.parameters.sorted { $0.key < $1.key }
        fields["parameters"] = .sequence(parameters.map { .mapping(["name": .string($0.key), "value": .string($0.value)]) })
        return .mapping(fields)
    }
}
