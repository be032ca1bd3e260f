/// One key of etcd that is put and read, and never deleted, while others may write other keys. No two puts have the same value.
///
/// The order of puts follows from their revisions, so that few others are ever tried.
struct EtcdKeyModel<Key: Hashable & Sendable, Value: Hashable & Sendable>: SequentialModel {
    /// The key as it is stored.
    struct Row: Hashable, Sendable {
        var value: Value
        var createRevision: Int64
        var modRevision: Int64
        var version: Int64

        init(value: Value, createRevision: Int64, modRevision: Int64, version: Int64) {
            self.value = value
            self.createRevision = createRevision
            self.modRevision = modRevision
            self.version = version
        }

        /// The row that a put leaves.
        init(_ value: Value, over previous: Row?, at revision: Int64) {
            self.value = value
            self.createRevision = previous?.createRevision ?? revision
            self.modRevision = revision
            self.version = (previous?.version ?? 0) + 1
        }
    }

    /// What is done to a key.
    enum Input: Hashable, Sendable {
        case get(Key)
        case put(Key, Value)

        var key: Key {
            switch self {
            case .get(let key), .put(let key, _): key
            }
        }
    }

    /// What comes of it.
    struct Output: Hashable, Sendable {
        /// What a get returned, or what a put with `prevKv` replaced.
        var found: Row?
        /// The store's revision; that of a put is its own.
        var revision: Int64
    }

    let initialState: Row?
    private let rows: [Value: Row]
    private let versions: Set<Int64>

    /// - Parameters:
    ///   - row: The key when the history begins.
    ///   - rows: All that anybody saw of the key, by value. It settles which puts of unknown outcome took effect, and when.
    init(from row: Row? = nil, rows: [Value: Row] = [:]) {
        self.initialState = row
        self.rows = rows
        self.versions = Set(rows.values.map(\.version))
    }

    func step(_ state: Row?, _ input: Input, _ output: Output?) -> Row?? {
        if let output, output.found != state { return nil }
        guard case .put(_, let value) = input else { return .some(state) }
        guard let revision = output?.revision else { return self.unanswered(value, over: state) }
        guard revision > state?.modRevision ?? 0 else { return nil }
        return .some(Row(value, over: state, at: revision))
    }

    /// A put that may have taken effect here.
    private func unanswered(_ value: Value, over state: Row?) -> Row?? {
        let least = (state?.modRevision ?? 0) + 1
        guard let row = self.rows[value] else {
            // Nobody saw it: it is of use only where nobody saw any other of that version, and its revision matters to nobody.
            guard !self.versions.contains((state?.version ?? 0) + 1) else { return nil }
            return .some(Row(value, over: state ?? Row(value: value, createRevision: 0, modRevision: 0, version: 0), at: least))
        }
        let created = state.map { $0.createRevision == 0 ? row.createRevision : $0.createRevision } ?? row.modRevision
        let isNext = row.version == (state?.version ?? 0) + 1 && row.modRevision >= least && row.createRevision == created
        return isNext ? .some(row) : nil
    }

    func isReadOnly(_ input: Input, _ output: Output?) -> Bool {
        if case .get = input { true } else { false }
    }

    /// Versions only rise.
    func isTooLate(_ state: Row?, _ input: Input, _ output: Output, before others: () -> [Input]) -> Bool {
        (output.found?.version ?? 0) < (state?.version ?? 0)
    }

    func partition(of input: Input) -> Key { input.key }
}

extension EtcdKeyModel {
    /// Whether all operations were answered, and are linearizable in the order that the versions they found tell: there is no
    /// other, so that no search is needed.
    func explainsInOrder(_ operations: [ClientOperation<Input, Output>]) -> Bool {
        func place(_ operation: ClientOperation<Input, Output>) -> (Int64, Int, Int) {
            (operation.output?.found?.version ?? 0, self.isReadOnly(operation.input, nil) ? 0 : 1, operation.invoked)
        }
        var state = self.initialState
        var latest = Int.min
        for operation in operations.sorted(by: { place($0) < place($1) }) {
            // One that returned before another began cannot come after it.
            guard let output = operation.output, let returned = operation.returned, returned >= latest,
                let after = self.step(state, operation.input, output)
            else { return false }
            state = after
            latest = max(latest, operation.invoked)
        }
        return true
    }
}
