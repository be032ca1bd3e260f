internal import Backups
package import ClusterState
internal import Platform
package import Resources
package import Runtimes
internal import StateStore
internal import WALArchive

extension ClusterRecord {
    /// - Parameter authorities: As the controller stores them.
    package init(_ cluster: EtcdCluster, authorities: String?) {
        self.init(
            cluster: "\(cluster.metadata.namespace)/\(cluster.metadata.name)", uid: cluster.metadata.uid,
            term: cluster.metadata.annotations[termAnnotation].flatMap { Int64($0) } ?? 0,
            object: String(decoding: cluster.asRecorded.storedBytes(), as: UTF8.self), authorities: authorities)
    }
}

extension EtcdCluster {
    /// The object without what any controller sees by itself, so that a steady cluster's record stays as it is.
    var asRecorded: EtcdCluster {
        var cluster = self.declared
        var status = EtcdClusterStatus()
        status.clusterID = self.status.clusterID
        status.token = self.status.token
        status.defaults = self.status.defaults
        (status.operation, status.restart, status.lastRestore) = (
            self.status.operation, self.status.restart, self.status.lastRestore
        )
        status.completedRestores = self.status.completedRestores
        status.leftBehind = self.status.leftBehind
        status.acceptedRequests = self.status.acceptedRequests
        status.operation?.details[progressDetail] = nil
        status.hibernation = self.status.hibernation
        status.standby = self.status.standby.map { _ in StandbyStatus() }
        status.site = self.status.site
        status.lastMemberNumber = self.status.lastMemberNumber
        // Without it old members would pass for lost ones of this cluster, and their data for what a restore must bring back.
        status.adoption = self.status.adoption
        status.adoption?.clientsLeft = []
        for index in status.adoption?.members.indices ?? 0..<0 { status.adoption?.members[index].clients = [] }
        status.backup.lastScheduledTime = self.status.backup.lastScheduledTime
        status.maintenance = self.status.maintenance
        status.members = self.status.members.map { seen in
            var member = MemberStatus(name: seen.name)
            member.id = seen.id
            // One that a restore has left behind must not be started after a recovery either.
            if seen.state == .removing, seen.id.isEmpty { member.state = .removing }
            member.engine = seen.engine
            member.version = seen.version
            member.endpoint = seen.endpoint
            member.peerURL = seen.peerURL
            member.host = seen.host
            member.dataDirectory = seen.dataDirectory
            return member
        }
        cluster.status = status
        return cluster
    }
}

/// Writes a cluster's ``ClusterRecord``, which `quorate run --recover` reads.
package struct RecordKeeper: Sendable {
    private struct Upload: Equatable {
        var record: ClusterRecord
        var store: BackupLocation
    }

    private static let backoff = Backoff(base: .seconds(5), cap: .seconds(300))

    private let runtime: any Runtime
    private let authorities: any CertificateReader
    private let stores: StoreAccess
    /// Its result is how many uploads in a row have failed.
    private let upload: PeriodicTask<Upload, Int>

    package init(runtime: any Runtime, authorities: any CertificateReader, stores: StoreAccess) {
        self.runtime = runtime
        self.authorities = authorities
        self.stores = stores
        self.upload = PeriodicTask(in: stores.workers)
    }

    /// Writes what a new controller needs if this one's state is lost.
    package func run(_ target: BackgroundWork.RecordTarget, for cluster: EtcdCluster, _ paths: ClusterPaths) async {
        // Without the CAs it would be half a record.
        guard let authorities = try? await self.authorities.stored(of: cluster) else { return }
        let own = ClusterRecord(cluster, authorities: authorities.isEmpty ? nil : authorities)
        guard let record = await self.runtime.completed(own, of: paths.cluster) else { return }
        do throws(RuntimeError) { try await self.runtime.keep(record, of: paths.cluster) } catch {
            // Another controller has the cluster, and archives its WAL. A full disk is reported by others.
            if error.code == .refused {
                await self.stores.archives.end(cluster.storeKey)
                return
            }
        }
        guard target == .membersAndStore else { return }
        // Every step of these changes the record, and an upload takes five round trips. Meanwhile clients have no cluster, or one
        // with too few members.
        let isUrgent = paths.backups.isInBucket && [.restore, .scaleUp].contains(cluster.status.operation?.type)
        await self.upload.startIfDue(
            for: Upload(record: record, store: paths.backups), waitingAtMost: isUrgent ? .zero : .milliseconds(250)
        ) { failures in
            do {
                try await self.stores.store(paths.backups).keep(record.fileBytes, of: paths.snapshotOwner.boundWriter)
                return (0, .onChange)
            } catch {
                let count = (failures ?? 0) + 1
                return (count, .after(Self.backoff.longestDelay(after: count), atLeast: Self.backoff.longestDelay(after: 1)))
            }
        }
    }
}
