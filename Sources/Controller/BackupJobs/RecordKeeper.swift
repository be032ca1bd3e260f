package import BackupAccess
internal import Backups
package import ClusterState
package import MemberAccess
internal import PlanningCore
internal import Platform
public import Resources
public import Runtimes
internal import StateStore
internal import Synchronization
internal import WALArchive

extension ClusterRecord {
    /// - Parameter authorities: As the controller stores them.
    public init(_ cluster: EtcdCluster, authorities: String?) {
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
        (status.operation, status.restart, status.lastRestore) = (
            self.status.operation, self.status.restart, self.status.lastRestore
        )
        status.completedRestores = self.status.completedRestores
        status.operation?.details[progressDetail] = nil
        status.hibernation = self.status.hibernation
        status.standby = self.status.standby.map { _ in StandbyStatus() }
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

/// What was last written to backup stores, by cluster: a bucket is not read at each look, and one that is away gets one record
/// at a time.
final class SentRecords: Sendable {
    struct Sent: Hashable {
        var record: ClusterRecord
        var place: BackupLocation
    }

    private struct Seen {
        var sent: Sent?
        var isOut = false
        /// Nil unless the last write failed: what it was, when it failed as an uptime, and how often in a row.
        var failure: (wanted: Sent, at: Duration, count: Int)?
    }

    private static let backoff = Backoff(base: .seconds(5), cap: .seconds(300))

    private let seen = Mutex<[String: Seen]>([:])

    /// Whether to write this now. Then ``end(_:isKept:now:)`` says what came of it.
    func begin(_ wanted: Sent, now: Duration) -> Bool {
        self.seen.withLock { all in
            let seen = all[wanted.record.uid] ?? Seen()
            guard !seen.isOut, seen.sent != wanted else { return false }
            if let failure = seen.failure {
                // A record that has changed, or goes to another store, waits only the shortest delay.
                let delay = Self.backoff.longestDelay(after: failure.wanted == wanted ? failure.count : 1)
                guard now - failure.at >= delay else { return false }
            }
            all[wanted.record.uid, default: Seen()].isOut = true
            return true
        }
    }

    func end(_ wanted: Sent, isKept: Bool, now: Duration) {
        self.seen.withLock { all in
            let before = all[wanted.record.uid] ?? Seen()
            all[wanted.record.uid] =
                isKept ? Seen(sent: wanted) : Seen(sent: before.sent, failure: (wanted, now, (before.failure?.count ?? 0) + 1))
        }
    }
}

/// Writes each cluster's ``ClusterRecord``, which `quorate run --recover` reads.
package struct RecordKeeper: Sendable {
    let runtime: any Runtime
    let authorities: any CertificateReader
    let stores: StoreAccess
    private let sentRecords = SentRecords()

    package init(runtime: any Runtime, authorities: any CertificateReader, stores: StoreAccess) {
        self.runtime = runtime
        self.authorities = authorities
        self.stores = stores
    }

    /// Keeps beside the members, and beside their snapshots, what a new controller needs if this one's memory is lost.
    package func keepRecord(of cluster: EtcdCluster, _ observed: ObservedCluster) async {
        let places = ClusterPaths(cluster)
        // On Kubernetes everything of a cluster is in Kubernetes. A deleted one is not to be taken over.
        guard cluster.metadata.deletionTimestamp == nil, places.cluster.pods == nil,
            !observed.processes.isEmpty || observed.runtimeFailure != nil
        else { return }
        // Without the authorities it would be half a record.
        guard let authorities = try? await self.authorities.stored(of: cluster) else { return }
        let own = ClusterRecord(cluster, authorities: authorities.isEmpty ? nil : authorities)
        guard let record = await self.runtime.completed(own, of: places.cluster) else { return }
        do throws(RuntimeError) { try await self.runtime.keep(record, of: places.cluster) } catch {
            // Another controller has the cluster, and archives its log. A full disk is reported by others.
            if error.code == .refused { return await self.stores.archives.end(cluster.storeKey) }
        }
        guard observed.runtimeFailure == nil, cluster.spec.backup != nil, let listing = observed.snapshots,
            !listing.snapshots.isEmpty, listing.conflict == nil
        else { return }
        let sent = SentRecords.Sent(record: record, place: places.backups)
        guard self.sentRecords.begin(sent, now: self.stores.clock.uptime()) else { return }
        let store = self.stores.store(places.backups)
        // Every step of a restore changes the record, and clients have no cluster meanwhile.
        let isUrgent = places.backups.isInBucket && cluster.status.operation?.type == .restore
        await self.stores.listings.wait(atMost: isUrgent ? .zero : .milliseconds(250)) {
            let kept: Void? = try? await store.keep(record.fileBytes, of: places.snapshotOwner.boundWriter)
            self.sentRecords.end(sent, isKept: kept != nil, now: self.stores.clock.uptime())
        }
    }
}
