internal import ArgumentParser
internal import Backups
internal import ClusterState
internal import ControlPlane
internal import ControllerService
internal import Domain
internal import EtcdAPI
internal import EtcdClient
internal import EtcdWire
internal import ExternalBackups
internal import Operator
internal import Platform
internal import Recovery
internal import Rendering
internal import Resources
internal import WALArchive

// Restores the member of a host that is still a kubeadm control plane.
extension HostRestore {
    /// How long etcd and the API server may take to serve. The kubelet delays a pod that kept crashing by up to five minutes.
    private static let startTimeout = Duration.seconds(360)

    func runInPlace(on host: KubeadmHost) async throws {
        let (pins, disk) = (self.command.pins, RealDisk())
        let oldID = Self.clusterID(of: "\(host.dataDirectory)/member")
        if let id = pins.clusterID, try self.isRestored(host, to: id) {
            guard self.command.approve else { return }
            try await offThread { try host.start() }
            return try await Self.waitUntilServing(host)
        }
        let observed = try await Self.observe(host)
        let (cluster, excluded) = try await self.chooseCluster(on: host, observed)
        let report = try await self.build(cluster, on: host, withID: oldID, observed)
        defer { if self.command.approve { try? disk.deleteTree(KubeadmHost.stagingDirectory(in: host.dataDirectory)) } }
        let others = cluster.members.map(\.name).filter { $0 != host.name }.joined(separator: ", ")
        let isFirst = pins.clusterID == nil && !others.isEmpty
        let identity = self.access.identityFiles.first.map { ", with a copy of \($0) there" } ?? ""
        self.output.print(self.describe(report) + self.describe(cluster, excluded: excluded, observed, report))
        self.output.print(RestoreView.field("Warning", await self.changedEncryptionKeys(since: report.writtenBy)))
        guard self.command.approve else {
            let steps = [
                "stop the kubelet and the control plane's pods on this host; other pods keep running",
                "move \(host.dataDirectory)/member aside, and put the restored data in its place", "start them again",
            ]
            self.output.print(RestoreView.field("Would", steps) + [""])
            let command = self.pinnedCommand(report, extra: Self.pins(of: report, cluster, id: pins.clusterID))
            let next = isFirst ? " It prints the command for \(others)\(identity)." : ""
            throw CommandError.preview("Nothing was changed. To restore, run this on this host.\(next)\n  \(command)")
        }
        if try self.isRestored(host, to: report.clusterID) {
            try await offThread { try host.start() }
        } else {
            try await self.replaceData(of: host, withID: oldID, by: report)
        }
        guard isFirst else {
            try await Self.waitUntilServing(host)
            return self.output.print(["Backups resume by themselves. \(self.backupsNotice)"])
        }
        self.output.print([
            "", "It serves once \(cluster.members.count / 2 + 1) members are restored. Run this on \(others)\(identity):",
            "  \(self.pinnedCommand(report, extra: Self.pins(of: report, cluster, id: report.clusterID)))",
        ])
    }

    /// Restores the backups or, for the only survivor of a quorum loss, its own data: the backups lack the last seconds.
    private func build(
        _ cluster: NewCluster, on host: KubeadmHost, withID id: String?, _ observed: ObservedCluster
    ) async throws -> RestoreReport {
        let (directory, version) = (host.dataDirectory, host.etcd.version)
        let lastSeen = observed.probes.compactMap { $0.status?.header.revision }.max() ?? 0
        if cluster.members.count == 1, observed.external?.revision == nil, self.command.moment.target == .latest,
            self.command.pins.snapshot == nil, id != nil,
            let backedUp = try await offThread({ self.lastRevision(continuedBy: host.name, of: id) })
        {
            do {
                let report = try await self.build(cluster, in: directory, for: version, lastSeen: lastSeen, fromMember: true)
                if report.revision >= backedUp { return report }
            } catch {
                self.output.note("This member's own data cannot be used: \(error)\n")
            }
        }
        return try await self.build(cluster, in: directory, for: version, lastSeen: lastSeen)
    }

    private func replaceData(of host: KubeadmHost, withID oldID: String?, by report: RestoreReport) async throws {
        let warnings = await self.announce([oldID, report.clusterID].compactMap(\.self))
        let kept = KubeadmHost.keptName(at: self.time)
        try await offThread {
            try host.replaceData(with: "\(report.dataDirectory)/member", keepingAs: kept) { self.output.note("\($0)\n") }
        }
        self.output.print(["", "\(host.name) is restored, as a member of the new cluster \(report.clusterID)."] + warnings)
        guard let oldID else { return }
        self.output.print(["The old data is in \(host.dataDirectory)/\(kept)."])
        let undo = "sudo quorate restore-host --undo --cluster-id \(oldID)"
        guard let command = self.commandToReturn(to: oldID) else { return self.output.print(["To go back: \(undo)"]) }
        self.output.print(["To go back, restore the end of its backups:", "  \(command)", "Without the store: \(undo)"])
    }

    /// Whether the member belongs to a restored cluster already. A member that has voted must never start again from the
    /// restored data, so this throws if it has left that cluster.
    private func isRestored(_ host: KubeadmHost, to id: String) throws(CommandError) -> Bool {
        if Self.clusterID(of: "\(host.dataDirectory)/member") == id {
            self.output.print(["This host has been restored to cluster \(id) already."])
            return true
        }
        guard let kept = try host.keptData(includingUndone: true).first(where: { Self.clusterID(of: $0) == id }) else {
            return false
        }
        throw CommandError(
            .unsafe,
            "this host was a member of cluster \(id) before, with the data in \(kept), and cannot join it again with less. "
                + "Begin a new restore on the first host, with only a target")
    }

    private static func clusterID(of member: String) -> String? {
        LogIdentity.clusterID(ofLog: "\(member)/wal", RealDisk()).map { String($0, radix: 16) }
    }

    /// A warning for each encryption configuration that was different at the restored time.
    private func changedEncryptionKeys(since time: Timestamp?) async -> [String] {
        let files = try? await offThread { try self.store.hostFiles(of: self.name, at: time, self.access.identities) }
        let changed = (files?.encryptionConfigurations ?? [:]).filter { (try? LocalHost().read($0.key)) != $0.value }
        return changed.keys.sorted().map {
            "\($0) was different then. If a key was removed, add it again: restore-files --host-files unpacks the old file"
        }
    }

    /// - Parameter id: Nil for the first host, which does not wait for the others.
    private static func pins(of report: RestoreReport, _ cluster: NewCluster, id: String?) -> [String] {
        [
            "--bump-revision", "\(report.bump)", "--initial-cluster", cluster.initialCluster, "--initial-cluster-token",
            cluster.token,
        ]
            + (id.map { ["--cluster-id", $0] } ?? [])
    }

    private func describe(
        _ cluster: NewCluster, excluded: [String], _ observed: ObservedCluster, _ report: RestoreReport
    ) -> [String] {
        var lines = cluster.members.map { "\($0.name) at \($0.peerURLs.joined(separator: ", "))" }
        if !excluded.isEmpty {
            lines.append("not \(excluded.joined(separator: ", ")): run kubeadm reset on a host that returns, and join it again")
        } else if observed.external?.revision == nil, self.command.pins.clusterID == nil, cluster.members.count > 1 {
            lines.append("if hosts are lost for good, name the others with --members")
        }
        let revision = observed.probes.compactMap { $0.status?.header.revision }.max() ?? 0
        guard report.target == .latest, revision > report.revision else { return RestoreView.field("Members", lines) }
        let advice =
            "a member has revision \(revision). To keep its writes, first run: sudo quorate snapshot \(self.name) --wait"
        return RestoreView.field("Members", lines) + RestoreView.field("Warning", [advice])
    }

    // MARK: The members

    /// - Returns: The restored cluster, and the names of the present members that are not in it.
    private func chooseCluster(
        on host: KubeadmHost, _ observed: ObservedCluster
    ) async throws -> (cluster: NewCluster, excluded: [String]) {
        let voters = (observed.membership?.members ?? []).filter { !$0.isLearner && !$0.name.isEmpty }
        var present = voters.flatMap { member in member.peerURLs.map { "\(member.name)=\($0)" } }
        // A first member that has lost its data starts as an empty cluster of one.
        if voters.count < 2 {
            let lease = try await offThread { try WriterLease.read(of: self.name, in: self.store.files) }
            if let members = lease?.members, !members.isEmpty { present = members.split(separator: ",").map(String.init) }
        }
        func name(_ entry: String) -> String { String(entry.prefix { $0 != "=" }) }
        var chosen = self.command.pins.initialCluster?.split(separator: ",").map(String.init) ?? present
        if let names = self.command.members?.split(separator: ",").map(String.init) {
            chosen = present.filter { name($0) != host.name && names.contains(name($0)) }
            if names.contains(host.name) { chosen += host.peerURLs.map { "\(host.name)=\($0)" } }
            if let unknown = names.first(where: { !chosen.map(name).contains($0) }) {
                throw CommandError(.usage, "--members: \(unknown) is not one of \(Set(present.map(name)).sorted())")
            }
        }
        guard chosen.map(name).contains(host.name) else {
            throw CommandError(
                .usage,
                "the members are not known, or \(host.name) is not one of them. Give them with --initial-cluster NAME=URL,..., "
                    + "or restore this host alone with --members \(host.name)")
        }
        let excluded = Set(present.map(name)).subtracting(chosen.map(name)).sorted()
        // This host's member may be down. kubeadm's members serve clients at the address of their peer URL.
        let endpoints = present.filter { excluded.contains(name($0)) }
            .map { $0.dropFirst(name($0).count + 1).replacing(#/:[0-9]+$/#, with: ":2379") }.joined(separator: ",")
        let probes = observed.probes + (endpoints.isEmpty ? [] : try await Self.observe(host, at: endpoints).probes)
        let running = excluded.filter { name in probes.contains { $0.name == name && $0.status != nil } }
        guard running.count <= Set(present.map(name)).count / 2 else {
            throw CommandError(
                .unsafe,
                "\(running.joined(separator: ", ")) would keep their quorum, and go on as a second cluster. Restore them too")
        }
        let token = self.command.pins.initialClusterToken ?? "restore-\(self.time)"
        do throws(NewClusterError) {
            let cluster = try NewCluster(
                name: host.name, initialCluster: chosen.sorted().joined(separator: ","), token: token, advertised: host.peerURLs
            )
            return (cluster, excluded)
        } catch {
            throw CommandError(.usage, "\(error) (this host's are \(host.peerURLs.joined(separator: ",")))")
        }
    }

    /// Asks this host's member, and through it the others. The result is empty if none responds.
    private static func observe(_ host: KubeadmHost, at endpoints: String? = nil) async throws -> ObservedCluster {
        let endpoints = endpoints ?? host.etcd.flag("advertise-client-urls") ?? "127.0.0.1:2379"
        guard
            let access = try? EtcdctlOptions.parse(["--endpoints", endpoints]).access(
                environment: { _ in nil }, disk: RealDisk())
        else { return ObservedCluster() }
        let connector = GRPCConnector()
        let probe = ExternalProbe(connector: connector, credentials: access.credentials, timeout: .seconds(2))
        let observed = await probe.observe(access.spec, EtcdClusterStatus())
        await connector.close()
        return observed
    }

    // MARK: Waiting

    private static func waitUntilServing(_ host: KubeadmHost) async throws {
        let (clock, output) = (SystemClock(), Output.standard())
        let deadline = clock.uptime() + self.startTimeout
        func wait(for what: String, remedy: String, until isDone: () async throws -> Bool) async throws {
            output.note("Waiting for \(what)\n")
            while try await !isDone() {
                guard clock.uptime() < deadline else {
                    throw CommandError(.failed, "the data is in place, but \(what) did not come in time. \(remedy)")
                }
                try await clock.sleep(for: .seconds(1))
            }
        }
        try await wait(for: "etcd's start", remedy: "See sudo journalctl -u kubelet, and /var/log/pods") { host.isEtcdRunning }
        try await wait(for: "a quorum, which needs a majority of the hosts", remedy: "Run the same command on the other hosts")
        {
            try await self.observe(host).external?.revision != nil
        }
        guard let server = try StaticPod.read("kube-apiserver", on: LocalHost()),
            let address = server.flag("advertise-address"),
            server.flag("anonymous-auth") != "false"
        else { return output.print(["etcd serves."]) }
        let url = "https://\(address.contains(":") ? "[\(address)]" : address):\(server.flag("secure-port") ?? "6443")/readyz"
        let authority = try LocalHost().read("/etc/kubernetes/pki/ca.crt").map { String(decoding: $0, as: UTF8.self) }
        let credentials = ClientCredentials(certificate: nil, key: nil, authorities: authority)
        try await wait(for: "kube-apiserver's readiness", remedy: "etcd serves. See the API server's log in /var/log/pods") {
            if case .response(200, _) = await HTTPMetricsReader().get(url, as: credentials) { true } else { false }
        }
        output.print(["etcd serves, and kube-apiserver is ready."])
    }

    // MARK: The way back

    static func undo(on host: KubeadmHost, to clusterID: String?, isApproved: Bool) async throws {
        // An interrupted undo may have exchanged the data, and left etcd stopped.
        if isApproved, try LocalHost().exists("\(host.dataDirectory)/member") { try await offThread { try host.start() } }
        guard let kept = try host.dataForUndo(to: clusterID, clusterID: Self.clusterID) else {
            return Output.standard().print(["This host has the data of that cluster already."])
        }
        let pin = Self.clusterID(of: kept).map { " --cluster-id \($0)" } ?? ""
        let watchers =
            "The revision goes back, so clients see no changes until they restart: afterwards, restart the kubelet on every "
            + "other node, and all pods that watch the API."
        let aside = "member.undone-\(SystemClock().now().namePart)"
        guard isApproved else {
            throw CommandError.preview(
                """
                This would restart the control plane on this host with \(kept), and keep the present data as \(aside).
                Writes since the restore are lost. \(watchers)
                A restore with --timeline does not need that. To go on, run this on every restored host:
                  sudo quorate restore-host --undo\(pin) --approve
                """)
        }
        try await offThread { try host.replaceData(with: kept, keepingAs: aside) { Output.standard().note("\($0)\n") } }
        Output.standard().print([
            "\(host.name) has the data from before the restore again. It serves once a majority of the hosts has.",
            "The restored data is in \(host.dataDirectory)/\(aside).", watchers,
        ])
    }
}

extension NewCluster {
    fileprivate var initialCluster: String {
        self.members.flatMap { member in member.peerURLs.map { "\(member.name)=\($0)" } }.joined(separator: ",")
    }
}
