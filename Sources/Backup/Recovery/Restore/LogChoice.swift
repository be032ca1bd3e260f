/// Chooses the survivor's log that a restore uses, and the logs that have the entries before it.
enum LogChoice {

    /// A stretch of entries, and the log that it is read from.
    struct Part: Sendable, Hashable {
        var log: Int
        var first: UInt64
        var last: UInt64

    }

    struct Choice: Sendable, Hashable {
        /// The chosen log.
        var log: Int
        /// Where the entries are read from, oldest first; the last part is of `log`.
        var parts: [Part]
        /// Every entry up to here is known to have been committed.
        var commit: UInt64
    }

    enum Refusal: Error, Sendable, Hashable {
        /// A log knows an entry to be committed that the chosen one has of another term, or lacks.
        case contradiction(log: Int, other: Int, index: UInt64)
    }

    /// Chooses the log whose last entry has the highest term, and of several the longest. Raft elects only a leader that has
    /// all committed entries, so its entries of a later term replace those of others at the same index. The highest index
    /// alone proves nothing: it may be that of a leader that was cut off.
    static func choose(_ logs: [LogStretch]) throws(Refusal) -> Choice? {
        let usable = logs.indices.filter { !logs[$0].runs.isEmpty }
        let best = usable.max { left, right in
            let (a, b) = (logs[left], logs[right])
            if a.lastTerm != b.lastTerm { return a.lastTerm < b.lastTerm }
            if a.lastIndex != b.lastIndex { return a.lastIndex < b.lastIndex }
            if (a.damage == nil) != (b.damage == nil) { return a.damage != nil }
            if a.firstIndex != b.firstIndex { return a.firstIndex > b.firstIndex }
            return left > right
        }
        guard let best else { return nil }
        var commit: UInt64 = 0
        for other in usable {
            let index = min(logs[other].commit, logs[other].lastIndex)
            guard index >= logs[other].firstIndex else { continue }
            commit = max(commit, index)
            guard index >= logs[best].firstIndex, logs[best].term(at: index) != logs[other].term(at: index) else { continue }
            throw .contradiction(log: best, other: other, index: index)
        }
        return Choice(log: best, parts: self.parts(logs, best, usable), commit: commit)
    }

    /// Goes back from the chosen log through others, as long as they are the same where they meet: two logs with an entry of
    /// one index and term are the same up to it.
    private static func parts(_ logs: [LogStretch], _ best: Int, _ usable: [Int]) -> [Part] {
        var parts = [Part(log: best, first: logs[best].firstIndex, last: logs[best].lastIndex)]
        while let head = parts.first, head.first > 1 {
            let next = logs[head.log]
            let earlier = usable.filter { index in
                let log = logs[index]
                guard log.firstIndex < head.first, log.lastIndex >= head.first - 1 else { return false }
                let meet = min(log.lastIndex, next.lastIndex)
                if meet >= head.first, let term = log.term(at: meet), term == next.term(at: meet) { return true }
                if let term = log.term(at: head.first), term == next.term(at: head.first) { return true }
                // What both do not have is the same where it was committed.
                return log.commit >= head.first - 1
            }
            guard let reach = earlier.min(by: { (logs[$0].firstIndex, $0) < (logs[$1].firstIndex, $1) }) else { break }
            parts.insert(Part(log: reach, first: logs[reach].firstIndex, last: head.first - 1), at: 0)
        }
        return parts
    }
}
