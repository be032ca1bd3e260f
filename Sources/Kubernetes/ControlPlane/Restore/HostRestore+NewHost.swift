internal import Backups
internal import Platform

// Prepares a host without a control plane for `kubeadm init`, after all hosts were lost.
extension HostRestore {
    func runOnNewHost() throws {
        guard self.options.clusterID == nil, self.options.selection.initialCluster == nil, self.options.members == nil else {
            throw CommandError(
                .usage,
                "this host has no etcd member to restore. Once the cluster serves, add it with kubeadm join --control-plane")
        }
        let system = self.io.system
        // The newest files say where the data goes. Those that belong to the restored data are known only afterwards.
        let newestFiles = try self.hostFiles(at: nil)
        let address = try self.options.advertiseAddress ?? NewControlPlane.defaultAddress(on: system)
        let node = self.options.nodeName ?? self.io.hostName.lowercased()
        let newest = try NewControlPlane(newestFiles, name: node, address: address, on: system)
        let lineage = try self.readLineage(preferring: nil)
        let begun = try self.begunRestore(in: lineage.record)
        if self.showFinishedRestore(of: newest, begun: begun, in: lineage.record) { return }
        if let last = lineage.record.restores.last, last.host != self.io.hostName { try self.requireNoRival(last) }
        try self.source.checkTimeline(of: self.options.selection)
        // The service outlives a `kubeadm reset` of its host.
        try self.requireNoWriter(in: lineage.store) { $0.access == .unreachable && $0.host == self.io.hostName }

        var selection = self.options.selection
        selection.initialCluster = "\(node)=\(newest.peerURL)"
        // A token that is used again could give a lost cluster's ID.
        let token = (self.options.beginsNewRestore && begun == nil ? selection.token : nil) ?? "restore-\(self.time)"
        selection.token = token
        var data = try self.source.build(
            MemberBuild(
                selection: selection, name: node, peerURLs: [newest.peerURL], dataDirectory: newest.dataDirectory,
                isStaged: self.options.isApproved))
        defer { try? system.disk.deleteTree(data.scratch) }
        let (files, encryption) = try self.readableFiles(for: data, newest: newestFiles)
        data.digest = encryption.contents.digest
        let plane = try NewControlPlane(files, name: node, address: address, on: system)
        try plane.check()
        let known = [lineage.record.current?.kubeSystemUID].compactMap(\.self)
        let foreign = try self.checkOrigin(ofFiles: encryption.contents, among: known)
        self.io.print(data.summary)
        self.io.print(field: "Member", ["\(node) at \(plane.peerURL)"])
        self.show(encryption)
        let lost = try plane.lostFiles().map {
            "the old manifests name \($0), which no backup has. Put it there, or remove its flag from kubeadm's configuration"
        }
        let servers = files.otherServers.map {
            "\($0.resource) are in another etcd cluster, \($0.endpoints.joined(separator: ", ")), which is not restored"
        }
        self.io.print(field: "Warning", (foreign.map { [$0] } ?? []) + lost + servers)
        let pods = AdditionalPod.all(in: files)
        self.io.print(
            field: "Not installed",
            pods.map { "the static pod \($0.path)\($0.servesEndpoint ? ", which the endpoint may depend on" : "")" })
        guard self.options.isApproved else {
            let steps = ["write \(plane.dataDirectory)/member, and a configuration for kubeadm init"]
            self.io.print(
                field: "Would", steps + plane.installedFiles.map { "write \($0), as \(files.host) had it" } + encryption.steps)
            self.io.print([""])
            let flags =
                ["--advertise-address", address, "--node-name", node]
                + (self.options.beginsNewRestore ? Self.newRestoreFlags(token: token) : [])
            throw CommandError.preview(
                "Nothing was changed. To restore, run:\n  \(self.command(selection.flags(for: data) + flags))")
        }
        var restore = RecordedRestore(
            clusterID: data.clusterID, replacedClusterID: nil, host: self.io.hostName, time: self.io.now)
        restore.target = self.options.targetText
        restore.members = selection.initialCluster ?? ""
        restore.parameters = selection.parameters(of: data)
        restore.replacesRunningCluster = self.options.replacesRunningCluster
        self.markEndOfBackups(&restore, of: data)
        let failure = try self.record(restore, in: lineage)
        Self.addToJournal(restore, self.io)
        let configuration = encryption.contents.kubeadm
        let result = try plane.install(data: "\(data.dataDirectory)/member", configuration: configuration, time: self.time)
        self.io.print(field: "Added keys", encryption.addedKeys)
        self.io.print(["", "The keys and the data are in place. All files of \(files.host) are in \(result.directory)."])
        self.io.print(Self.preparations(configuration, pods, directory: result.directory))
        self.io.print([
            "", "To start Kubernetes\(configuration?.kubernetesVersion.map { ", with kubeadm \($0)" } ?? ""):",
            Self.line(running: result.commands), "",
            "Then delete the lost hosts' Nodes, join new hosts, and restart the kubelet on nodes that joined after the recovery point.",
        ])
        if !plane.apiServerFiles.isEmpty {
            self.io.print(["Before kubeadm join --control-plane, copy these from this host to the same paths on the new one:"])
            self.io.print(plane.apiServerFiles.map { "  \($0)" })
        }
        self.io.print(self.stepsToResumeBackups(of: data.clusterID, recordFailure: failure))
    }

    /// Says what is left to do, if the command is repeated before `kubeadm init`.
    /// - Returns: Whether it is.
    private func showFinishedRestore(of plane: NewControlPlane, begun: RecordedRestore?, in record: StoreRecord) -> Bool {
        let present = self.io.clusterID(of: "\(plane.dataDirectory)/member")
        guard let restore = self.restore(thatProduced: present, in: record),
            restore.members == "\(plane.name)=\(plane.peerURL)",
            begun?.clusterID == restore.clusterID || self.repeats(restore, LiveCluster(), peersServe: { false }),
            let commands = plane.remainingCommands()
        else { return false }
        let id = restore.clusterID
        let isRecorded = record.current?.clusterID == id || record.restores.contains { $0.clusterID == id }
        self.io.print([self.alreadyRestored(to: id), "", "To start Kubernetes:", Self.line(running: commands), ""])
        self.io.print(self.stepsToResumeBackups(of: id, recordFailure: isRecorded ? nil : "it could not be written to"))
        return true
    }

    private static func line(running commands: [[String]]) -> String {
        "  " + commands.map { shellCommand(["sudo"] + $0) }.joined(separator: " && ")
    }

    private func hostFiles(at time: Timestamp?) throws -> HostFiles {
        let files = try self.source.hostFiles(at: time) {
            NewControlPlane.missingFiles(in: $0).isEmpty || ![nil, "kubeadm"].contains($0.distribution)
        }
        let command = shellCommand(self.source.commands.restoreFiles + ["--snapshot-file", "restored.db"])
        guard let files else {
            throw CommandError(
                .failed,
                "this host has no \(StaticPod.directory)/etcd.yaml, and \(self.source.store.path) has no host files. Without the "
                    + "CAs and keys of /etc/kubernetes/pki, only the data can be restored:\n  \(command)")
        }
        if let distribution = files.distribution, distribution != "kubeadm" {
            throw CommandError(
                .failed,
                "these are the backups of a \(distribution) cluster, and restore-host restores only kubeadm. This restores the "
                    + "data and the keys, and prints the steps for \(distribution):\n  \(command) --host-files host-files")
        }
        return files
    }

    /// The host files of the recovery point, with any further keys that the data needs.
    private func readableFiles(for data: RestoredMember, newest: HostFiles) throws -> (HostFiles, EncryptionPlan) {
        let manifest = "\(StaticPod.directory)/kube-apiserver.yaml"
        func plan(_ files: HostFiles) throws -> EncryptionPlan {
            let path = try StaticPod(files.contents[manifest] ?? [], path: "the stored \(manifest)").encryptionConfigurationFile
            // The user may have put a configuration here, with a key that the backups lack.
            let original = try path.flatMap { try self.io.system.read($0) ?? files.contents[$0] }
            return try EncryptionPlan(for: data, in: self.source, path: path, original: original)
        }
        var files = try self.hostFiles(at: data.writtenBy)
        var encryption = try plan(files)
        // Encryption may have been enabled on another host before the writer's.
        if encryption.path == nil, encryption.contents.unreadableCount > 0, files != newest {
            files = newest
            encryption = try plan(files)
        }
        try self.requireReadable(encryption)
        var contents = files.contents
        if let path = encryption.path, let own = try self.io.system.read(path) { contents[path] = own }
        for file in encryption.files(at: self.time) { contents[file.path] = file.bytes }
        return (HostFiles(host: files.host, contents: contents), encryption)
    }

    /// What to know and do before `kubeadm init`.
    private static func preparations(
        _ configuration: KubeadmConfiguration?, _ pods: [AdditionalPod], directory: String
    ) -> [String] {
        var lines = ["Edits of the old manifests, other than for encryption at rest, are not carried over."]
        if let configuration {
            lines.append(
                configuration.controlPlaneEndpoint.map { "\($0) must lead to this host." }
                    ?? "The cluster has no controlPlaneEndpoint: kubelets find this host only at the lost host's address.")
        } else {
            lines = [
                "The ConfigMap kubeadm-config is missing or cannot be decrypted. Write the cluster's kubeadm configuration to "
                    + "\(directory)/kubeadm.yaml first, with the API server's flags from the old manifest."
            ]
        }
        for pod in pods where pod.servesEndpoint {
            // Modes are not stored. HAProxy reads its configuration as another user than root, and keepalived runs scripts.
            let commands = (pod.storedFiles + [pod.path]).map { path in
                let mode = path.hasSuffix(".sh") ? "-m700" : path.hasSuffix(".cfg") ? "-m644" : "-m600"
                return ["sudo", "install", "-D", mode, directory + path, path]
            }
            let volumes = pod.volumes.isEmpty ? "" : " It mounts \(pod.volumes.joined(separator: ", "))."
            lines += [
                "If this static pod provides the endpoint, check its interface and addresses, and install it first.\(volumes)",
                "  " + commands.map(shellCommand).joined(separator: " && "),
            ]
        }
        return lines
    }

    private func stepsToResumeBackups(of clusterID: String, recordFailure: String?) -> [String] {
        let path = self.source.store.path
        var lines: [String] = []
        if let recordFailure {
            lines += [
                "The restore is not recorded in the backup store: \(recordFailure)",
                "Once Kubernetes runs and the store can be written to, record it:",
                "  \(self.command(["--cluster-id", clusterID]))",
            ]
        }
        lines += [
            "To resume the backups in \(path), run on every control-plane host:",
            "  \(shellCommand(self.source.commands.protect))",
        ]
        if self.destination?.path != path {
            lines.append(
                "If that is only a copy, give protect the original store, after recording the restore there: repeat this command "
                    + "with the original as --from, and with --cluster-id \(clusterID).")
        }
        return lines + [self.checkNotice]
    }
}
