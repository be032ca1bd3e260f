/// `spec.external`: an etcd cluster that something else runs, and that the controller reaches only as a client.
package struct ExternalSpec: Sendable, Hashable, DefaultFielded {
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

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "endpoints", &self.endpoints, .list(of: .endpoint(allowsSocket: true)),
            "Client URLs of its members. One is enough to find the others.",
            .required)
        list.rule("endpoints", message: (1...32).contains(self.endpoints.count) ? nil : "give 1 to 32 client URLs")
        list.field(
            "clusterID", &self.clusterID, .clusterID,
            "The cluster's ID, in hexadecimal. If omitted, it is pinned at first contact. Set it to accept a new one.")
        list.field("caFile", &self.caFile, .path, "The CA of the members' server certificates, in PEM.")
        list.field("certFile", &self.certFile, .path, "The client certificate, in PEM.")
        list.field("keyFile", &self.keyFile, .path, "The client certificate's unencrypted key, in PEM.")
        list.rule(
            "certFile", "keyFile",
            message: (self.certFile == nil) != (self.keyFile == nil) ? "give both certFile and keyFile" : nil)
        list.field(
            "clientSecret", &self.clientSecret, .object,
            "On Kubernetes, instead of the three files: a Secret with tls.crt, tls.key and ca.crt.")
        list.rule(
            "clientSecret",
            message: self.clientSecret != nil && self.caFile ?? self.certFile != nil ? "give either files or clientSecret" : nil
        )
        list.field(
            "user", &self.user, .text, "The user that the password belongs to. It needs the root role.",
            isOmitted: self.user == "root")
        list.field("passwordFile", &self.passwordFile, .path, "A file with the user's password.")
        list.field(
            "passwordSecret", &self.passwordSecret, .object,
            "On Kubernetes, instead of passwordFile: a Secret with the password.")
        list.rule(
            "passwordSecret",
            message: self.passwordFile != nil && self.passwordSecret != nil ? "give either passwordFile or passwordSecret" : nil
        )
        list.field(
            "metricsURLs", &self.metricsURLs, .list(of: .endpoint),
            "Each member's --listen-metrics-urls, without a path, if the client URLs do not serve /metrics.",
            isOmitted: self.metricsURLs.isEmpty)
        list.rule("metricsURLs", message: self.metricsURLs.count <= 32 ? nil : "give at most 32 URLs")
        list.field(
            "quota", &self.quota, .quantity(Self.quotaRange),
            "The --quota-backend-bytes of members that do not report it. It does not change their quota.")
        list.field(
            "clearNoSpace", &self.clearNoSpace, .bool,
            "After a NOSPACE alarm, defragment, compact all history if that is not enough, and clear the alarm.",
            isOmitted: !self.clearNoSpace)
        list.field(
            "hostFiles", &self.hostFiles, .list(of: .path),
            "Files and directories of the controller's host to back up, encrypted. Only a spec file may name them.",
            isOmitted: self.hostFiles.isEmpty)
        list.rule(
            "hostFiles",
            message: self.hostFiles.count <= 64 && self.hostFiles.allSatisfy { $0.hasPrefix("/") }
                ? nil : "give at most 64 absolute paths")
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

extension EtcdClusterSpec {
    /// Refuses the fields that need ownership of the members. Defaults pass, because Kubernetes fills them in.
    func checkExternal(_ list: inout Fields) {
        guard let external else { return }
        let defaults = EtcdClusterSpec()
        let isSet: KeyValuePairs<String, Bool> = [
            "replicas": self.replicas != defaults.replicas, "storage": self.storage != defaults.storage,
            "options": self.options != defaults.options, "tls": self.tls != nil, "auth": self.auth != nil,
            "recovery": self.recovery != defaults.recovery, "bootstrap": self.bootstrap != nil,
            "deletionPolicy": self.deletionPolicy != defaults.deletionPolicy,
            "hibernated": self.hibernated, "standby": self.standby != nil,
        ]
        for (field, isSet) in isSet where isSet {
            list.rule(field, message: "cannot be set for an external cluster, because Quorate does not run its members")
        }
        let isEncrypted = self.backup?.encryption?.recipients.isEmpty == false
        list.rule(
            "external",
            message: external.hostFiles.isEmpty || isEncrypted
                ? nil : "hostFiles are stored only encrypted: add spec.backup.encryption.recipients")
        let hasFiles = !external.hostFiles.isEmpty || ExternalSpec.fileFields.contains { external[keyPath: $0.value] != nil }
        list.rule(
            "external", "runtime",
            message: hasFiles && self.runtime.kubernetes != nil
                ? "on Kubernetes, a spec cannot name the operator's files: use clientSecret and passwordSecret" : nil)
    }
}
