internal import Backups
internal import Domain
package import ExternalBackups

/// Whether the stored host files have what a restore on a new host needs.
///
/// What the host has and the backups should have is an error. What no backup of this host could have, such as the key of an
/// external CA, is reported as a requirement of the restore.
package struct RestoreReadiness: Sendable {
    private let stored: HostFiles
    private let local: HostFiles
    private let listed: [String]

    /// - Parameters:
    ///   - stored: The newest in the store, which may be another host's.
    ///   - local: This host's control-plane files, whether they are backed up or not.
    ///   - listed: `spec.external.hostFiles`.
    package init(stored: HostFiles, local: HostFiles = HostFiles(host: ""), listed: [String] = []) {
        self.stored = stored
        self.local = local
        self.listed = listed
    }

    /// - Parameter decrypt: Checks the restored data with a configuration.
    /// - Returns: What was checked, and what else a restore needs: a sentence each.
    package func check(decrypt: (EncryptionConfiguration) throws -> SecretDecryption) throws -> [String] {
        try self.checkFiles() + self.checkSecrets(decrypt)
    }

    private func checkFiles() throws(CommandError) -> [String] {
        let (required, notes) = self.requirements
        let missing = self.missingFiles
        let lost = missing.filter { path in
            self.local.contents[path]?.isEmpty == false && self.listed.contains { HiddenPaths.isWithin(path, $0) }
        }
        // Another writer's files are not this host's to fix, and it would store them after a takeover.
        guard lost.isEmpty || self.stored.host != self.local.host else {
            throw CommandError(
                .failed,
                "the backups lack \(lost.joined(separator: ", ")), which a new host needs. Check that quorate.service can read "
                    + "them: sudo journalctl -u quorate")
        }
        guard missing.isEmpty else {
            let paths = missing.joined(separator: ", ")
            return notes + ["Warning: a new host needs \(paths), which the backups lack. See spec.external.hostFiles."]
        }
        return (required.isEmpty || !notes.isEmpty ? [] : ["The backups have the keys and files that a new host needs."])
            + notes
    }

    /// The required files that the backups lack.
    package var missingFiles: [String] {
        Set(self.requirements.files).filter { self.stored.contents[$0]?.isEmpty != false }.sorted()
    }

    /// The files that a new host needs, and sentences about what else it needs.
    package var requirements: (files: [String], notes: [String]) {
        switch self.stored.distribution ?? self.local.distribution {
        case "kubeadm"?: self.kubeadmRequirements
        case let name? where name == "k3s" || name == "rke2":
            (["/var/lib/rancher/\(name)/server/token"] + ["/etc/rancher/node/password"].filter(self.isKnown), [])
        case "k0s"?: (["ca.crt", "ca.key", "sa.key"].map { "/var/lib/k0s/pki/\($0)" }, [])
        case "kubespray"?: (["ca.crt", "ca.key", "sa.key"].map { "/etc/kubernetes/ssl/\($0)" }, [])
        default: ([], [])
        }
    }

    private var kubeadmRequirements: (files: [String], notes: [String]) {
        let (pki, etcd) = (NewControlPlane.pki, "\(StaticPod.directory)/etcd.yaml")
        guard let server = Self.apiServer(in: self.stored) ?? Self.apiServer(in: self.local) else {
            let note =
                "Warning: the backups are from a host without kube-apiserver, so they lack Kubernetes' CAs and keys. To include "
                + "those, run quorate protect on the control-plane hosts instead."
            return (["\(pki)/etcd/ca.crt"], [note])
        }
        var files = ["\(pki)/sa.key", "\(pki)/sa.pub", Self.apiServerManifest] + server.configurationFiles.filter(self.isKnown)
        var (authorities, notes) = (["ca", "front-proxy-ca"], [String]())
        if self.isKnown(etcd) {
            authorities.append("etcd/ca")
            files.append(etcd)
        } else {
            notes.append("etcd is external. Keep its hosts' configuration and certificates, and the key of its CA, yourself.")
        }
        let keys = authorities.map { "\(pki)/\($0).key" }
        files += authorities.map { "\(pki)/\($0).crt" } + keys.filter(self.isKnown)
        let external = keys.filter { !self.isKnown($0) }
        if !external.isEmpty {
            notes.append(
                "The CA is external: the host has no \(external.joined(separator: ", ")). A new host needs certificates from that "
                    + "CA, unless it has the name and address of \(self.stored.host).")
        }
        if external.contains("\(pki)/ca.key") { files += KubeadmHost.kubeconfigs.filter(self.isKnown) }
        return (files, notes)
    }

    private func isKnown(_ path: String) -> Bool { self.stored.contents[path] != nil || self.local.contents[path] != nil }

    private func checkSecrets(_ decrypt: (EncryptionConfiguration) throws -> SecretDecryption) throws -> [String] {
        let result = try decrypt(Self.configuration(in: self.stored))
        let own = Self.configuration(in: self.local)
        // A Secret that the running cluster cannot read either must not cost it its backups.
        if !result.missing.isEmpty, !self.listed.isEmpty, own != result.configuration,
            try decrypt(own).missing.count < result.missing.count
        {
            let paths = self.local.encryptionConfigurations.keys.sorted().joined(separator: ", ")
            throw CommandError(
                .failed,
                "with the files of \(self.stored.host) in the backups, \(result.problems.joined(separator: "; ")). This host has "
                    + "the keys in \(paths). On \(self.stored.host), give that file the same keys, and list it in "
                    + "spec.external.hostFiles")
        }
        return result.checks.map { "\($0)." } + result.skippedChecks.map { "Not checked: \($0)." }
            + result.problems.map { "Warning: \($0)." }
    }

    private static let apiServerManifest = "\(StaticPod.directory)/kube-apiserver.yaml"

    /// Nil if the files have no valid manifest of kube-apiserver.
    package static func apiServer(in files: HostFiles) -> StaticPod? {
        files.contents[self.apiServerManifest].flatMap { try? StaticPod($0, path: self.apiServerManifest) }
    }

    /// The configuration that an API server would have with these files. One that is missing or invalid has no keys.
    package static func configuration(in files: HostFiles) -> EncryptionConfiguration {
        var paths = files.encryptionConfigurations.keys.sorted()
        if let server = self.apiServer(in: files) {
            paths = [server.flag("encryption-provider-config").flatMap(server.hostPath)].compactMap(\.self)
        }
        let valid = paths.compactMap { path in files.contents[path].flatMap { try? EncryptionConfiguration($0, path: path) } }
        return valid.first ?? EncryptionConfiguration()
    }
}
