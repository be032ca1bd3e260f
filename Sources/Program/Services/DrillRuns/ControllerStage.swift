package import Client
internal import ClusterState
package import Drills
package import EtcdWire
internal import Glibc
package import Platform
package import Resources
package import Runtimes

/// A cluster of a running controller, as a drill acts on it.
package struct ControllerStage: DrillStage {
    package let client: ControllerClient
    package let name: String
    package let clock: any WallClock
    package let disk: RealDisk
    package let members: DrillConnector
    /// The directory of a local copy; nil for any other cluster.
    package let directory: DrillDirectory?
    /// Injects faults if the drill runs inside the controller. Without it, members must be processes of this host.
    package var runtime: (any Runtime)?
    let site = ActiveSite()

    /// How long the controller may be out of reach before the drill is given up.
    private static let timeout: Duration = .seconds(20)
    static let longestRestore: Duration = .seconds(900)

    package init(
        client: ControllerClient, name: String, clock: any WallClock, disk: RealDisk, members: DrillConnector,
        directory: DrillDirectory?, runtime: (any Runtime)? = nil
    ) {
        self.client = client
        self.name = name
        self.clock = clock
        self.disk = disk
        self.members = members
        self.directory = directory
        self.runtime = runtime
    }

    package var connector: any EtcdConnector { self.members }

    /// Runs a drill, and closes its connections to the members.
    /// - Parameter note: Receives progress, line by line.
    package func run(
        _ spec: EtcdDrillSpec, isCopy: Bool, source: String, note: @escaping @Sendable (String) -> Void
    ) async throws -> DrillReport {
        let seed = UInt64(truncatingIfNeeded: self.clock.now().nanoseconds)
        let drill = Drill(spec, on: self, isCopy: isCopy, clock: self.clock, seed: seed) { note(DrillView.line($0)) }
        do {
            let report = try await drill.run(source: source)
            await self.members.close()
            return report
        } catch {
            await self.members.close()
            throw error
        }
    }

    package func cluster() async throws -> EtcdCluster {
        let start = self.clock.uptime()
        while true {
            do {
                let cluster = try await self.client.get(EtcdCluster.self, self.activeName)
                try await self.members.prepare(for: cluster, self.client, now: self.clock.now())
                return cluster
            } catch is CommandError where self.clock.uptime() - start < Self.timeout {
                // A machine that is busy with a drill may keep its controller waiting.
                try await self.clock.sleep(for: .milliseconds(100))
            }
        }
    }

    /// Edits a copy's file; of a cluster that people use, the object.
    package func change(_ change: @escaping @Sendable (inout EtcdClusterSpec) -> Void) async throws {
        var cluster = try await self.cluster()
        if let directory {
            change(&cluster.spec)
            return try Self.write(cluster, to: directory.spec, self.disk)
        }
        while true {
            change(&cluster.spec)
            do {
                _ = try await self.client.replace(cluster)
                return
            } catch let error as RefusedRequest where error.code == 409 {
                cluster = try await self.cluster()
            }
        }
    }

    /// Puts a spec file in place whole.
    package static func write(_ clusters: EtcdCluster..., to path: String, _ disk: RealDisk) throws {
        // They are in the drill's own directory.
        for store in clusters.compactMap({ $0.spec.backup?.store.directory?.path }) { try disk.makeDirectory(store) }
        let file = try disk.open("\(path).new", .create)
        try file.truncate(to: 0)
        try file.write(Array(clusters.map { $0.specDocument.yaml() }.joined(separator: "---\n").utf8), at: 0)
        try file.close()
        try disk.rename("\(path).new", to: path)
    }

    package func restore(to target: RestoreTarget) async throws {
        var restore = EtcdRestore(metadata: ObjectMeta(name: ""), spec: EtcdRestoreSpec(clusterRef: self.activeName))
        restore.spec.source = RestoreSource(target: target)
        restore.spec.approved = true
        let timeout = Self.longestRestore + ((try? await self.cluster())?.status.allowance.transfer ?? .zero)
        let made = try await self.client.create(restore, for: self.activeName, at: self.clock.now())
        let start = self.clock.uptime()
        while true {
            let seen = try await self.client.get(EtcdRestore.self, made.metadata.name)
            switch seen.status.phase {
            case .succeeded: return
            case .failed: throw DrillError(.failed, "the restore failed: \(seen.status.message)")
            default:
                guard self.clock.uptime() - start < timeout else {
                    throw DrillError(.failed, "the restore did not finish: \(seen.status.message)")
                }
                try await self.clock.sleep(for: .milliseconds(100))
            }
        }
    }

    package func signal(_ signal: MemberSignal, to member: MemberStatus) async throws {
        if let runtime, signal == .kill {
            return try await runtime.stop(member.name, of: ClusterPaths(try await self.cluster()).cluster, grace: .zero)
        }
        let number =
            switch signal {
            case .kill: SIGKILL
            case .pause: SIGSTOP
            case .resume: SIGCONT
            }
        try MemberProcesses().signal(number, on: member.dataDirectory)
    }

    package func loseDisk(of member: MemberStatus) async throws {
        if let runtime, case let cluster = try await self.cluster(), cluster.isDrillCopy {
            // The controller restarts a killed member, and the data of one that runs cannot be moved.
            for attempt in 1... {
                try await self.signal(.kill, to: member)
                do throws(RuntimeError) {
                    _ = try await runtime.retire(member.name, of: ClusterPaths(cluster).cluster, label: "drill")
                    return
                } catch {
                    guard error.code == .refused, attempt < 5 else { throw error }
                }
            }
        }
        guard let directory, member.dataDirectory.hasPrefix(directory.path + "/") else {
            throw DrillError(.refused, "\(member.dataDirectory) does not belong to a copy: a drill never removes data in use")
        }
        try self.disk.removeTree(member.dataDirectory)
    }

    package func decisions(since time: Timestamp) async throws -> [ControllerDecision] {
        if let directory { return try ControllerLog.decisions(in: InputFile.read(directory.log), since: time) }
        return try await self.client.events(kind: EtcdCluster.kind, name: self.name)
            .filter { $0.lastSeen >= time }.sorted { $0.lastSeen < $1.lastSeen }
            .map { .init(time: $0.lastSeen, action: $0.reason, why: $0.message, isWarning: $0.type == .warning) }
    }
}

/// What a controller's log, in JSON lines, says of its decisions.
enum ControllerLog {
    static func decisions(in bytes: [UInt8], since time: Timestamp) -> [ControllerDecision] {
        bytes.split(separator: UInt8(ascii: "\n")).compactMap { line in
            guard let node = try? Node.read(json: Array(line)), let message = node["msg"]?.string, node["cluster"] != nil,
                let when = node["ts"]?.string.flatMap({ Timestamp(rfc3339: $0) }), when >= time
            else { return nil }
            let isWarning = ["warning", "error", "critical"].contains(node["level"]?.string)
            if let why = node["why"]?.string { return .init(time: when, action: message, why: why, isWarning: isWarning) }
            // The reason of an event is one word, which its line repeats: `MemberAdded: orders-4 joined as a learner.`
            guard let reason = node["reason"]?.string, !reason.contains(" ") else { return nil }
            return .init(time: when, action: reason, why: String(message.trimmingPrefix("\(reason): ")), isWarning: isWarning)
        }
    }
}
