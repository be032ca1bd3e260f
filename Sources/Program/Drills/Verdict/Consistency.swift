internal import EtcdWire

extension DrillReport {
    /// Notes each promise of etcd that what the clients saw does not keep to. Missing writes are told by themselves, and what
    /// follows from them is not told again.
    mutating func check(_ history: LoadHistory, _ remaining: RemainingKeys?, _ missing: MissingWrites?) {
        let known = KnownRows(history, remaining)
        self.checkRevisions(history)
        self.checkKeys(history, known, missing)
        self.checkWatches(history, known, remaining, missing)
    }

    /// Revisions never go back, not even when older data comes back: a restore skips those that clients may have seen.
    private mutating func checkRevisions(_ history: LoadHistory) {
        let responses = history.operations.map { operation -> RevisionChecker.Response? in
            guard case .returned(let output, let returned) = operation.outcome else { return nil }
            return RevisionChecker.Response(
                invoked: operation.invoked, returned: returned, revision: output.revision, hasWritten: operation.isWrite)
        }
        let found = RevisionChecker.violations(in: responses)
        for violation in found where violation.kind == .stale {
            self.change(at: responses[violation.later]?.returned ?? 0) { $0.revisionsBack += 1 }
        }
        for kind in [RevisionChecker.Violation.Kind.stale, .duplicate, .late] {
            let alike = found.filter { $0.kind == kind }
            guard let first = alike.first, let response = responses[first.later] else { continue }
            self.violations.append(
                "A response at \(seconds(response.returned)) had \(first.description)\(timesMore(alike.count)).")
        }
    }

    /// Each key by itself, and each epoch, is one object that does one thing at a time.
    private mutating func checkKeys(_ history: LoadHistory, _ known: KnownRows, _ missing: MissingWrites?) {
        let checks = KeyChecks(history, known)
        // What was acknowledged, and is gone, explains why others did not find it.
        let gone = Dictionary(grouping: missing?.all ?? [], by: { checks.place(of: $0.key, at: $0.acknowledged) })
        var found: [(time: Int, text: String)] = []
        for place in checks.places {
            switch checks.check(place) {
            case .linearizable: break
            case .undecided:
                let name = history.prefix.name(place.key)
                self.notes.append("The reads of \(name) cannot be checked: too many of its writes have an unknown outcome.")
            case .notLinearizable(let example):
                guard !(gone[place]?.contains { $0.acknowledged < example.deadline } ?? false) else { continue }
                found.append((example.deadline, KeyChecks.text(example, history.prefix)))
            }
        }
        self.violations += found.sorted { ($0.time, $0.text) < ($1.time, $1.text) }.map(\.text)
    }

    private mutating func checkWatches(
        _ history: LoadHistory, _ known: KnownRows, _ remaining: RemainingKeys?, _ missing: MissingWrites?
    ) {
        let events = known.rows.values.sorted { $0.row.modRevision < $1.row.modRevision }
            .map { WatchEvent(kv: history.prefix.write($0.key, $0.row)) }
        guard let log = try? EventLog(events, isWhole: false) else { return }
        let checker = WatchChecker(log)
        let gone = Set(missing?.all.map(\.revision) ?? [])
        var missed: [Int64] = []
        for (index, watch) in history.watches.enumerated() {
            if watch.isAnew {
                let time = seconds(watch.listed)
                let note = "A watch listed the keys again at \(time), because the history that it needed was compacted."
                if !self.notes.contains(note) { self.notes.append(note) }
            }
            let isLast = !history.watches[(index + 1)...].contains { $0.watcher == watch.watcher }
            let found = checker.violations(in: watch.history(history.prefix, until: isLast ? remaining?.revision : nil))
                .filter { !gone.contains($0.revision) }
            let delivered = Set(found.isEmpty ? [] : watch.events.map(\.row.modRevision))
            missed += found.map(\.revision).filter { !delivered.contains($0) }
            let others = Dictionary(grouping: found.filter { delivered.contains($0.revision) }, by: \.guarantee)
            for (guarantee, alike) in others.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                self.violations.append(
                    "A watch was not \(guarantee) at revision \(alike[0].revision): \(alike[0].what)\(timesMore(alike.count)).")
            }
        }
        self.note(missed: missed, history, known)
    }

    private mutating func note(missed: [Int64], _ history: LoadHistory, _ known: KnownRows) {
        guard let first = missed.min() else { return }
        var written: [Int64: Int] = [:]
        for operation in history.operations where operation.isWrite {
            if let revision = operation.output?.revision { written[revision] = operation.returned }
        }
        for revision in missed { self.change(at: written[revision] ?? 0) { $0.missedEvents += 1 } }
        let key = known.rows.values.first { $0.row.modRevision == first }.map { " of \(history.prefix.name($0.key))" } ?? ""
        self.violations.append("A watch did not deliver revision \(first)\(key)\(timesMore(missed.count, "others")).")
    }
}

private func seconds(_ time: Int) -> String { Duration.nanoseconds(time).inWords }

private func timesMore(_ count: Int, _ what: String = "times more") -> String {
    count > 1 ? ", and \(count - 1) \(what)" : ""
}

extension LoadHistory.WatchedKeys {
    /// - Parameter revision: Up to which everything must have come.
    fileprivate func history(_ prefix: LoadPrefix, until revision: Int64?) -> WatchHistory {
        func response(_ revision: Int64, _ events: [WatchEvent] = []) -> WatchResponse {
            WatchResponse(header: ResponseHeader(revision: revision), events: events)
        }
        let request = WatchCreateRequest(key: prefix.start, rangeEnd: prefix.end, startRevision: self.start)
        var responses = self.events.map { response($0.row.modRevision, [WatchEvent(kv: prefix.write($0.key, $0.row))]) }
        // As if the server had said at last how far it had come.
        if let revision { responses.append(response(max(revision, self.events.last?.row.modRevision ?? 0))) }
        return WatchHistory(request, responses: responses)
    }
}

/// What was stored by each write, as far as anybody saw it.
struct KnownRows {
    private(set) var rows: [WriteID: (key: LoadKey, row: LoadModel.Row)] = [:]

    init(_ history: LoadHistory, _ remaining: RemainingKeys?) {
        self.rows.reserveCapacity(history.operations.count)
        for operation in history.operations {
            guard let output = operation.output else { continue }
            if case .put(let key, let value) = operation.input {
                self.rows[value] = (key, LoadModel.Row(value, over: output.found, at: output.revision))
            }
        }
        // Whoever was told the outcome of a write knows best; what others saw is held against it.
        for operation in history.operations {
            if let found = operation.output?.found { self.add(operation.input.key, found) }
        }
        for (key, row) in remaining?.rows ?? [:] { self.add(key, row) }
        for watch in history.watches {
            for event in watch.events { self.add(event.key, event.row) }
        }
    }

    private mutating func add(_ key: LoadKey, _ row: LoadModel.Row) {
        if self.rows[row.value] == nil { self.rows[row.value] = (key, row) }
    }
}
