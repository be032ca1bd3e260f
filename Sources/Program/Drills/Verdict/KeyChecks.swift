internal import Platform

/// Whether what clients read and replaced of each key is linearizable. Each epoch begins with what is there.
struct KeyChecks {
    /// How many steps one key may take: a second or two.
    private static let budget = 2_000_000

    /// One key in one epoch.
    struct Place: Hashable {
        var epoch: Int
        var key: LoadKey
    }

    /// In the order in which they were first used.
    private(set) var places: [Place] = []
    private var operations: [Place: [LoadHistory.Operation]] = [:]
    private let epochs: [Int]
    /// Of keys with a put of unknown outcome, all that is known.
    private var rows: [LoadKey: [WriteID: LoadModel.Row]] = [:]

    init(_ history: LoadHistory, _ known: KnownRows) {
        self.epochs = history.settledEpochs.map(\.start)
        for operation in history.operations where operation.returned == nil { self.rows[operation.input.key] = [:] }
        for (value, (key, row)) in known.rows where self.rows[key] != nil { self.rows[key]?[value] = row }
        // Of a key that nobody read there is nothing to say.
        let read = Set(history.operations.lazy.filter { !$0.isWrite }.map(\.input.key))
        for operation in history.operations where read.contains(operation.input.key) {
            let key = operation.input.key
            let place = self.place(of: key, at: operation.returned ?? operation.invoked)
            self.add(operation, to: place)
            guard operation.returned == nil else { continue }
            // It may have been sent to the members of the next epoch; on a busy machine time-outs come late.
            let last = self.place(of: key, at: operation.invoked + 5 * Int(DrillClients.timeout.nanoseconds))
            if last != place { self.add(operation, to: last) }
        }
    }

    func place(of key: LoadKey, at time: Int) -> Place {
        Place(epoch: self.epochs.count { $0 < time }, key: key)
    }

    private mutating func add(_ operation: LoadHistory.Operation, to place: Place) {
        if self.operations[place] == nil { self.places.append(place) }
        self.operations[place, default: []].append(operation)
    }

    func check(_ place: Place) -> LinearizabilityVerdict<LoadModel> {
        let operations = self.operations[place] ?? []
        let first = operations.compactMap(\.output).map(\.found).min { $0?.version ?? 0 < $1?.version ?? 0 } ?? nil
        let model = LoadModel(from: first, rows: self.rows[place.key] ?? [:])
        // So it is nearly always, and then there is nothing to search.
        if model.explainsInOrder(operations) { return .linearizable([]) }
        return LinearizabilityChecker(model, budget: Self.budget).check(operations)
    }

    /// The first answer that nothing explains, in a sentence.
    static func text(_ example: LinearizabilityCounterexample<LoadModel>, _ prefix: LoadPrefix) -> String {
        let culprit = example.unplaced.map { example.operations[$0] }.first { $0.returned == example.deadline }
        func text(_ row: LoadModel.Row?) -> String { row.map { "revision \($0.modRevision)" } ?? "nothing" }
        let what = culprit?.isWrite == true ? "write" : "read"
        let time = Duration.nanoseconds(example.deadline).inWords
        let found = text(culprit?.output?.found)
        return "A \(what) of \(prefix.name(example.partition)) at \(time) found \(found) instead of \(text(example.state))."
    }
}
