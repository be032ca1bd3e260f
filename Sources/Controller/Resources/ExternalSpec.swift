/// `spec.external`: an etcd cluster that something else runs, and that the controller reaches only as a client.
package struct ExternalSpec: Sendable, Hashable {
    /// Client URLs. The other members are found in the member list.
    package var endpoints: [String] = []
    /// Hexadecimal. Nil to pin the ID that the endpoints report at first contact.
    package var clusterID: String?
    package var caFile: String?
    package var certFile: String?
    package var keyFile: String?
    /// On Kubernetes, instead of the three files.
    package var clientSecret: SecretNameSpec?
    /// The user that the password belongs to.
    package var user = "root"
    package var passwordFile: String?
    package var passwordSecret: SecretKeySpec?
    /// etcd's `--listen-metrics-urls`, for members that do not serve `/metrics` at their client URL. In any order.
    package var metricsURLs: [String] = []
    /// etcd's `--quota-backend-bytes`, for members that do not report it.
    package var quota: Int64?
    /// Whether a NOSPACE alarm is cleared, which takes a defragmentation and, if that is not enough, a compaction.
    package var clearNoSpace = false
    /// Absolute paths of files and directories on the controller's host that are backed up too.
    package var hostFiles: [String] = []

    package init() {}

    /// Whether the backups have kubeadm's CAs and keys, so that `quorate restore-host` restores them.
    package var isKubeadm: Bool { self.hostFiles.contains("/etc/kubernetes/pki") }

    /// The command that restores this cluster's backups, without arguments.
    package var restoreProgram: String { self.isKubeadm ? "sudo quorate restore-host" : "quorate restore-files" }

    static let quotaRange: ClosedRange<Int64> = (1 << 20)...(1 << 50)

    /// The bytes that a text such as `8Gi` stands for; nil unless it is a valid ``quota``.
    package static func parseQuota(_ text: String) -> Int64? {
        (try? parseQuantity(text)).flatMap { Self.quotaRange.contains($0) ? $0 : nil }
    }

    /// The fields that name a file on the controller's host.
    package static var fileFields: KeyValuePairs<String, WritableKeyPath<ExternalSpec, String?>> {
        ["caFile": \.caFile, "certFile": \.certFile, "keyFile": \.keyFile, "passwordFile": \.passwordFile]
    }
}

extension EtcdCluster {
    /// The number of voting members that the cluster should have. For an external cluster, its member list says that.
    package var desiredReplicas: Int {
        self.spec.external == nil ? self.spec.replicas : max(1, self.status.members.count { $0.state != .learner })
    }
}

extension EtcdCluster {
    /// Whether a spec file names the host files, and the keys that they are encrypted for. A client of the API may have changed
    /// the recipients before the file named any.
    package var hasTrustedHostFiles: Bool {
        guard let stated = self.specInFile else { return false }
        // What the shared policy overrides comes from another host's spec file.
        let own = self.declared.spec
        return stated.external?.hostFiles == own.external?.hostFiles
            && stated.backup?.encryption?.recipients == own.backup?.encryption?.recipients
    }

    /// Nil unless a valid spec file defines the cluster.
    var specInFile: EtcdClusterSpec? {
        guard let note = SpecFileNote(self.metadata.annotations[SpecFileNote.annotation]) else { return nil }
        return note.spec.flatMap { try? EtcdClusterSpec.read(stored: $0, file: note.file) }
    }
}

extension EtcdClusterStatus {
    /// The ID that new snapshots and the WAL archive are stored under.
    package var currentTimeline: String? { self.timelineID ?? self.clusterID }
}

extension EtcdClusterSpec {
    /// Where the members' quota is set, for messages.
    package var quotaSetting: String { self.external == nil ? "spec.storage.quota" : "etcd's --quota-backend-bytes" }
}
