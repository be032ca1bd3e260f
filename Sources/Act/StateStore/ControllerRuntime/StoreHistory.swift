/// How much of a store's history is kept: remembers which revision was the newest at which time, and says what may go.
struct StoreHistory: Sendable {
    private struct Mark {
        var revision: Int64
        var uptime: Duration
        /// Bytes written until then.
        var written: Int
    }

    /// What is older is dropped.
    let age: Duration
    /// With so many bytes written since a mark, what came before it is dropped though it is younger: busy controllers would
    /// fill a small store before its history is old.
    let bytes: Int
    /// Oldest first.
    private var marks: [Mark] = []
    /// What was last said to compact at. Revision 1 is that of an empty store.
    private var dropped: Int64 = 1

    init(age: Duration, bytes: Int) {
        self.age = age
        self.bytes = bytes
    }

    /// - Returns: The revision to compact at; nil when all of the history is to be kept.
    mutating func note(_ revision: Int64, at uptime: Duration, written: Int) -> Int64? {
        // A store that was replaced by an older one begins anew.
        if let last = self.marks.last, last.revision > revision {
            self.marks = []
            self.dropped = 1
        }
        defer { self.marks.append(Mark(revision: revision, uptime: uptime, written: written)) }
        let (age, bytes) = (self.age, self.bytes)
        let due = self.marks.lastIndex { uptime - $0.uptime >= age || written - $0.written >= bytes }
        guard let due else { return nil }
        let target = self.marks[due].revision
        self.marks.removeSubrange(...due)
        guard target > self.dropped else { return nil }
        self.dropped = target
        return target
    }
}
