internal import Backups
internal import Client
internal import ControlPlane
internal import Network
internal import Platform
internal import Recovery

// Checks what a Kubernetes control plane needs besides a working etcd, after all of its hosts were lost.
extension Rehearsal {
    struct ControlPlaneChecks: Sendable {
        /// Nil unless the rehearsal is of a Kubernetes control plane.
        var objects: RestoredObjects?
        var checks: [String] = []
        var skipped: [String] = []
    }

    /// Reads the restored database, so it runs before the member starts. Blocks.
    func checkControlPlane(of restored: RestoreReport, scratch: String) throws -> ControlPlaneChecks {
        var result = ControlPlaneChecks()
        var problems: [String] = []
        let files = try self.hostFiles(for: restored) {
            NewControlPlane.missingFiles(in: $0).isEmpty || ![nil, "kubeadm"].contains($0.distribution)
        }
        if let files { problems = try Self.check(files, in: "\(scratch)/host-files", &result) }
        let prefix = files?.pod("kube-apiserver")?.flag("etcd-prefix") ?? "/registry"
        func read(_ configuration: EncryptionConfiguration) throws -> RestoredObjects {
            try RestoredObjects(
                in: restored.dataDirectory, prefix: prefix, configuration: configuration, cancellation: self.cancellation)
        }
        var objects = try read(self.encryption ?? files?.encryptionConfiguration ?? EncryptionConfiguration())
        let lacking = objects.decryption.missingKeyIDs.joined(separator: ", ")
        guard files != nil || self.encryption != nil || self.apiServer != nil else {
            if !lacking.isEmpty {
                result.skipped.append(
                    "Secrets encrypted with \(lacking): no host files were read. Add --encryption-provider-config FILE")
            }
            return result
        }
        if !lacking.isEmpty, self.encryption == nil {
            objects = try SecretDecryption.addingStoredKeys(to: objects, decryption: \.decryption, read: read) { visit in
                _ = try? self.hostFiles(for: restored, where: visit)
            }
            result.checks.append(
                "other versions of the host files supply \(lacking), which a restore must add to the configuration")
        }
        problems += objects.decryption.problems
        if self.apiServer != nil, objects.counts.isEmpty { problems.append("it has no Kubernetes objects under \(prefix)") }
        guard problems.isEmpty else {
            throw CommandError(
                .failed,
                "etcd's data was restored to revision \(restored.revision), but Kubernetes could not be recovered from it:"
                    + problems.map { "\n  \($0)" }.joined()
                    + "\nCheck that spec.external.hostFiles has the control plane's keys, or choose another target. To try keys "
                    + "that you keep elsewhere, use --encryption-provider-config FILE.")
        }
        result.objects = objects.counts.isEmpty && objects.decryption.decrypted.isEmpty ? nil : objects
        result.checks += objects.decryption.checks
        result.skipped += objects.decryption.skippedChecks
        return result
    }

    /// Nil if no source is a store with the cluster's host files, or there is no identity to read them with.
    private func hostFiles(for restored: RestoreReport, where isAcceptable: (HostFiles) -> Bool) throws -> HostFiles? {
        guard let name = restored.snapshot?.labels.cluster, !name.isEmpty, !self.access.identities.isEmpty,
            let store = try self.input.paths.first(where: { path in
                try BackupSource(store: path, disk: self.access.disk)?.clusterNames.contains(name) == true
            })
        else { return nil }
        return try OfflineStore(store, self.access.opener).hostFiles(
            of: name, at: restored.writtenBy, self.access.identities, isComplete: isAcceptable)
    }

    /// - Returns: Why a control plane could not be rebuilt from the files.
    private static func check(_ files: HostFiles, in directory: String, _ result: inout ControlPlaneChecks) throws -> [String] {
        // Later steps use the copies in memory, so the keys are on disk only for this moment.
        defer { try? RealDisk().deleteTree(directory) }
        try inStore { () throws(BackupError) in try files.unpack(into: directory, on: RealDisk()) }
        result.checks.append("\(Human.count(files.contents.count, "host file")) of \(files.host) can be decrypted and unpacked")
        let readiness = RestoreReadiness(stored: files)
        result.skipped += readiness.requirements.notes
        var problems = readiness.missingFiles.map { "the host files lack \($0)" }
        let manual = files.distribution == "kubeadm" ? NewControlPlane.missingFiles(in: files) : []
        if !manual.isEmpty {
            result.skipped.append(
                "a rebuild by hand, which is needed because restore-host requires \(manual.joined(separator: ", "))")
        }
        var authorities = 0
        for path in Set(readiness.requirements.files).sorted() where path.hasSuffix("ca.crt") {
            let keyPath = "\(path.dropLast("crt".count))key"
            guard let certificate = files.contents[path], let key = files.contents[keyPath] else { continue }
            do throws(CertificateError) {
                _ = try Authority(
                    certificate: String(decoding: certificate, as: UTF8.self), key: String(decoding: key, as: UTF8.self),
                    from: (path, keyPath), now: SystemClock().now())
                authorities += 1
            } catch {
                problems.append("the stored \(error)")
            }
        }
        if authorities > 0 {
            result.checks.append("they have \(Human.count(authorities, "unexpired CA")), each with its private key")
        }
        return problems
    }
}
