package import Platform
internal import Resources

/// What comparisons have shown. A member is replaced for it, so that one alone proves nothing.
package struct DataCheck: Sendable, Hashable {
    struct Found: Sendable, Hashable {
        var time: Timestamp
        var members: [String]
    }

    /// How many in a row must show the same.
    package static let proof = 3

    package private(set) var last: DataComparison?
    /// The last one that did not fail.
    private(set) var evidence: DataComparison?
    /// What that showed, and how many before it did in a row, with itself.
    package private(set) var verdict: DataComparison.Verdict?
    package private(set) var count = 0
    /// Members that were last proven to differ from a majority, and when.
    private(set) var found: Found?

    package init() {}

    /// What is proven; nil where nothing is yet.
    package var proven: DataComparison.Verdict? { self.verdict == .same || self.count >= Self.proof ? self.verdict : nil }

    /// Whether a member is proven to differ from a majority, and the last comparison says so too.
    package func condemns(_ id: UInt64?) -> Bool {
        guard case .differ(let ids)? = self.proven, self.last?.failure == nil, let id else { return false }
        return ids.contains(id)
    }

    /// How long people are told of it after the member was replaced: whoever asks now and then should hear of it too.
    static let remembrance: Duration = .seconds(300)

    /// Notes whom it is about, while they are there.
    package mutating func note(_ members: [String], at now: Timestamp) {
        if !members.isEmpty { self.found = Found(time: now, members: members) }
    }

    /// Takes in a comparison, unless it is known.
    package mutating func follow(_ comparison: DataComparison?) {
        guard let comparison, comparison.number != self.last?.number else { return }
        self.last = comparison
        // After a voter has missed a probe, the result from before is published again.
        guard let verdict = comparison.verdict, comparison != self.evidence else { return }
        self.count = verdict == self.verdict ? self.count + 1 : 1
        self.verdict = verdict
        self.evidence = comparison
    }
}

extension TroubleKind {
    package static let memberDiffers = TroubleKind(
        .memberDiffers,
        readings: { input in
            let check = input.data
            if check.last == nil || check.last?.failure != nil { return [.missing] }
            return [check.proven == nil ? .early : .held(low: 0, high: 0)]
        },
        detect: { input in
            let revision = input.data.evidence?.revision ?? 0
            switch input.data.proven {
            case nil, .same:
                guard let found = input.data.found, input.now - found.time < DataCheck.remembrance else { return nil }
                let names = MetricText.list(found.members)
                return FoundTrouble(
                    reason: "Replaced",
                    message: "The data of \(names) differed from the majority's until \(found.time), most likely "
                        + "because of faulty memory or a faulty disk. All members have the same data again. Test "
                        + "that host's memory and disk",
                    members: found.members, value: 0)
            case .differ(let ids):
                let members = input.names(of: ids)
                let remedy = input.cluster.mode.runsMembers ? "Quorate replaces" : "Replace"
                let names = MetricText.list(members)
                return FoundTrouble(
                    reason: "DiffersFromMajority",
                    message: "\(names) \(members.count == 1 ? "has" : "have") different data from the majority at "
                        + "revision \(revision), most likely because of faulty memory or a faulty disk. "
                        + "\(remedy) \(members.count == 1 ? "it" : "them one at a time"). Test that host's memory and "
                        + "disk",
                    members: members, value: Double(members.count))
            case .split:
                let members = input.names(of: Array((input.data.evidence?.hashes ?? [:]).keys))
                return FoundTrouble(
                    reason: "NoMajority",
                    message: "\(MetricText.list(members)) have different data at revision \(revision), and no majority "
                        + "agrees, so none is replaced. Compare important keys on each with etcdctl get "
                        + "--consistency=s. To see what can be restored: \(input.cluster.howTo(.planRestore))",
                    members: members, value: Double(members.count))
            }
        })
}

extension TroubleInput {
    /// Members' names as the status has them, sorted.
    fileprivate func names(of ids: [UInt64]) -> [String] {
        let ids = ids.map { String($0, radix: 16) }
        let names = ids.map { id in self.cluster.status.members.first { $0.id == id }?.name ?? id }
        return names.sorted { $0.naturallyPrecedes($1) }
    }
}
