internal import Backups
internal import Codecs
internal import ControlPlane
internal import Domain
internal import EtcdWire
internal import ExternalBackups
internal import KubernetesStorage
internal import Platform
internal import Recovery
internal import Rendering
internal import YAML

// Prepares a host without a control plane for `kubeadm init`, after all hosts were lost.
extension HostRestore {
    func runOnNewHost(_ system: LocalHost) async throws {
        guard self.command.pins.clusterID == nil, self.command.pins.initialCluster == nil, self.command.members == nil else {
            throw CommandError(
                .usage,
                "this host has no etcd member to restore. Once the cluster serves, add it with kubeadm join --control-plane")
        }
        let address = try self.command.advertiseAddress ?? NewControlPlane.defaultAddress(on: system)
        let node = self.command.nodeName ?? ProcessEnvironment.hostName.lowercased()
        // The newest files say where the data goes. Those that belong to the restored data are known only afterwards.
        let newest = try NewControlPlane(try await self.hostFiles(at: nil), name: node, address: address, on: system)
        let only = NewCluster.Member(name: node, peerURLs: [newest.peerURL])
        let cluster = NewCluster(name: node, members: [only], token: "restore-\(self.time)")
        let report = try await self.build(cluster, in: newest.dataDirectory, for: nil, lastSeen: 0)
        defer {
            if self.command.approve { try? system.disk.deleteTree(KubeadmHost.stagingDirectory(in: newest.dataDirectory)) }
        }
        let files = try await self.hostFiles(at: report.writtenBy)
        let plane = try NewControlPlane(files, name: node, address: address, on: system)
        try plane.check()
        self.output.print(self.describe(report) + RestoreView.field("Member", ["\(node) at \(plane.peerURL)"]))
        guard self.command.approve else {
            let steps =
                ["write \(plane.dataDirectory)/member, and a configuration for kubeadm init"]
                + plane.installedFiles.map { "write \($0), as \(files.host) had it" }
            self.output.print(RestoreView.field("Would", steps) + [""])
            let command = self.pinnedCommand(report, extra: ["--advertise-address", address, "--node-name", node])
            throw CommandError.preview("Nothing was changed. To restore, run:\n  \(command)")
        }
        let (configuration, result) = try await offThread {
            let configuration = try Self.configuration(in: report.dataDirectory, system.disk)
            return (
                configuration,
                try plane.install(data: "\(report.dataDirectory)/member", configuration: configuration, time: self.time)
            )
        }
        var lines = ["", "The keys and the data are in place. All files of \(files.host) are in \(result.directory)."]
        lines += await self.announce([report.clusterID]) + Self.warnings(configuration, directory: result.directory)
        let version = configuration?.kubernetesVersion.map { ", with kubeadm \($0)" } ?? ""
        lines += [
            "", "To start Kubernetes\(version):",
            "  " + result.commands.map { shellCommand(["sudo"] + $0) }.joined(separator: " && "),
        ]
        lines += [
            "", "Then delete the lost hosts' Nodes, and join new hosts. To resume the backups, run on this host and on those:",
            "  \(shellCommand(self.command.protectCommand(store: self.store.path, name: self.name)))", self.backupsNotice,
        ]
        self.output.print(lines)
    }

    private func hostFiles(at time: Timestamp?) async throws -> HostFiles {
        let files = try await offThread {
            try self.store.hostFiles(of: self.name, at: time, self.access.identities) {
                NewControlPlane.missingFiles(in: $0).isEmpty
            }
        }
        guard let files else {
            throw CommandError(
                .failed,
                "this host has no \(StaticPod.directory)/etcd.yaml, and \(self.store.path) has no host files. Without the CAs "
                    + "and keys of /etc/kubernetes/pki, only the data can be restored: quorate restore-files --snapshot-file")
        }
        return files
    }

    /// Reads kubeadm's ConfigMaps from restored data. Blocks.
    private static func configuration(in dataDirectory: String, _ disk: any Disk) throws(RecoveryError) -> KubeadmConfiguration?
    {
        let keys = [KubeadmConfiguration.clusterKey, KubeadmConfiguration.kubeletKey].map { Array($0.utf8) }
        let state = try PastState(path: dataDirectory, disk: disk)
        var objects: [[UInt8]: Node] = [:]
        try state.read(Array(try state.rows { keys.contains($0) }.values)) { row in
            objects[row.key] = try? DecodedObject(row.value, revision: nil).node
        }
        return KubeadmConfiguration(clusterConfigMap: objects[keys[0]], kubeletConfigMap: objects[keys[1]])
    }

    private static func warnings(_ configuration: KubeadmConfiguration?, directory: String) -> [String] {
        guard let configuration else {
            return [
                "The ConfigMap kubeadm-config is missing or encrypted at rest. Write the cluster's kubeadm configuration to "
                    + "\(directory)/kubeadm.yaml first, with the API server's flags from the old manifest."
            ]
        }
        let edits = "Edits of the old manifests, other than for encryption at rest, are not carried over."
        guard let endpoint = configuration.controlPlaneEndpoint else {
            return [edits, "The cluster has no controlPlaneEndpoint: kubelets find this host only at the lost host's address."]
        }
        return [edits, "\(endpoint) must lead to this host."]
    }
}
