package import Platform

/// The work queue without its tasks: time is handed in as an uptime.
///
/// A key is in at most one of three places: ready (first come, first served), running, or nowhere. Besides, it may have
/// an alarm that makes it ready later. A key that is added while it runs runs once more afterwards.
///
/// With a ``slowThreshold``, keys that wait for I/O cannot use up the workers. With two workers and 250 ms, let `a` and `b`
/// each wait 5 s for a peer that never responds. Then `c` starts after 250 ms. From their next run on, `a` and `b` start
/// without a worker, and do not delay `c` at all.
package struct WorkQueueState: Sendable {
    /// The result of processing a key.
    package enum Outcome: Sendable, Hashable {
        /// Nothing more to do until the key is added again.
        case done
        /// It succeeded; process it again after this time.
        case again(after: Duration)
        /// It failed; try again after a wait that grows with each failure in a row.
        case failed
    }

    private struct Alarm: Sendable {
        var time: Duration
        var order: UInt64
        var key: String

        func isBefore(_ other: Alarm) -> Bool { (self.time, self.order) < (other.time, other.order) }
    }

    private let concurrency: Int
    private let backoff: Backoff
    private var random: SeededRandom
    /// Keys in the order they became ready; those before `head` were taken.
    private var ready: [String] = []
    private var head = 0
    private var isReady: Set<String> = []
    /// For each running key, whether it was added again meanwhile.
    private var running: [String: Bool] = [:]
    /// By time, then by the order they were set in.
    private var alarms: [Alarm] = []
    private var alarmsByKey: [String: Alarm] = [:]
    private var failures: [String: Int] = [:]
    private var order: UInt64 = 0
    /// When each running key started.
    private var startTimes: [String: Duration] = [:]
    /// The running keys that occupy a worker, oldest first.
    private var workers: [(key: String, since: Duration)] = []
    /// The keys whose last run was slow, and those of them that are ready.
    private var slow: Set<String> = []
    private var slowReady: ArraySlice<String> = []
    /// A run that takes this long frees its worker and continues. Its key needs no worker until a run is faster again.
    /// Nil if every run keeps its worker.
    package var slowThreshold: Duration?

    /// - Parameter concurrency: How many keys may run at once.
    package init(concurrency: Int, backoff: Backoff, seed: UInt64) {
        precondition(concurrency > 0, "a work queue runs at least one key at a time")
        self.concurrency = concurrency
        self.backoff = backoff
        self.random = SeededRandom(seed: seed)
    }

    /// Keys that are ready and wait for their turn.
    package var depth: Int { self.ready.count - self.head + self.slowReady.count }

    var runningCount: Int { self.running.count }

    /// When the next alarm goes off, or a slow run frees its worker for a key that is ready.
    package var nextAlarm: Duration? {
        let alarm = self.alarms.first?.time
        guard self.depth > 0, let threshold = self.slowThreshold, let oldest = self.workers.first else { return alarm }
        let release = oldest.since + threshold
        return min(alarm ?? release, release)
    }

    /// How often in a row the key's processing failed.
    package func failures(of key: String) -> Int { self.failures[key] ?? 0 }

    package mutating func add(_ key: String) {
        if self.running[key] != nil {
            self.running[key] = true
        } else if self.isReady.insert(key).inserted {
            if self.slow.contains(key) { self.slowReady.append(key) } else { self.ready.append(key) }
        }
    }

    /// Adds the key later. Of two alarms for one key the earlier counts.
    package mutating func add(_ key: String, at time: Duration) {
        if let earlier = self.alarmsByKey[key] {
            if earlier.time <= time { return }
            self.alarms.remove(at: self.position(of: earlier))
        }
        self.order += 1
        let alarm = Alarm(time: time, order: self.order, key: key)
        self.alarms.insert(alarm, at: self.position(of: alarm))
        self.alarmsByKey[key] = alarm
    }

    private func position(of alarm: Alarm) -> Int {
        var (low, high) = (0, self.alarms.count)
        while low < high {
            let middle = (low + high) / 2
            if self.alarms[middle].isBefore(alarm) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// The key whose turn it is, now running; nil when none is ready or enough run.
    package mutating func next(now: Duration) -> String? {
        self.soundAlarms(now: now)
        if let threshold = self.slowThreshold { self.workers.removeAll { now - $0.since >= threshold } }
        guard let key = self.assignWorker(now: now) ?? self.slowReady.popFirst() else { return nil }
        self.isReady.remove(key)
        self.running[key] = false
        self.startTimes[key] = now
        return key
    }

    private mutating func assignWorker(now: Duration) -> String? {
        guard self.workers.count < self.concurrency, self.head < self.ready.count else { return nil }
        let key = self.ready[self.head]
        self.head += 1
        if self.head > 64 && self.head * 2 > self.ready.count {
            self.ready.removeFirst(self.head)
            self.head = 0
        }
        self.workers.append((key, now))
        return key
    }

    /// Records how the processing of a running key ended.
    package mutating func complete(_ key: String, _ outcome: Outcome, now: Duration) {
        guard let wasAdded = self.running.removeValue(forKey: key) else {
            preconditionFailure("\(key) finished and was not running")
        }
        self.workers.removeAll { $0.key == key }
        let elapsed = now - (self.startTimes.removeValue(forKey: key) ?? now)
        if let threshold = self.slowThreshold, elapsed >= threshold, outcome != .done {
            self.slow.insert(key)
        } else {
            self.slow.remove(key)
        }
        switch outcome {
        case .done: self.failures[key] = nil
        case .again(let delay):
            self.failures[key] = nil
            self.add(key, at: now + delay)
        case .failed:
            let count = self.failures(of: key) + 1
            self.failures[key] = count
            self.add(key, at: now + self.backoff.delay(after: count, using: &self.random))
        }
        if wasAdded { self.add(key) }
    }

    private mutating func soundAlarms(now: Duration) {
        let due = Array(self.alarms.prefix { $0.time <= now })
        for alarm in due {
            self.alarmsByKey[alarm.key] = nil
            self.add(alarm.key)
        }
        self.alarms.removeFirst(due.count)
    }
}
