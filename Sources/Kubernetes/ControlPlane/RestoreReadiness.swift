package import Backups
internal import Platform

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
            self.local.contents[path]?.isEmpty == false
                && (self.listed.contains { HiddenPaths.isWithin(path, $0) } || self.stored.requiredFiles[path] != nil)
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
        guard let described = [self.stored, self.local].first(where: { $0.pod("kube-apiserver") != nil }) else {
            let note =
                "Warning: the backups are from a host without kube-apiserver, so they lack Kubernetes' CAs and keys. To include "
                + "those, run quorate protect on the control-plane hosts instead."
            return (["\(pki)/etcd/ca.crt"], [note])
        }
        var files = ["\(pki)/sa.key", "\(pki)/sa.pub", Self.apiServerManifest] + described.requiredFiles.keys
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
        notes += described.otherServers.map {
            "\($0.resource) are in another etcd cluster, \($0.endpoints.joined(separator: ", ")). Restore its backups too."
        }
        if external.contains("\(pki)/ca.key") { files += KubeadmHost.kubeconfigs.filter(self.isKnown) }
        return (files, notes)
    }

    private func isKnown(_ path: String) -> Bool { self.stored.contents[path] != nil || self.local.contents[path] != nil }

    private func checkSecrets(_ decrypt: (EncryptionConfiguration) throws -> SecretDecryption) throws -> [String] {
        let result = try decrypt(self.stored.encryptionConfiguration ?? EncryptionConfiguration())
        let own = self.local.encryptionConfiguration ?? EncryptionConfiguration()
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
}
