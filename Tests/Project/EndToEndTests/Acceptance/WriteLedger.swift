internal import Platform

/// The writes that were acknowledged, and which of them a restore has reported as lost. Each write has its own key.
struct WriteLedger: Sendable {
    struct Write: Sendable {
        var key: String
        var sentAt: Timestamp
        var acknowledgedAt: Timestamp
        var revision: Int64
        var isDiscarded = false

        var value: [UInt8] { WriteLedger.value(of: self.key) }
    }

    /// In the order in which they were made, one at a time.
    var writes: [Write] = []

    static func value(of key: String) -> [UInt8] { Array(String(repeating: key, count: 8).utf8) }

    /// The revision that a recovery point at `time` must include.
    func revision(acknowledgedBy time: Timestamp) -> Int64 {
        self.writes.last { !$0.isDiscarded && $0.acknowledgedAt <= time }?.revision ?? 0
    }

    /// The lowest revision that a recovery point at `time` must not include.
    func revision(sentAfter time: Timestamp) -> Int64 { self.writes.first { $0.sentAt > time }?.revision ?? .max }

    /// Records a restore that kept everything up to `revision`, and continued at `startRevision`.
    mutating func discard(after revision: Int64, through startRevision: Int64) {
        for index in self.writes.indices {
            let written = self.writes[index].revision
            if written > revision, written <= startRevision { self.writes[index].isDiscarded = true }
        }
    }

    /// How the cluster's values contradict the ledger. Keys whose write timed out may or may not exist.
    func violations(in values: [String: [UInt8]]) -> [String] {
        let wrong = self.writes.filter { values[$0.key] != ($0.isDiscarded ? nil : $0.value) }.map {
            "\($0.key) of revision \($0.revision) \($0.isDiscarded ? "survived a restore to before it" : "is lost or changed")"
        }
        let reused = zip(self.writes, self.writes.dropFirst()).filter { $0.revision >= $1.revision }
        return wrong + reused.map { "revision \($1.revision) was acknowledged after \($0.revision)" }
    }
}
