internal import EtcdFiles
internal import EtcdWire
package import Platform

/// The end of a stopped member's WAL.
///
/// A WAL records a commit index only after the fact, so the last acknowledged writes may lie beyond it. They are found as Raft
/// defines them: by the entries that a majority has.
package struct LogTail: Sendable {
    /// The index of the last entry of each term.
    private var ends: [UInt64: UInt64]
    private var commit: UInt64

    package init(ends: [UInt64: UInt64], commit: UInt64) {
        self.ends = ends
        self.commit = commit
    }

    /// Reads as few segments as cover everything after the commit index. Blocks.
    package static func read(_ log: String, disk: any Disk) throws -> LogTail {
        let segments = try LogReader.segments(log, disk: disk)
        for start in segments.indices.reversed() {
            var cursor = LogReader.cursor(log, segments: Array(segments[start...]), disk: disk)
            var runs: [(term: UInt64, first: UInt64, last: UInt64)] = []
            var commit: UInt64 = 0
            while let item = try cursor.next() {
                switch item.kind {
                case .entry(let entry):
                    // An entry replaces the one at its index, and all later ones.
                    while let run = runs.last, run.first >= entry.index { runs.removeLast() }
                    if let run = runs.last {
                        runs[runs.count - 1].last = run.term == entry.term ? entry.index : min(run.last, entry.index - 1)
                    }
                    if runs.last?.term != entry.term { runs.append((entry.term, entry.index, entry.index)) }
                case .snapshot(let snapshot) where snapshot.index > runs.last?.last ?? 0:
                    runs = [(snapshot.term, snapshot.index, snapshot.index)]
                case .state(let state): commit = max(commit, state.commit)
                default: break
                }
            }
            guard start == 0 || runs.first?.first ?? .max <= commit && commit <= runs.last?.last ?? 0 else { continue }
            return LogTail(ends: Dictionary(runs.map { ($0.term, $0.last) }) { $1 }, commit: commit)
        }
        throw ArchiveError("\(log): there is no WAL segment")
    }

    private var last: (term: UInt64, index: UInt64) { self.ends.max { $0.key < $1.key }.map { ($0.key, $0.value) } ?? (0, 0) }

    /// The last entry that may have been acknowledged, and a member that has it.
    ///
    /// For example, three WALs of one term end at 12, 11 and 9: the result is 11. If the third cannot be read, it may have
    /// entry 12 or not, and there is no result.
    /// - Parameter tails: Those of the voters that could be read, by the member's name.
    package static func lastCommitted(in tails: [String: LogTail], voters: Int) -> (index: UInt64, member: String)? {
        let (quorum, all) = (voters / 2 + 1, Array(tails.values))
        guard all.count >= quorum, all.count <= voters,
            let newest = tails.sorted(by: { $0.key < $1.key }).max(by: { $0.value.last < $1.value.last })
        else { return nil }
        func lastIndex(heldBy count: Int) -> UInt64 {
            // The most up-to-date log of a majority has every committed entry.
            let shared = newest.value.ends.map { term, end -> UInt64 in
                let held = all.map { $0.ends[term] ?? 0 }.sorted(by: >)[count - 1]
                // A later leader that lacks an entry proves that it was not committed in its term.
                return all.filter { $0.last.term > term }.reduce(min(end, held)) { min($0, $1.ends[term] ?? 0) }
            }
            return (shared + all.map(\.commit)).max() ?? 0
        }
        let index = lastIndex(heldBy: quorum)
        return index == lastIndex(heldBy: quorum - (voters - all.count)) ? (index, newest.key) : nil
    }
}
