internal import Platform

extension LoadSeries {
    init(_ history: LoadHistory) {
        self.init()
        let interval = Int(self.interval.nanoseconds)
        let times = history.operations.compactMap(\.returned) + history.failures + [history.end]
        let count = (times.max() ?? 0) / interval + 1
        self.writes = Array(repeating: 0, count: count)
        self.reads = self.writes
        self.failures = self.writes
        self.slowestWrites = Array(repeating: .zero, count: count)
        self.slowestReads = self.slowestWrites
        for operation in history.operations {
            guard let returned = operation.returned else { continue }
            let index = returned / interval
            if operation.isWrite {
                self.writes[index] += 1
                self.slowestWrites[index] = max(self.slowestWrites[index], .nanoseconds(returned - operation.invoked))
            } else {
                self.reads[index] += 1
                self.slowestReads[index] = max(self.slowestReads[index], .nanoseconds(returned - operation.invoked))
            }
        }
        for failure in history.failures { self.failures[failure / interval] += 1 }
    }
}

extension LoadHistory.Operation {
    var isWrite: Bool { if case .put = self.input { true } else { false } }
}

/// The times of all responses during the load, in ascending order.
struct ResponseTimes {
    private var writes: [Int]
    private var reads: [Int]

    init(_ history: LoadHistory) {
        func times(_ isWrite: Bool) -> [Int] {
            let answered = history.operations.compactMap { $0.isWrite == isWrite ? $0.returned : nil }
            return ([0, history.end] + answered).sorted()
        }
        self.writes = times(true)
        self.reads = times(false)
    }

    /// The longest time without an answer that touches a span.
    func longestPause(ofWrites: Bool, in span: Range<Int>) -> Int {
        let times = ofWrites ? self.writes : self.reads
        var longest = 0
        for (before, after) in zip(times, times.dropFirst()) where after > span.lowerBound && before < span.upperBound {
            longest = max(longest, after - before)
        }
        return longest
    }
}

extension DrillStepReport {
    /// - Parameter begin: When the step before was over.
    mutating func measure(_ history: LoadHistory, _ responses: ResponseTimes, from begin: Duration) {
        let (begin, start, end) = (Int(begin.nanoseconds), Int(self.start.nanoseconds), Int(self.end.nanoseconds))
        self.withoutWrites = .nanoseconds(responses.longestPause(ofWrites: true, in: start..<max(start, end)))
        self.withoutReads = .nanoseconds(responses.longestPause(ofWrites: false, in: start..<max(start, end)))

        let recovered = self.recovery.map { start + Int($0.nanoseconds) } ?? end
        for operation in history.operations {
            guard let returned = operation.returned, returned >= begin, operation.invoked < end else { continue }
            // What was under way when the fault came, or when all was well again, was slow because of the fault.
            if returned < start {
                self.before.add(operation)
            } else if operation.invoked <= recovered {
                self.during.add(operation)
            } else {
                self.after.add(operation)
            }
        }
    }
}

extension SlowestResponses {
    fileprivate mutating func add(_ operation: LoadHistory.Operation) {
        guard let returned = operation.returned else { return }
        let time = Duration.nanoseconds(returned - operation.invoked)
        if operation.isWrite {
            self.write = max(self.write ?? .zero, time)
        } else {
            self.read = max(self.read ?? .zero, time)
        }
    }
}
