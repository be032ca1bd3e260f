internal import Backups
internal import KubernetesStorage
internal import Platform

/// What one pass over restored data finds, as an API server with a given encryption configuration would read it.
struct RestoredContents {
    private(set) var decryption: SecretDecryption
    private(set) var kubeSystem: [UInt8]?
    private(set) var nodes: Set<String> = []
    private(set) var kubeadm: KubeadmConfiguration?
    /// Computed only if the data needs one, and does not have it yet.
    private(set) var digest: String?

    init(_ data: RestoredMember, in source: any HostRestoreSource, _ configuration: EncryptionConfiguration) throws {
        self.decryption = SecretDecryption(configuration: configuration)
        let keys = [KubeadmConfiguration.clusterKey, KubeadmConfiguration.kubeletKey].map { Array($0.utf8) }
        var maps: [[UInt8]: Node] = [:]
        let digest = try source.forEachKey(in: data, digesting: data.parentTimeline != nil && data.digest == nil) {
            key, value in
            let object = self.decryption.add(key: key, value: value)
            if key == ClusterFingerprint.kubeSystemKey { self.kubeSystem = value }
            if let name = LiveCluster.nodeName(in: key) { self.nodes.insert(name) }
            if keys.contains(key) { maps[key] = try? DecodedObject(object ?? value, revision: nil).node }
        }
        self.digest = digest ?? data.digest
        self.kubeadm = KubeadmConfiguration(clusterConfigMap: maps[keys[0]], kubeletConfigMap: maps[keys[1]])
    }

    var unreadableCount: Int { self.decryption.missing.values.reduce(0) { $0 + $1.count } }
}

extension LiveCluster {
    /// The prefix of the Nodes' keys in etcd.
    package static let nodePrefix = Array("/registry/minions/".utf8)

    /// Nil if the key is not a Node's.
    package static func nodeName(in key: [UInt8]) -> String? {
        key.starts(with: self.nodePrefix) ? String(decoding: key.dropFirst(self.nodePrefix.count), as: UTF8.self) : nil
    }
}

/// The encryption configuration that will be in force after a restore, checked against the restored data.
struct EncryptionPlan {
    /// The host's path of the configuration; nil if kube-apiserver has none.
    let path: String?
    let contents: RestoredContents
    /// The IDs of the keys that come from the backups.
    let addedKeys: [String]
    private let original: [UInt8]?

    /// Adds stored keys for as long as they make more values readable.
    /// - Parameter original: The file at `path`; nil if it is missing.
    init(for data: RestoredMember, in source: any HostRestoreSource, path: String?, original: [UInt8]?) throws {
        var configuration = EncryptionConfiguration()
        if let path, let original {
            do throws(BackupError) { configuration = try EncryptionConfiguration(original, path: path) } catch {
                throw CommandError(
                    .failed, "\(error.message). Nothing was changed. Fix it, or move it away to use the stored one")
            }
        } else if let path, let stored = (try? source.hostFiles(at: nil) { $0.contents[path] != nil })?.contents[path] {
            // Starting from an empty configuration would make new writes plaintext.
            configuration = (try? EncryptionConfiguration(stored, path: path)) ?? configuration
        }
        var contents = try RestoredContents(data, in: source, configuration)
        var data = data
        data.digest = contents.digest
        let before = contents.decryption.missing
        if path != nil, !before.isEmpty {
            contents = try SecretDecryption.addingStoredKeys(
                to: contents, decryption: \.decryption, read: { try RestoredContents(data, in: source, $0) },
                search: { visit in _ = try? source.hostFiles(at: data.writtenBy, where: visit) })
        }
        let after = contents.decryption.missing
        self.path = path
        self.original = original
        self.contents = contents
        self.addedKeys = Set(before.filter { (after[$0.key]?.count ?? 0) < $0.value.count }.map(\.key.keyID)).sorted()
    }

    /// The files to write, in order: a copy of the old configuration, and the new one.
    func files(at time: String) -> [(path: String, bytes: [UInt8])] {
        let configuration = self.contents.decryption.configuration
        guard let path, !configuration.isEmpty, self.original == nil || !self.addedKeys.isEmpty else { return [] }
        let kept: [(path: String, bytes: [UInt8])] = self.original.map { [("\(path).before-\(time)", $0)] } ?? []
        return kept + [(path, Array(configuration.yaml.utf8))]
    }

    /// The change, for a preview.
    var steps: [String] {
        guard let path, !self.files(at: "").isEmpty else { return [] }
        guard self.original != nil else { return ["write the missing \(path) from the backups"] }
        return ["add \(self.addedKeys.joined(separator: ", ")) to \(path), for reading only, and keep the old file"]
    }
}

extension HostRestore {
    /// Refuses data that the API server could not read for lack of a key.
    func requireReadable(_ plan: EncryptionPlan) throws(CommandError) {
        guard plan.contents.unreadableCount > 0, !self.options.allowsUnreadableSecrets else { return }
        let remedy =
            plan.path.map { "No host files that could be read from the backups have a key that fixes this. Add it to \($0)" }
            ?? "kube-apiserver has no --encryption-provider-config on a hostPath volume. Add that to its manifest"
        let problems = plan.contents.decryption.problems.map { "\n  \($0)" }.joined()
        throw CommandError(
            .unsafe,
            "kube-apiserver could not read the restored data, so nothing was changed:\(problems)\n\(remedy), or choose another "
                + "target. To restore first and fix the encryption configuration afterwards, add --allow-unreadable-secrets.")
    }

    func show(_ plan: EncryptionPlan) {
        self.io.print(field: "Verified", plan.contents.decryption.checks)
        self.io.print(field: "Not checked", plan.contents.decryption.skippedChecks)
        let plugins = plan.addedKeys.filter { $0.hasPrefix("kms:") }.map {
            "kube-apiserver will need the plugin of \($0) again"
        }
        self.io.print(field: "Warning", plan.contents.decryption.problems + plugins)
    }
}
