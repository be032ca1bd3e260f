package import KubernetesStorage
internal import Recovery
internal import Platform

/// Deletions that followed each other closely, and so probably have one cause.
package struct DeletionBurst: Sendable {

    /// The revision at which the deletion of each object began.
    package private(set) var revisions: [StorageKey: Int64] = [:]
    private let first: PeriodChanges.Point
    private var last: PeriodChanges.Point

    /// Oldest first. Objects such as pods are left out: on a busy cluster their deletions would join all others.
    static func all(among outcomes: [(key: StorageKey, outcome: PeriodChanges.Outcome)]) -> [DeletionBurst] {
        let deletions = outcomes.compactMap { key, outcome in
            key.resource.hasTurnover ? nil : outcome.deletion.map { (key: key, point: $0) }
        }
        var bursts: [DeletionBurst] = []
        // The contents of a namespace or CRD go some time after its deletion began. An undo of that beginning includes them.
        var containers: [String: (burst: Int, end: Int64)] = [:]
        let ends = Dictionary(
            outcomes.filter(\.key.isContainer).map {
                ($0.key, $0.outcome.change == .terminating ? .max : $0.outcome.last.revision)
            }
        ) { $1 as Int64 }
        for (key, point) in deletions.sorted(by: { ($0.point.revision, $0.key) < ($1.point.revision, $1.key) }) {
            let names = [key.namespace, key.definitionName].compactMap(\.self)
            if let container = names.compactMap({ containers[$0] }).first(where: { point.revision <= $0.end }) {
                bursts[container.burst].revisions[key] = point.revision
                continue
            }
            if bursts.last?.isContinued(at: point) != true { bursts.append(DeletionBurst(first: point, last: point)) }
            bursts[bursts.count - 1].revisions[key] = point.revision
            bursts[bursts.count - 1].last = point
            if let end = ends[key] { containers[key.name] = (bursts.count - 1, end) }
        }
        return bursts
    }

    private func isContinued(at point: PeriodChanges.Point) -> Bool {
        BurstLimit.joins((self.last.revision, self.last.time), (point.revision, point.time))
    }

    package var keys: [StorageKey] { self.revisions.keys.sorted() }

    var period: ReportedPeriod {
        ReportedPeriod(
            firstRevision: self.first.revision, lastRevision: self.last.revision, firstTime: self.first.time?.rfc3339,
            lastTime: self.last.time?.rfc3339)
    }
}
