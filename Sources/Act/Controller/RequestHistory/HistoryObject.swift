internal import Platform
internal import Resources
internal import StateStore

/// An order or a drill, as far as it matters for how long its object is kept.
protocol HistoryObject: Resource, StoredObject {
    var clusterName: String { get }
    /// When it was over; nil while it is not, and for what is never over, such as a schedule.
    var endedAt: Timestamp? { get }
    /// What it is counted with; nil where no number limits it.
    var series: HistorySeries? { get }
    /// Whether it says where data was moved aside.
    var tellsOfData: Bool { get }
    /// The object as it is once it has waited in vain for its cluster; nil while it waits, and for what waits for ever.
    func ended(at now: Timestamp, without near: String?) -> Self?
}

/// Objects of one cluster that are counted together. What succeeded never has to go for what failed.
enum HistorySeries: String, Sendable, Hashable, CaseIterable {
    case failedSnapshots, removedSnapshots, succeededRestores, failedRestores, drills

    /// So many of each cluster are kept.
    var limit: Int {
        switch self {
        case .failedSnapshots, .succeededRestores, .failedRestores: HistoryLimits.orders
        case .removedSnapshots: HistoryLimits.removedSnapshots
        case .drills: HistoryLimits.drills
        }
    }
}

extension EtcdSnapshot: HistoryObject {
    var clusterName: String { self.spec.clusterRef }
    var isOver: Bool { self.status.phase == .succeeded || self.status.phase == .failed }
    var endedAt: Timestamp? { self.isOver ? self.status.completedAt ?? self.metadata.creationTimestamp ?? .beginning : nil }
    /// The object of a snapshot stays for as long as the snapshot.
    var series: HistorySeries? {
        self.status.phase == .failed ? .failedSnapshots : self.status.artifact == nil ? .removedSnapshots : nil
    }
    var tellsOfData: Bool { false }

    func ended(at now: Timestamp, without near: String?) -> EtcdSnapshot? {
        guard !self.isOver, self.end.map({ $0 <= now }) ?? true else { return nil }
        var snapshot = self
        snapshot.status.phase = .failed
        snapshot.status.completedAt = now
        snapshot.status.reason = OneTimeRequests.Refusal.unknownCluster.rawValue
        snapshot.status.message = OneTimeRequests.waitedInVain(for: self.spec.clusterRef, until: self.end, near: near)
        return snapshot
    }
}

extension EtcdRestore: HistoryObject {
    var clusterName: String { self.spec.clusterRef }
    var endedAt: Timestamp? { self.isOver ? self.status.completedAt ?? self.metadata.creationTimestamp ?? .beginning : nil }
    var series: HistorySeries? { self.status.phase == .succeeded ? .succeededRestores : .failedRestores }
    var tellsOfData: Bool { self.status.report?.movedAside.isEmpty == false }

    func ended(at now: Timestamp, without near: String?) -> EtcdRestore? {
        guard !self.isOver, self.end.map({ $0 <= now }) ?? true else { return nil }
        var restore = self
        restore.status.phase = .failed
        restore.status.completedAt = now
        restore.status.reason = OneTimeRequests.Refusal.unknownCluster.rawValue
        restore.status.message = OneTimeRequests.waitedInVain(for: self.spec.clusterRef, until: self.end, near: near)
        return restore
    }
}

extension EtcdDrill: HistoryObject {
    var clusterName: String { self.spec.clusterRef }
    /// Of a drill that was killed, nobody says that it ended.
    var endedAt: Timestamp? {
        guard self.spec.schedule == nil else { return nil }
        return self.status.completedAt ?? self.status.startedAt.map { $0 + HistoryLimits.longestDrill }
    }
    var series: HistorySeries? { .drills }
    var tellsOfData: Bool { false }
    func ended(at now: Timestamp, without near: String?) -> EtcdDrill? { nil }
}

extension Timestamp {
    fileprivate static var beginning: Timestamp { Timestamp(seconds: 0) }
}
