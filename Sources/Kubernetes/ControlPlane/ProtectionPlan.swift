internal import Backups
internal import ClusterState
package import Codecs
internal import Platform
package import Resources

/// Decides whether a host may back its cluster up into a store, and with which spec and keys. It does no I/O.
package struct ProtectionPlan: Sendable {
    /// What the plan depends on in the host's file system.
    struct LocalFiles {
        /// The file at ``ProtectionPlan/identityPath(of:)``.
        var identity: IdentityFile?
        /// The files in ``ProtectionHost/hostFiles``.
        var controlPlane: HostFiles
        /// The paths that the stored policy names, and that this host does not have.
        var missing: [String]
        var hasPolicyKey: Bool
        /// False if the controller does not respond, or has deleted the cluster, as on a retired host.
        var isClusterKnown = true
    }

    private let request: ProtectionRequest
    /// Whether it is made before the store is locked, when another host may have a lease but no policy yet. Never installed.
    private let isProvisional: Bool
    let host: ProtectionHost
    /// The cluster as its spec file will have it.
    package private(set) var cluster: EtcdCluster
    /// The same with the stored policy, which overrides a spec file that differs.
    package private(set) var effective: EtcdCluster
    /// All that this command has.
    package private(set) var identities: [AgeIdentity]
    package internal(set) var warnings: [String] = []
    /// The spec is last, because a running controller applies it at once.
    private(set) var files: [ProtectionService.File] = []
    /// Why the backups have these recipients; nil for a new identity.
    package private(set) var recipientSource: String?
    package private(set) var inheritsPolicy = false
    /// Whether further hosts will take their recipients from a policy that this host has yet to store.
    private(set) var createsPolicy = false

    var paths: ClusterPaths { ClusterPaths(self.cluster, base: ProtectionService.workingDirectory) }
    package var store: String { self.paths.backups.path }
    package var recipients: [String] { self.effective.spec.backup?.encryption?.recipients ?? [] }
    var spools: [String] { [self.paths.privateSpool, self.paths.bucketSpool] }
    /// Variables for the service, each as `NAME=VALUE`.
    var environment: [String] { self.request.usesInstanceProfile ? ["AWS_EC2_METADATA_DISABLED=false"] : [] }
    var metricsAddress: HostAndPort? { self.request.metricsAddress }
    var canDecrypt: Bool { self.recipients.isEmpty || self.identities.contains { self.recipients.contains("\($0.recipient)") } }

    static func path(_ suffix: String, of cluster: EtcdCluster) -> String {
        "\(ProtectionService.directory)/\(cluster.metadata.name).\(suffix)"
    }

    /// Where the host has the cluster's identities, or gets them.
    static func identityPath(of cluster: EtcdCluster) -> String {
        cluster.spec.backup?.encryption?.identityFile.map { absolutePath($0, from: ProtectionService.workingDirectory) }
            ?? self.path("agekey", of: cluster)
    }

    /// The cluster before anything is known of the store: the host's spec, or a new one with the default policy.
    static func draft(_ request: ProtectionRequest, _ host: ProtectionHost) throws(CommandError) -> EtcdCluster {
        if let spec = host.spec {
            let store = ClusterPaths(spec.cluster, base: ProtectionService.workingDirectory).backups.path
            let wanted = ClusterPaths(request.cluster, base: ProtectionService.workingDirectory).backups.path
            guard spec.cluster.spec.external != nil, spec.cluster.spec.backup != nil, store == wanted else {
                throw CommandError(
                    .unsafe,
                    "\(ProtectionService.directory) has a cluster \(spec.cluster.metadata.name) with the store \(store). Edit its "
                        + "spec, or choose another --name")
            }
            return spec.cluster
        }
        var cluster = try SpecText.cluster(in: SpecText.text(of: request.cluster, fields: ["store"]))
        cluster.spec.backup?.supersedes = request.supersedes
        if !request.recipients.isEmpty {
            cluster.spec.backup?.encryption = BackupEncryptionSpec(recipients: request.recipients)
        }
        cluster.metadata.annotations[Self.stampAnnotation] = Self.stamp(on: host)
        return cluster
    }

    /// Makes each run's spec differ. The controller does not re-create a deleted cluster from an unchanged file, and both a
    /// failed run and the retirement of a host delete it.
    private static let stampAnnotation = "created-by"
    private static let stampPrefix = "quorate protect at "
    private static func stamp(on host: ProtectionHost) -> String { "\(self.stampPrefix)\(host.time)" }

    /// - Parameter newIdentity: Used if neither the user, the host nor the store has a key.
    init(
        _ request: ProtectionRequest, _ host: ProtectionHost, _ local: LocalFiles, _ store: ProtectionStore,
        newIdentity: IdentityFile, isProvisional: Bool
    ) throws(CommandError) {
        let draft = try Self.draft(request, host)
        self.request = request
        self.isProvisional = isProvisional
        self.host = host
        self.cluster = draft
        self.effective = draft
        self.identities = request.identities.flatMap(\.identities) + (local.identity?.identities ?? [])
        if let token = request.supersedes { self.cluster.spec.backup?.supersedes = token }
        try self.checkOwner(store.record)
        try self.checkKeys(store, local.controlPlane)
        try self.choosePolicy(store, local, newIdentity: newIdentity)
        try self.addIdentities(to: local.identity)
        try self.addBucketFiles()
        try self.addSpec(renewsStamp: !local.isClusterKnown)
        let listed = self.effective.spec.external?.hostFiles ?? []
        let unlisted = host.hostFiles.filter { path in !listed.contains { HiddenPaths.isWithin(path, $0) } }
        if !unlisted.isEmpty { self.warnings.append("Add to spec.external.hostFiles: \(unlisted.joined(separator: ", "))") }
        if host.hostFiles.isEmpty, listed.isEmpty {
            self.warnings.append("No distribution was found. Name the control plane's keys in spec.external.hostFiles.")
        }
    }

    // MARK: Whose store it is

    func standing(in record: StoreRecord) -> StoreRecord.Standing {
        var fingerprint = self.host.fingerprint
        // On a host that is protected already, another CA is a rotation.
        if self.host.spec != nil { fingerprint.authorities = [] }
        return record.standing(of: fingerprint)
    }

    /// Refuses a store whose current cluster is another one, unless the user has chosen to replace that.
    func checkOwner(_ record: StoreRecord) throws(CommandError) {
        let standing = self.standing(in: record)
        if [.unclaimed, .current, .restored].contains(standing) { return }
        if let token = self.cluster.spec.backup?.supersedes,
            [record.lease?.takeoverToken, record.lease?.owner.uid].contains(token)
        {
            return
        }
        if self.cluster.spec.external?.clusterID == self.host.fingerprint.clusterID, standing != .foreign { return }
        throw self.refusal(record, standing)
    }

    /// A store of an earlier version has only etcd's cluster ID, which two clusters can share. Its host files tell them apart.
    private func checkKeys(_ store: ProtectionStore, _ own: HostFiles) throws(CommandError) {
        guard self.host.spec == nil, store.record.current?.kubeSystemUID == nil, self.standing(in: store.record) != .restored,
            self.request.supersedes == nil, let stored = store.hostFiles
        else { return }
        let shared = own.contents.filter { $0.key.hasSuffix("ca.crt") && stored.contents[$0.key] != nil }
        if !shared.isEmpty, shared.allSatisfy({ stored.contents[$0.key] != $0.value }) {
            throw self.refusal(store.record, .foreign)
        }
    }

    private func refusal(_ record: StoreRecord, _ standing: StoreRecord.Standing) -> CommandError {
        if standing == .replaced,
            let missed = record.missedRestore(on: self.host.name, lastSeen: self.host.fingerprint.clusterID), missed.awaitsHost
        {
            let access =
                self.host.spec == nil
                ? "\nAdd --from \(shellQuoted(self.store)), and the flags for its credentials and identity." : ""
            return CommandError(.unsafe, missed.advice + access)
        }
        let owner =
            (record.current.map { ", \($0)" } ?? "")
            + (record.lease.flatMap { $0.host.isEmpty ? nil : ", from \($0.host)" } ?? "")
        let relation =
            switch standing {
            case .copy: ", a restored copy of it"
            case .replaced: ", which a restore has replaced"
            default: ""
            }
        var message =
            "\(self.store) has the backups of another etcd cluster\(owner). This host has \(self.host.fingerprint)\(relation). "
            + "Give it its own store or prefix, as in --store s3://BUCKET/PREFIX"
        if standing == .replaced {
            message += "\nIf the restored cluster serves, stop etcd on this host. \(MissedRestore.replacement)"
        }
        // The writer may have been retired while the store still listed other hosts.
        let isRetired = record.lease.map { $0.isReleased && $0.host.isEmpty } ?? false
        if standing != .foreign || isRetired, let token = record.lease?.takeoverToken {
            message += "\nIf it is to replace the other cluster, stop that one and add: --supersedes \(token)"
        }
        return CommandError(.unsafe, message)
    }

    // MARK: The policy and the keys

    private mutating func choosePolicy(
        _ store: ProtectionStore, _ local: LocalFiles, newIdentity: IdentityFile
    ) throws(CommandError) {
        if case .inherited(let spec) = store.policy {
            self.effective.spec = spec
            self.effective.spec.external?.hostFiles.removeAll(where: local.missing.contains)
            self.inheritsPolicy = true
            self.recipientSource = "as in the store's policy"
            // Turning encryption off is never inherited.
            if self.host.spec == nil, self.recipients.isEmpty {
                let recipients = try self.firstRecipients(store, local.identity, newIdentity: newIdentity)
                self.effective.spec.backup?.encryption = BackupEncryptionSpec(recipients: recipients)
            }
            if self.host.spec == nil { self.cluster.spec = self.effective.spec }
            if !local.missing.isEmpty {
                self.warnings.append("This host lacks what the policy names: \(local.missing.joined(separator: ", "))")
            }
        } else if self.host.spec != nil {
            self.recipientSource = "as in the spec"
        } else {
            let recipients = try self.firstRecipients(store, local.identity, newIdentity: newIdentity)
            self.cluster.spec.backup?.encryption = BackupEncryptionSpec(recipients: recipients)
            self.cluster.spec.external?.hostFiles = self.host.hostFiles
            self.effective = self.cluster
            if case .absent = store.policy { self.createsPolicy = local.hasPolicyKey }
        }
        if !self.recipients.isEmpty { try self.requireGivenIdentity(among: self.recipients) }
        let unused = self.request.recipients.filter { !self.recipients.contains($0) }
        if !unused.isEmpty {
            self.warnings.append(
                "Backups are not encrypted for \(unused.joined(separator: ", ")). Add that to spec.backup.encryption.recipients."
            )
        }
    }

    /// The recipients of a new spec that inherits none.
    private mutating func firstRecipients(
        _ store: ProtectionStore, _ local: IdentityFile?, newIdentity: IdentityFile
    ) throws(CommandError) -> [String] {
        // Whoever can write to the store can change these.
        let claimed = (store.record.lease?.recipients ?? []).filter { AgeRecipient($0) != nil }
        let (given, named) = (self.request.identities.flatMap(\.recipients), self.request.recipients)
        let own = claimed.filter((given + (local?.recipients ?? [])).contains)
        if !claimed.isEmpty { try self.requireGivenIdentity(among: claimed + named) }
        if case .notAuthenticated = store.policy, !given.isEmpty || claimed.isEmpty && named.isEmpty {
            throw CommandError(
                .unsafe,
                "the policy in \(self.store) cannot be authenticated. Give this host the current service account signing key, "
                    + "or the identity that the other hosts use with --identity, "
                    + "or add its public key with --recipient. If that fails too, check who can write to the store, and delete "
                    + StoredPolicy.fileName(of: self.cluster.metadata.name))
        }
        let cause =
            switch store.policy {
            case .absent: "the store has no policy"
            case .notAuthenticated: "this host cannot authenticate the store's policy"
            case .inherited: "the store's policy has no recipients"
            }
        if store.record.lease != nil, !self.inheritsPolicy {
            self.warnings.append("This host starts with the default schedule and retention, because \(cause).")
        }
        let identified = claimed.isEmpty ? (given.isEmpty ? local?.recipients ?? [] : given) : own
        let trusted = named.isEmpty ? identified : named
        if !trusted.isEmpty {
            self.recipientSource = named.isEmpty ? "the identity's public key" : "as given"
            let others = claimed.filter { !trusted.contains($0) }
            if !others.isEmpty {
                self.warnings.append(
                    "Another host encrypts for \(others.joined(separator: ", ")), and this one will not. If that key is yours, "
                        + "add it to spec.backup.encryption.recipients.")
            }
            return Set(trusted).sorted()
        }
        guard claimed.isEmpty || self.isProvisional else {
            let arguments = self.request.arguments + claimed.flatMap { ["--recipient", $0] }
            throw CommandError(
                .unsafe,
                """
                the recipients in \(self.store) are not authenticated, because \(cause).
                Upgrade Quorate on the other hosts first, check that it runs there and that they have this host's service \
                account signing key, and try again. Or add --identity FILE.
                Or confirm the keys below, which anyone who can write to the store could have changed. Compare each with the \
                output of age-keygen -y for your identity, and then run:
                  sudo quorate \(shellCommand(arguments))
                """)
        }
        self.recipientSource = nil
        var file = ProtectionService.File(
            Self.identityPath(of: self.cluster), newIdentity.contents ?? [], purpose: "a new age identity", isSecret: true)
        file.isIrreplaceable = true
        self.files.append(file)
        self.identities = newIdentity.identities
        return newIdentity.recipients
    }

    private func requireGivenIdentity(among recipients: [String]) throws(CommandError) {
        let given = self.request.identities.flatMap(\.recipients)
        guard !given.isEmpty, !given.contains(where: recipients.contains) else { return }
        let other = self.host.spec.map { ", or correct spec.backup.encryption.recipients in \($0.path)" }
        throw CommandError(
            .unsafe,
            "--identity is for \(given.joined(separator: ", ")), but the backups in \(self.store) are encrypted for "
                + "\(recipients.joined(separator: ", ")). Give this cluster's identity\(other ?? ", or use another store")")
    }

    /// Appends the given identities to the host's. None is ever removed, because older backups may need it.
    private mutating func addIdentities(to local: IdentityFile?) throws(CommandError) {
        guard let encryption = self.cluster.spec.backup?.encryption else { return }
        let path = Self.identityPath(of: self.cluster)
        var (contents, installed) = (local?.contents ?? [], local?.recipients ?? [])
        for file in self.request.identities where !file.recipients.allSatisfy(installed.contains) {
            guard let bytes = file.contents, HiddenPaths.isWithin(path, ProtectionService.directory) else {
                self.warnings.append(
                    "The identity is used only for this command. For the service to have it, add it to \(path).")
                continue
            }
            contents += (contents.isEmpty || contents.last == UInt8(ascii: "\n") ? [] : [UInt8(ascii: "\n")]) + bytes
            installed += file.recipients
        }
        if contents != local?.contents ?? [] {
            self.files.append(.init(path, contents, purpose: "a copy of the age identity", isSecret: true))
        }
        guard encryption.identityFile == nil else { return }
        if self.recipientSource == nil || installed.contains(where: encryption.recipients.contains) {
            self.cluster.spec.backup?.encryption?.identityFile = path
        } else if let spec = self.host.spec, installed.contains(where: self.recipients.contains) {
            throw CommandError(
                .unsafe,
                "\(spec.path) encrypts for other keys than the store's policy. Set spec.backup.encryption.recipients there to "
                    + "[\(self.recipients.joined(separator: ", "))], and run this command again")
        }
    }

    // MARK: The other files

    private mutating func addBucketFiles() throws(CommandError) {
        guard var bucket = self.cluster.spec.backup?.store.s3 else { return }
        let isNew = self.host.spec == nil
        let (credentialsPath, authorityPath) = (
            Self.path("credentials", of: self.cluster), Self.path("s3-ca.crt", of: self.cluster)
        )
        if let authority = self.request.authority, isNew || bucket.caFile == authorityPath {
            bucket.caFile = authorityPath
            self.files.append(.init(authorityPath, authority, purpose: "the bucket's CA", isSecret: false))
        }
        if let credentials = self.request.credentials, isNew || bucket.credentialsFile == credentialsPath {
            bucket.credentialsFile = credentialsPath
            self.files.append(.init(credentialsPath, credentials, purpose: "the bucket's credentials", isSecret: true))
        } else if isNew, !self.request.usesInstanceProfile {
            throw CommandError(.usage, "the service needs the bucket's credentials: give them with --s3-credentials FILE")
        }
        self.cluster.spec.backup?.store.s3 = bucket
    }

    private mutating func addSpec(renewsStamp: Bool) throws(CommandError) {
        guard var spec = self.host.spec else {
            let text =
                self.inheritsPolicy
                ? SpecText.text(of: self.cluster, fields: nil)
                : SpecText.text(of: self.cluster, fields: ["store", "encryption", "supersedes"])
            _ = try SpecText.cluster(in: text)
            self.files.append(
                .init(Self.path("yaml", of: self.cluster), Array(text.utf8), purpose: "the spec", isSecret: false))
            return
        }
        let (old, new) = (spec.cluster.spec.backup, self.cluster.spec.backup)
        if let path = new?.encryption?.identityFile, path != old?.encryption?.identityFile {
            spec.text = try SpecText.adding("backup.encryption.identityFile", path, to: spec) {
                $0.backup?.encryption?.identityFile = path
            }
        }
        if let token = new?.supersedes, token != old?.supersedes {
            spec.text = try SpecText.adding("backup.supersedes", token, to: spec) { $0.backup?.supersedes = token }
        }
        if renewsStamp, let stamp = spec.cluster.metadata.annotations[Self.stampAnnotation], stamp.hasPrefix(Self.stampPrefix) {
            spec.text.replace(stamp, with: Self.stamp(on: self.host))
        }
        guard spec.text != self.host.spec?.text else { return }
        self.files.append(.init(spec.path, Array(spec.text.utf8), purpose: "the spec, with your edits kept", isSecret: false))
    }
}

/// Writes and edits the text of a spec file.
private enum SpecText {
    /// - Parameter fields: The fields of `spec.backup`, which ends the text; nil for all.
    static func text(of cluster: EtcdCluster, fields: [String]?) -> String {
        let spec = cluster.document["spec"]
        var backup = fields == nil ? spec?["backup"]?.mapping ?? Mapping() : Mapping()
        for field in fields ?? [] { backup[field] = spec?["backup"]?[field] }
        var metadata: Mapping = ["name": .string(cluster.metadata.name)]
        metadata["annotations"] = cluster.document["metadata"]?["annotations"]
        let document: Mapping = [
            "apiVersion": .string(apiVersion), "kind": .string(EtcdCluster.kind), "metadata": .mapping(metadata),
            "spec": .mapping(["external": spec?["external"] ?? .null, "backup": .mapping(backup)]),
        ]
        return Node.mapping(document).yaml()
    }

    static func cluster(in text: String, named name: String? = nil) throws(CommandError) -> EtcdCluster {
        let reading = Manifest.read(Array(text.utf8), file: "")
        if let error = reading.errors.first { throw CommandError(.usage, "\(error.path): \(error.message)") }
        for document in reading.documents {
            if case .cluster(let cluster)? = document.resource, name == nil || cluster.metadata.name == name { return cluster }
        }
        throw CommandError(.failed, "the spec has no cluster")
    }

    /// Inserts one field, and keeps the comments and the layout. An edit is used only if it parses to the result of `change`.
    static func adding(
        _ field: String, _ value: String, to spec: ProtectionHost.Spec, change: (inout EtcdClusterSpec) -> Void
    ) throws(CommandError) -> String {
        let (names, name) = (field.split(separator: "."), spec.cluster.metadata.name)
        let entry = "\(names[names.count - 1]): \"\(value)\""
        var wanted = try self.cluster(in: spec.text, named: name).spec
        change(&wanted)
        for key in spec.text.ranges(of: "\(names[names.count - 2]):") {
            let rest = spec.text[key.upperBound...]
            var edits: [(String.Index, String)] = []
            if let brace = rest.firstIndex(of: "{") { edits.append((rest.index(after: brace), "\(entry), ")) }
            if let end = rest.firstIndex(where: \.isNewline) {
                edits += (1...16).map { (end, "\(rest[end])\(String(repeating: " ", count: $0))\(entry)") }
            }
            for (index, insertion) in edits {
                let text = "\(spec.text[..<index])\(insertion)\(spec.text[index...])"
                if (try? self.cluster(in: text, named: name))?.spec == wanted { return text }
            }
        }
        throw CommandError(.usage, "set spec.\(field) to \(value) in \(spec.path), and run this command again")
    }
}
