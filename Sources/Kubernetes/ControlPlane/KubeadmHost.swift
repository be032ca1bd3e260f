package import Backups
package import Platform

/// A kubeadm control-plane host with a local etcd member, whose data can be replaced.
package struct KubeadmHost: Sendable {
    /// What the directories with the data from before a restore are named, before their time.
    private static let keptPrefix = "member.before-"
    private static let manifest = "\(StaticPod.directory)/etcd.yaml"
    /// Where the manifest is while `member/` is exchanged. The kubelet ignores hidden files, so a host that crashes then does
    /// not start etcd without data, which could begin an empty cluster.
    private static let parkedManifest = "\(StaticPod.directory)/.etcd.yaml.restoring"
    /// They cache what they have read from etcd, so they are restarted too.
    private static let clients = ["kube-controller-manager", "kube-scheduler", "kube-apiserver"]

    private let system: any HostSystem
    package let etcd: StaticPod
    package let name: String
    package let peerURLs: [String]
    /// On the host. It may be a mount point.
    package let dataDirectory: String

    /// Nil if the host has no etcd manifest.
    package static func read(on system: any HostSystem) throws(CommandError) -> KubeadmHost? {
        guard let bytes = try system.read(try system.exists(self.manifest) ? self.manifest : self.parkedManifest) else {
            return nil
        }
        let etcd = try StaticPod(bytes, path: self.manifest)
        guard let name = etcd.flag("name"), let urls = etcd.flag("initial-advertise-peer-urls"),
            let directory = etcd.flag("data-dir").flatMap(etcd.hostPath)
        else {
            throw CommandError(
                .failed, "\(self.manifest): needs --name, --initial-advertise-peer-urls, and --data-dir on a hostPath volume")
        }
        guard etcd.flag("wal-dir") == nil, etcd.flag("config-file") == nil,
            !etcd.arguments.contains(where: { $0 == "--force-new-cluster" || $0 == "--force-new-cluster=true" })
        else {
            throw CommandError(
                .unsafe, "\(self.manifest): with --wal-dir, --config-file or --force-new-cluster, use quorate restore-files")
        }
        return KubeadmHost(
            system: system, etcd: etcd, name: name, peerURLs: urls.split(separator: ",").map(String.init),
            dataDirectory: directory)
    }

    /// Where restored data is built: on the file system of the data directory, so that it can be renamed.
    package static func stagingDirectory(in dataDirectory: String) -> String { "\(dataDirectory)/.restore" }

    /// The name for the data that a restore at this time replaces.
    /// - Parameter time: Sorts as the times do.
    static func keptName(at time: String) -> String { self.keptPrefix + time }

    /// The directories with data that restores have replaced, oldest first.
    /// - Parameter includingUndone: Whether to list restored data that was replaced by an undo too.
    func keptData(includingUndone: Bool = false) throws(CommandError) -> [String] {
        guard try self.system.exists(self.dataDirectory) else { return [] }
        let names = try onDisk { () throws(DiskError) in try self.system.disk.list(self.dataDirectory) }
        return names.filter { $0.hasPrefix(includingUndone ? "member." : Self.keptPrefix) }.map {
            "\(self.dataDirectory)/\($0)"
        }
    }

    /// The `member` directory or, after a crash between the two renames of an exchange, the one that was moved aside last.
    func lastUsedData() throws(CommandError) -> String? {
        let member = "\(self.dataDirectory)/member"
        guard try !self.system.exists(member), try self.isInterrupted() else { return member }
        func time(_ path: String) -> Substring { path.dropFirst(member.count).drop { $0 != "-" } }
        return try self.keptData(includingUndone: true)
            .filter { $0.hasPrefix("\(member).before-") || $0.hasPrefix("\(member).undone-") }.max { time($0) < time($1) }
    }

    /// Chooses the data that an undo brings back. It is named by its cluster ID, so that the same command means the same on
    /// every host, and when it is repeated.
    /// - Parameters:
    ///   - wanted: Nil if the user has named none.
    ///   - clusterID: Reads the cluster ID of a `member` directory.
    /// - Returns: Nil if the member has that data already.
    func dataForUndo(to wanted: String?, clusterID: (String) -> String?) throws(CommandError) -> String? {
        if let wanted, clusterID("\(self.dataDirectory)/member") == wanted { return nil }
        let kept = try self.keptData()
        if let chosen = kept.last(where: { wanted == nil ? kept.count == 1 : clusterID($0) == wanted }) { return chosen }
        guard !kept.isEmpty else { throw CommandError(.failed, "\(self.dataDirectory) has no data from before a restore") }
        let choices = kept.map { "\n  --cluster-id \(clusterID($0) ?? "unknown") for \($0)" }.joined()
        throw CommandError(.usage, "choose the data to go back to, the same on every host:\(choices)")
    }

    /// Stops the control plane, makes another directory the member's data, and starts it again. No data is deleted.
    /// - Parameters:
    ///   - source: A `member` directory on the same file system.
    ///   - keptName: The name in the data directory that the present data gets.
    func replaceData(with source: String, keepingAs keptName: String, note: (String) -> Void) throws(CommandError) {
        let (member, kept) = ("\(self.dataDirectory)/member", "\(self.dataDirectory)/\(keptName)")
        guard try !self.system.exists(kept) else { throw CommandError(.unsafe, "\(kept) exists already; try again") }
        if let owner = self.etcd.owner { try self.system.run(["chown", "-R", owner, source]) }
        var pods: [StaticPod] = []
        for name in Self.clients { if let pod = try StaticPod.read(name, on: self.system) { pods.append(pod) } }
        // A kubelet that has reached no API server since it started does not stop a pod whose manifest is gone.
        note("Stopping the kubelet and the control plane's pods")
        try self.system.run(["systemctl", "stop", "kubelet"])
        do throws(CommandError) {
            if try self.system.exists(Self.manifest) { try self.system.move(Self.manifest, to: Self.parkedManifest) }
            try self.stop(pods, grace: .seconds(5))
            try self.stop([self.etcd], grace: .seconds(30))
            try Self.requireUnused(member, on: self.system)
            if try self.system.exists(member) { try self.system.move(member, to: kept) }
            try self.system.move(source, to: member)
        } catch {
            guard (try? self.system.exists(member)) == true, (try? self.start()) != nil else {
                throw CommandError(.failed, "\(error.message)\netcd is stopped on this host. Run this command again.")
            }
            throw error
        }
        note("Starting the kubelet")
        try self.start()
    }

    /// Starts what an interrupted restore has left stopped. Otherwise it changes nothing.
    package func start() throws(CommandError) {
        guard try self.isInterrupted() else {
            try self.system.run(["systemctl", "start", "kubelet"])
            return
        }
        try self.system.move(Self.parkedManifest, to: Self.manifest)
        try KubeletStart(system: self.system).run { self.isEtcdRunning }
    }

    /// Whether a restore has stopped etcd, and has not put its manifest back.
    func isInterrupted() throws(CommandError) -> Bool { try !self.system.exists(Self.manifest) }

    var isEtcdRunning: Bool { self.system.processes().contains(where: self.etcd.runs) }

    private func stop(_ pods: [StaticPod], grace: Duration) throws(CommandError) {
        func running() -> [HostProcess] { self.system.processes().filter { process in pods.contains { $0.runs(process) } } }
        for (force, limit) in [(false, grace), (true, Duration.seconds(30))] {
            for process in running() { self.system.terminate(process, force: force) }
            var waited = Duration.zero
            while waited < limit, !running().isEmpty {
                self.system.sleep(for: .milliseconds(250))
                waited += .milliseconds(250)
            }
        }
        guard let process = running().first else { return }
        throw CommandError(.failed, "\(process.arguments[0]) (PID \(process.pid)) did not exit; no data was changed")
    }

    /// Refuses a `member` directory whose database a process still has open.
    static func requireUnused(_ member: String, on system: any HostSystem) throws(CommandError) {
        let database = "\(member)/snap/db"
        guard try system.exists(database) else { return }
        // An exiting process loses its command line before it closes its files.
        for _ in 0..<40 {
            let isFree = try onDisk { () throws(DiskError) in
                let file = try system.disk.open(database, .readWrite)
                defer { try? file.close() }
                return try file.tryFlock()
            }
            if isFree { return }
            system.sleep(for: .milliseconds(250))
        }
        throw CommandError(.unsafe, "\(database) is in use by another process; no data was changed")
    }
}
