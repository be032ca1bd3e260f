internal import Backups
internal import ClusterAPI
internal import Domain
internal import Platform
internal import Recovery
internal import Runtimes

extension LiveHands {
    typealias Report = @Sendable (ActionProgress) -> Void

    /// Writes the data of the restored cluster's first member. It comes from the snapshot; from the archive too, for any but
    /// the latest target; and from the logs of a lost cluster's members.
    func restore(
        _ member: String, _ uri: String?, _ options: RestoreOptions, _ places: Places, _ report: @escaping Report
    ) async throws {
        let disk = self.disk
        let origin = DataOrigin(source: uri ?? RestoreOptions.leftovers, token: options.token)
        guard let wish = try await self.runtime.needsData(member, of: places.cluster, from: origin) else { return }
        let data = try await blocking {
            let sources = try Self.sources(uri, options, places, disk) { done, total in
                report(ActionProgress(phase: "verifying", done: done, total: total))
            }
            let only = NewCluster.Member(name: member, peerURLs: [wish.place.peerURL])
            let cluster = NewCluster(name: member, members: [only], token: options.token)
            var request = RestoreRequest(
                from: sources.paths, to: wish.directory, target: options.target, cluster: cluster)
            request.lastSeen = options.lastSeen
            request.release = DataVersion(places.cluster.engine.version)
            let result: RestoreReport
            do {
                result = try Restore.run(request, disk: disk, progress: Self.progress(report))
            } catch {
                throw sources.archives.cause(of: error)
            }
            // The member's place keeps the report, not a file beside the directory.
            try? disk.remove("\(wish.directory).report.json")
            var data = result.restored
            data.sources += sources.archives.notes
            return data
        }
        try await self.runtime.fill(member, of: places.cluster, from: origin, with: wish.directory, report: data)
    }

    /// The files to read: the snapshot, and every surviving log of a lost cluster. Those logs do not continue a snapshot of
    /// another cluster, such as one from before an earlier restore.
    private static func sources(
        _ uri: String?, _ options: RestoreOptions, _ places: Places, _ disk: any Disk,
        progress: @escaping (Int64, Int64) -> Void
    ) throws -> (paths: [String], archives: ReadableArchives) {
        guard options.aside.isEmpty else { return (try self.together(options.aside, disk), ReadableArchives()) }
        guard let uri else {
            guard let lost = options.lostCluster else { return ([], ReadableArchives()) }
            let archives = try ReadableArchives(of: lost.id, places, disk)
            return (try self.survivors(lost, disk) + archives.paths, archives)
        }
        let snapshot = try SnapshotLocation.parse(uri).path
        if let data = try MemberData(at: snapshot, disk) {
            // Its own log has what came after its database. For a moment before that, the archive may be needed.
            let isWhole = data.isTable || options.target == .latest
            let archives = try isWhole ? ReadableArchives() : ReadableArchives(of: options.snapshotClusterID, places, disk)
            return ([data.path] + archives.paths, archives)
        }
        let (_, sha256) = try SavedSnapshot.verify(snapshot, disk, takesDatabase: true, progress: progress)
        if let expected = options.sha256, expected != sha256 {
            throw BackupError(.damaged, "\(snapshot): its image has SHA-256 \(sha256), not \(expected) as when it was listed")
        }
        guard let lost = options.lostCluster else {
            guard options.target != .latest else { return ([snapshot], ReadableArchives()) }
            let archives = try ReadableArchives(of: options.snapshotClusterID, places, beside: snapshot, disk)
            return ([snapshot] + archives.paths, archives)
        }
        let survivors = try self.survivors(lost, disk)
        let archives = try ReadableArchives(of: lost.id, places, beside: snapshot, disk)
        let logs = survivors + archives.paths
        let isOfLost = options.snapshotClusterID.isEmpty || options.snapshotClusterID == lost.id
        return (isOfLost || survivors.isEmpty ? [snapshot] + (isOfLost ? logs : []) : logs, archives)
    }

    private static func survivors(_ lost: RestoreOptions.LostCluster, _ disk: any Disk) throws -> [String] {
        try lost.survivors.map { "\($0)/data" }.filter { path in
            guard try disk.stat("\(path)/member/wal") != nil else { return false }
            // Members of an earlier cluster may have come back with their machines: their logs continue nothing.
            return lost.id.isEmpty || LogIdentity.clusterID(ofData: path, disk) == lost.id
        }
    }

    /// Tries a target on a copy, beside the members' data.
    func resolve(_ question: TargetQuestion, _ places: Places, _ report: @escaping Report) async throws -> ResolvedTarget {
        let disk = self.disk
        let scratch = "\(places.cluster.dataDirectory)/.target"
        return try await blocking {
            var snapshots: [String: String] = [:]
            var data: [MemberData] = []
            for uri in question.snapshots {
                let path = try SnapshotLocation.parse(uri).path
                if let found = try MemberData(at: path, disk) { data.append(found) } else { snapshots[path] = uri }
            }
            let paths = snapshots.keys.sorted() + data.map(\.path)
            let isTable = data.contains(where: \.isTable)
            let archives =
                try isTable
                ? ReadableArchives() : ReadableArchives(of: question.clusterID, places, beside: snapshots.keys.min(), disk)
            let logs =
                try question.aside.isEmpty
                ? question.logs.filter { try !isTable && disk.stat($0) != nil } : Self.together(question.aside, disk)
            let request = RestoreRequest(from: paths + archives.paths + logs, to: scratch, target: question.target)
            let found: RestoreReport
            do {
                found = try Restore.resolve(request, disk: disk, progress: Self.progress(report))
            } catch {
                throw archives.cause(of: error)
            }
            let base = found.parts.first { $0.entries == nil }?.file
            // The timing says when that was, and what proves it.
            let meaning = found.time == nil ? found.meaning.map { ": \($0)" } ?? "" : ", the last that is proven to be in time"
            var resolved = ResolvedTarget(
                revision: found.revision, snapshot: base.flatMap { snapshots[$0] },
                words: "revision \(found.revision)\(found.index > 0 ? ", entry \(found.index)" : "")\(meaning)",
                timing: found.time?.sentences ?? [], sources: found.restored.sources + archives.notes)
            resolved.isAuthEnabled = found.isAuthEnabled
            return resolved
        }
    }

    /// A manifest that also says whether authentication is enabled: earlier versions did not write that down.
    func completed(_ manifest: SnapshotManifest) async -> SnapshotManifest {
        guard manifest.contents.isAuthEnabled == nil, let path = try? SnapshotLocation.parse(manifest.uri).path else {
            return manifest
        }
        var manifest = manifest
        let disk = self.disk
        manifest.contents.isAuthEnabled = try? await blocking { try SnapshotInspector.isAuthEnabled(path, disk) }
        return manifest
    }

    /// What a member's data that is restored from holds, or kine's table, as a manifest says it; nil where the path is neither.
    /// All of it is read, and tried on a copy.
    func readData(at uri: String, _ places: Places, _ report: @escaping Report) async throws -> SnapshotManifest? {
        let disk = self.disk
        let cluster = places.cluster.dataDirectory
        return try await blocking {
            let location = try SnapshotLocation.parse(uri)
            guard let data = try MemberData(at: location.path, disk) else { return nil }
            if data.path.hasPrefix("\(cluster)/"), !data.path.hasPrefix("\(cluster)/removed/") {
                throw BackupError(
                    .refused,
                    "it is the cluster's own data, which a restore moves aside first; once quorum is lost, a restore that "
                        + "names no source brings back what the members have"
                )
            }
            let request = RestoreRequest(from: [data.path], to: "\(cluster)/.target")
            let found = try Restore.resolve(request, disk: disk, progress: Self.progress(report))
            let database = try disk.stat(data.isTable ? data.path : "\(data.path)/member/snap/db")
            let labels = SnapshotLabels(
                cluster: "", clusterID: data.isTable ? "" : LogIdentity.clusterID(ofData: data.path, disk) ?? "", member: "",
                takenAt: try database?.modified ?? disk.stat(data.path)?.modified ?? Timestamp(seconds: 0))
            let contents = SnapshotContents(
                revision: found.revision, compactRevision: found.compactRevision, raftIndex: found.index, raftTerm: found.term,
                keys: 0, rows: 0, members: [], isAuthEnabled: found.isAuthEnabled)
            return SnapshotManifest(
                name: location.path.split(separator: "/").last.map(String.init) ?? "", uri: location.uri, labels: labels,
                sizeBytes: database?.size ?? 0, sha256: "", contents: contents, previous: "")
        }
    }

    private static func progress(_ report: @escaping Report) -> ProgressReport {
        { report(ActionProgress(phase: "\($0.step.rawValue)", done: $0.done, total: $0.total)) }
    }
}

/// A member's data that a restore is made from: what an earlier restore moved aside, or any data directory; or kine's table,
/// which is as whole as one.
private struct MemberData {
    var path: String
    /// Whether it is kine's table, which no log of a cluster continues.
    var isTable = false

    /// Nil where the path is neither.
    init?(at path: String, _ disk: any Disk) throws(DiskError) {
        if try KineSource.isOne(path, disk: disk) {
            self.path = path
            self.isTable = true
            return
        }
        guard try disk.stat(path)?.isDirectory == true else { return nil }
        var path = path
        while path.utf8.count > 1, path.utf8.last == UInt8(ascii: "/") { path.removeLast() }
        // What was moved aside is a member's whole place: its data is in a directory of its own there.
        self.path = try disk.stat("\(path)/data/member") == nil ? path : "\(path)/data"
    }
}

/// Runs work that blocks on a thread of its own.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        startThread(named: "restore") { continuation.resume(with: Result { try work() }) }
    }
}
