internal import KubernetesStorage
internal import Recovery

/// The deletions that belong to a steady turnover, such as an operator's workflows or the namespaces of CI runs.
///
/// It needs only keys and revisions, so it works with key lists and encrypted values. Similar objects form a series, and a
/// round is the deletions between two creations in it. In `+a +b -a +c -b +d -c …`, each round deletes one object that has
/// outlived one creation. A much larger round, or a much older object, is not routine.
struct RoutineDeletions {
    typealias Entry = (key: StorageKey, outcome: PeriodChanges.Outcome)

    private struct Series: Hashable {
        var resource: APIResource
        var namespace: String
        /// The letters that the names start with; nil for any name.
        var stem: Substring?
    }

    /// The minimum number of rounds that shows a turnover.
    private static let minRounds = 5
    /// The minimum number of deletions of one name that shows a turnover, and not a repeated mistake.
    private static let minRepetitions = 10

    private(set) var keys: Set<StorageKey> = []
    /// Deletions that look routine, but after which nothing was created in their series. An incident may have ended it.
    private(set) var uncertain: Set<StorageKey> = []

    init(among outcomes: [Entry]) {
        var series: [Series: [Entry]] = [:]
        for entry in outcomes where entry.outcome.creation != nil || entry.outcome.deletion != nil {
            let key = entry.key
            if entry.outcome.deletionCount >= Self.minRepetitions { self.keys.insert(key) }
            var id = Series(resource: key.resource, namespace: key.namespace, stem: key.name.prefix(while: \.isLetter))
            series[id, default: []].append(entry)
            // A custom resource is often named after another object, so that the names have nothing in common.
            guard key.resource.kind == nil && entry.outcome.creation != nil || Self.isShortLived(entry.outcome) else {
                continue
            }
            id.stem = nil
            series[id, default: []].append(entry)
        }
        for entries in series.values where entries.count >= Self.minRounds { self.classify(entries) }
    }

    private static func isShortLived(_ outcome: PeriodChanges.Outcome) -> Bool {
        guard let start = outcome.creation, let end = outcome.deletion, start.time != nil, end.time != nil else { return false }
        return BurstLimit.joins((start.revision, start.time), (end.revision, end.time))
    }

    private mutating func classify(_ entries: [Entry]) {
        let creations = entries.compactMap { $0.outcome.creation?.revision }.sorted()
        func creationCount(through revision: Int64) -> Int {
            var (low, high) = (0, creations.count)
            while low < high {
                let middle = (low + high) / 2
                if creations[middle] <= revision { low = middle + 1 } else { high = middle }
            }
            return low
        }
        var rounds: [Int: [(entry: Entry, age: Int)]] = [:]
        for entry in entries {
            guard let deletion = entry.outcome.deletion else { continue }
            let round = creationCount(through: deletion.revision)
            rounds[round, default: []].append((entry, round - creationCount(through: entry.outcome.creation?.revision ?? 0)))
        }
        guard rounds.count >= Self.minRounds else { return }
        // Each round is one sample, so that a mass deletion does not become the norm.
        let maxSize = Self.limit(of: rounds.values.map(\.count))
        let maxAge = Self.limit(of: rounds.values.compactMap { $0.map(\.age).max() })
        for (round, deletions) in rounds where deletions.count <= maxSize {
            for ((key, outcome), age) in deletions where age <= maxAge {
                if round < creations.count || Self.isShortLived(outcome) {
                    self.keys.insert(key)
                } else {
                    self.uncertain.insert(key)
                }
            }
        }
    }

    /// The largest value that is still ordinary: a little over twice the median.
    private static func limit(of samples: [Int]) -> Int { 2 * samples.sorted()[samples.count / 2] + 2 }
}
