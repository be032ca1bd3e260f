internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes
internal import Synchronization
internal import WALArchive

extension LiveObserver {
    /// Nil once the cluster is being created, and for one that adopts running members.
    func earlierMembers(
        of cluster: EtcdCluster, _ configuration: RuntimeConfiguration, among processes: [MemberProcess]
    ) async throws(RuntimeError) -> EarlierMembers? {
        guard cluster.status.clusterID == nil, cluster.status.operation == nil, cluster.spec.bootstrap?.adopt == nil,
            cluster.metadata.deletionTimestamp == nil
        else { return nil }
        var earlier = EarlierMembers()
        // A drill's copy is meant to run beside its original.
        if configuration.runtime != .pods, cluster.metadata.annotations[EtcdCluster.drillCopyAnnotation] == nil {
            for kept in try await self.runtime.records(below: [configuration.dataDirectory])
            where kept.record.cluster == configuration.key && kept.record.uid != configuration.uid {
                // The two sites of a cluster may share a host.
                if cluster.spec.standby != nil, kept.record.controller?.isRunningHere == true { continue }
                let names = kept.members.filter(\.value).keys.sorted()
                guard !names.isEmpty else { continue }
                let directory = kept.path.dropLast(ClusterRecord.fileName.count + 1)
                earlier.running.append("\(names.joined(separator: ", ")) in \(directory)")
            }
        }
        guard cluster.spec.backup != nil, let disk = self.disk else { return earlier }
        for process in processes where process.data == .present && process.pid == nil && !process.isUnreachable {
            earlier.logs[process.place.name] = await RetainedLogs.read(process.place.dataDirectory, on: disk)
        }
        return earlier
    }
}

/// Reads the WALs of stopped members. A cluster that waits is observed every second, so each segment is read only once.
private enum RetainedLogs {
    private struct Key: Hashable, Sendable {
        var path: String
        var info: FileInfo
    }

    /// Reading an agent's files blocks.
    private static let thread = WorkerThread(named: "retained data")
    private static let known = Mutex<[Key: RetainedLog]>([:])
    private static let maxKnown = 1024

    static func read(_ directory: String, on disk: any Disk) async -> RetainedLog? {
        await Self.thread.run { () -> RetainedLog? in
            let log = "\(directory)/member/wal"
            guard let (path, info) = LiveObserver.newestSegment(ofData: directory, on: disk) else { return nil }
            let key = Key(path: path, info: info)
            if let found = Self.known.withLock({ $0[key] }) { return found }
            guard let id = LogIdentity.clusterID(ofData: directory, disk), let last = LogIdentity.lastIndex(ofLog: log, disk)
            else { return nil }
            let found = RetainedLog(clusterID: id, lastIndex: last, writtenAt: info.modified)
            Self.known.withLock { known in
                if known.count >= Self.maxKnown { known = [:] }
                known[key] = found
            }
            return found
        }
    }
}
