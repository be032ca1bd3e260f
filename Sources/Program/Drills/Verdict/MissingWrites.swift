/// Acknowledged writes that the cluster does not have: neither them nor a later write of their key.
struct MissingWrites {
    struct Write {
        var key: LoadKey
        var value: WriteID
        var revision: Int64
        var acknowledged: Int
        /// When it showed that older data had come back; when it was acknowledged, if that never showed.
        var noticed: Int
    }

    /// In the order in which they were acknowledged.
    private(set) var all: [Write] = []
    /// Those that are missing though nobody wished to go back to before them.
    private(set) var lost: [Write] = []

    init(_ history: LoadHistory, _ remaining: RemainingKeys) {
        var shared: [LoadKey: [LoadHistory.Operation]] = [:]
        for operation in history.operations {
            guard case .put(let key, let value) = operation.input, operation.returned != nil else { continue }
            switch key {
            case .own: if remaining.rows[key]?.value != value { self.add(operation) }
            case .shared: shared[key, default: []].append(operation)
            }
        }
        for (key, puts) in shared { self.findMissing(puts, remaining.rows[key]?.version ?? 0) }
        self.all.sort { ($0.acknowledged, $0.revision) < ($1.acknowledged, $1.revision) }

        let epochs = history.settledEpochs
        self.noteWhenNoticed(history, epochs)
        self.lost = self.all.filter { write in
            !epochs.contains { $0.kept < write.acknowledged && write.acknowledged <= $0.start }
        }
    }

    private mutating func add(_ put: LoadHistory.Operation) {
        guard case .put(let key, let value) = put.input, case .returned(let output, let time) = put.outcome else { return }
        self.all.append(Write(key: key, value: value, revision: output.revision, acknowledged: time, noticed: time))
    }

    /// Versions of a key only rise: one that was acknowledged is missing when a later put finds an older one there.
    private mutating func findMissing(_ puts: [LoadHistory.Operation], _ remaining: Int64) {
        let later = puts.sorted { $0.invoked < $1.invoked }
        // The lowest version that each put, or any after it, found; and in the end what remains.
        var lowest = [remaining]
        for put in later.reversed() { lowest.append(min(lowest.last ?? 0, put.output?.found?.version ?? 0)) }
        lowest.reverse()
        for put in puts {
            guard let returned = put.returned else { continue }
            var (low, high) = (0, later.count)
            while low < high {
                let middle = (low + high) / 2
                if later[middle].invoked > returned { high = middle } else { low = middle + 1 }
            }
            if lowest[low] < (put.output?.found?.version ?? 0) + 1 { self.add(put) }
        }
    }

    /// Older data came back when an epoch began, or before somebody found less than had been acknowledged.
    private mutating func noteWhenNoticed(_ history: LoadHistory, _ epochs: [LoadHistory.Epoch]) {
        guard !self.all.isEmpty else { return }
        let missing = Dictionary(self.all.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
        var times = epochs.map(\.start)
        for operation in history.operations {
            guard let write = missing[operation.input.key], operation.invoked > write.acknowledged,
                let output = operation.output, output.found?.modRevision ?? 0 < write.revision
            else { continue }
            times.append(operation.returned ?? operation.invoked)
        }
        times.sort()
        var next = 0
        for index in self.all.indices {
            while next < times.count, times[next] <= self.all[index].acknowledged { next += 1 }
            if next < times.count { self.all[index].noticed = times[next] }
        }
    }
}
