@testable import Drills
import Platform
import Testing

/// One key that clients put and get at the same time, some of whose answers are lost.
@Suite("One key of etcd")
struct EtcdKeyModelTests {
    private typealias Model = EtcdKeyModel<String, Int>
    private typealias Operation = ClientOperation<Model.Input, Model.Output>

    /// What clients saw of a key that keeps its promises, and all rows that any of them saw.
    private struct Run {
        var operations: [Operation] = []
        var rows: [Int: Model.Row] = [:]

        init(seed: UInt64, losingAnswers share: Double) {
            var random = SeededRandom(seed: seed)
            var revision: Int64 = 1
            var row: Model.Row?
            for number in 0..<60 {
                // Each takes effect at its own time, others begin and end around it.
                let time = number * 10
                let invoked = time - Int.random(in: 1...25, using: &random)
                let returned = time + Int.random(in: 1...25, using: &random)
                revision += Int64.random(in: 1...3, using: &random)
                let isPut = random.chance(0.5)
                let isLost = isPut && random.chance(share)
                var operation = Operation(client: number, input: isPut ? .put("k", number) : .get("k"), invoked: invoked)
                if !isLost { operation.outcome = .returned(Model.Output(found: row, revision: revision), at: returned) }
                if !isLost, let row { self.rows[row.value] = row }
                if isPut, !isLost || random.chance(0.5) { row = Model.Row(number, over: row, at: revision) }
                if isPut, !isLost { self.rows[number] = row }
                self.operations.append(operation)
            }
        }

        /// The same with an answer older than one that came before it was asked for.
        func withStaleRead() -> [Operation]? {
            var operations = self.operations
            for (index, operation) in operations.enumerated().reversed() {
                let before = operations.filter { $0.returned ?? .max < operation.invoked }.compactMap(\.output).map(\.found)
                guard case .get = operation.input, case .returned(var output, let returned) = operation.outcome,
                    let oldest = before.min(by: { $0?.version ?? 0 < $1?.version ?? 0 }),
                    before.contains(where: { $0?.version ?? 0 > oldest?.version ?? 0 })
                else { continue }
                output.found = oldest
                operations[index].outcome = .returned(output, at: returned)
                return operations
            }
            return nil
        }
    }

    @Test("What a key did is linearizable, and a stale read of it is not", arguments: [0, 0.2])
    func random(share: Double) throws {
        for seed in 0..<UInt64(environmentNumber("QUORATE_HISTORIES", default: 1_000) / 10) {
            let run = Run(seed: seed, losingAnswers: share)
            let model = Model(rows: run.rows)
            #expect(LinearizabilityChecker(model).check(run.operations).isLinearizable, "seed \(seed)")
            if share == 0 { #expect(model.explainsInOrder(run.operations), "seed \(seed)") }
            guard let stale = run.withStaleRead() else { continue }
            #expect(LinearizabilityChecker(model).check(stale).counterexample != nil, "seed \(seed)")
            #expect(!model.explainsInOrder(stale), "seed \(seed)")
        }
    }
}
