package import EtcdWire

/// The checks on transactions that etcd added in patch releases.
///
/// etcd writes a transaction to its WAL first and checks it when it applies the entry, so one entry can be rejected by 3.5.30
/// and carried out by 3.5.21. The entry does not say which happened. A store ends with the same data as an etcd member only if
/// it applies the rules of that member's release.
package struct TxnRules: OptionSet, Sendable, Hashable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The operations of a nested transaction need permissions (CVE-2026-33343).
    static let nestedPermissions = TxnRules(rawValue: 1)
    /// A put in a transaction needs read permission for `prev_kv`, and write permission for the keys of its lease.
    static let putOptionPermissions = TxnRules(rawValue: 2)
    /// The NOSPACE alarm rejects puts in nested transactions too.
    static let nestedPutsNeedSpace = TxnRules(rawValue: 4)
    /// The rules of the newest releases.
    package static let current: TxnRules = [.nestedPermissions, .putOptionPermissions, .nestedPutsNeedSpace]

    /// The first patch release with each rule, by minor version, from the history of etcd's `apply_auth.go` and `quota.go`.
    private static let introduced: [(rule: TxnRules, patch: [Int: Int])] = [
        (.nestedPermissions, [4: 42, 5: 28, 6: 9, 7: 0]),
        (.putOptionPermissions, [4: 44, 5: 30, 6: 11, 7: 0]),
        (.nestedPutsNeedSpace, [5: 33, 6: 14, 7: 1]),
    ]

    /// The rules of an etcd release such as `3.5.30`. Nil if the text is not a version with a patch number.
    package init?(release: String) {
        let parts = release.prefix { $0 != "-" && $0 != "+" }.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == "3", let minor = Int(parts[1]), let patch = Int(parts[2]) else { return nil }
        let rules = Self.introduced.filter { minor > 7 || $0.patch[minor].map { patch >= $0 } == true }
        self.init(rules.map(\.rule))
    }
}

extension Store {
    /// Whether alarms and permissions, as they are now, let a transaction through under these rules.
    package func admits(_ txn: TxnRequest, by proposer: RequestHeader?, under rules: TxnRules) -> Bool {
        do throws(StoreError) {
            try self.checkAlarms(.txn(txn), rules)
            try self.authorize(.txn(txn), proposer, rules)
            return true
        } catch {
            return false
        }
    }

    /// Checks a transaction that is not proposed yet against the current rules, so that the WAL gets no entry on which releases
    /// disagree. That includes a range at a compacted or future revision: before 3.7 only the etcd member that proposed the
    /// entry rejects it, and the others carry out its writes.
    /// - Parameter putsFirst: Whether a bad put is reported before an earlier bad range, as by etcd before 3.6.
    package func checkBeforeProposal(_ txn: TxnRequest, by asker: RequestHeader, putsFirst: Bool) throws(StoreError) {
        try self.checkAlarms(.txn(txn), .current)
        try self.authorize(.txn(txn), asker, .current)
        try self.checkBranch(of: txn, putsFirst: putsFirst)
    }
}
