internal import Backups
internal import Platform

/// What may be wrong in data that was salvaged from a damaged database.
///
/// A key differs from what the cluster had only if it is among ``suspects``, or if its last change was in
/// ``damagedRevisions`` or after ``endsAfter``. The names of the keys that only those changes had are not known.
package struct SalvageReport: Sendable, Hashable {
    package enum Reason: String, Sendable, Hashable, CaseIterable {
        /// It was last written before damaged revisions, which may have changed or deleted it.
        case mayBeStale
        /// Its row is from a free page or an older database. It may have been changed or deleted since.
        case fromOldCopy
        /// Its value has a sector of zeros. Values have no checksums.
        case hasZeros
        /// It is left out, because its lease no longer exists. It was deleted, or written again in a damaged revision.
        case leaseEnded
        /// A replayed request names it, whose outcome may depend on what is lost.
        case replayedOnDamage
    }

    package struct Suspect: Sendable, Hashable {
        package var keys: KeyRange
        package var reason: Reason
    }

    /// How many suspects are listed, which bounds the memory that they take.
    static let suspectLimit = 100_000

    /// Revisions of which some changes may be missing or wrong.
    package internal(set) var damagedRevisions: [ClosedRange<Int64>] = []
    /// Those among them of which no row was found.
    package internal(set) var lostRevisions: [ClosedRange<Int64>] = []
    /// The last revision that is known, if the database had later ones, or may have had.
    package internal(set) var endsAfter: Int64?
    package private(set) var suspects: [Suspect] = []
    /// Including those that are not listed.
    package private(set) var suspectCounts: [Reason: Int] = [:]
    /// Keys that were last written up to this revision are ``Reason/mayBeStale``.
    var staleThrough: Int64 = 0
    /// The revision up to which there is no history.
    var compactRevision: Int64 = 0
    /// What became of leases, users and roles: a sentence each.
    var others: [String] = []

    mutating func add(_ keys: KeyRange, _ reason: Reason) {
        self.suspectCounts[reason, default: 0] += 1
        if self.suspects.count < Self.suspectLimit { self.suspects.append(Suspect(keys: keys, reason: reason)) }
    }

    /// What is lost, or may be: a sentence each.
    var sentences: [String] {
        var lines: [String] = []
        if !self.lostRevisions.isEmpty { lines.append("no row was found of revisions \(Self.list(self.lostRevisions))") }
        if !self.damagedRevisions.isEmpty {
            lines.append(
                "changes may be missing from revisions \(Self.list(self.damagedRevisions)): a key that was last written there "
                    + "may be missing, and its name is not known")
        }
        if let endsAfter { lines.append("the database may have had writes after revision \(endsAfter), which are lost") }
        for reason in Reason.allCases {
            guard let count = self.suspectCounts[reason] else { continue }
            let examples = self.suspects.lazy.filter { $0.reason == reason }.prefix(3).map { KeyText.printable($0.keys.start) }
            let names = examples.joined(separator: ", ") + (count > examples.count ? ", …" : "")
            lines.append("\(self.explanation(of: reason)): \(count)" + (examples.isEmpty ? "" : " (\(names))"))
        }
        let count = self.suspectCounts.values.reduce(0, +)
        if count > 0 {
            let extent = count > self.suspects.count ? "the first \(self.suspects.count) of these keys" : "these keys"
            lines.append("the report file lists \(extent) in salvage.suspectKeys")
        }
        return lines + ["the history before revision \(self.compactRevision) is not restored"] + self.others
    }

    private func explanation(of reason: Reason) -> String {
        switch reason {
        case .mayBeStale:
            "keys that may be stale or wrongly alive, because they were last written by revision \(self.staleThrough)"
        case .fromOldCopy: "keys that may be stale or wrongly alive, because they are from free pages or an older database"
        case .hasZeros: "keys whose values may be damaged, because they have a sector of zeros"
        case .leaseEnded: "keys that are left out, because their leases had ended"
        case .replayedOnDamage: "keys that may be wrong or missing, because requests for them were replayed on damaged data"
        }
    }

    private static func list(_ ranges: [ClosedRange<Int64>]) -> String {
        let shown = ranges.prefix(8).map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound) to \($0.upperBound)" }
        return shown.joined(separator: ", ")
            + (ranges.count > shown.count ? " and \(ranges.count - shown.count) more ranges" : "")
    }

    var node: Node {
        func ranges(_ ranges: [ClosedRange<Int64>]) -> Node {
            .sequence(ranges.map { .mapping(["first": .int($0.lowerBound), "last": .int($0.upperBound)]) })
        }
        let suspects = self.suspects.map { suspect -> Node in
            var node: Mapping = ["key": .string(KeyText.printable(suspect.keys.start))]
            if suspect.keys != KeyRange(key: suspect.keys.start) {
                node["rangeEnd"] = .string(KeyText.printable(suspect.keys.end ?? [0]))
            }
            node["reason"] = .string(suspect.reason.rawValue)
            return .mapping(node)
        }
        var node: Mapping = [
            "damagedRevisions": ranges(self.damagedRevisions), "lostRevisions": ranges(self.lostRevisions),
            "staleThroughRevision": .int(self.staleThrough),
            "suspectKeyCount": .int(Int64(self.suspectCounts.values.reduce(0, +))), "suspectKeys": .sequence(suspects),
        ]
        if let endsAfter { node["endsAfterRevision"] = .int(endsAfter) }
        return .mapping(node)
    }
}

extension [ClosedRange<Int64>] {
    /// Sorted, with those that touch joined.
    var merged: Self {
        self.sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { merged, range in
            guard let last = merged.last, range.lowerBound <= last.upperBound + 1 else { return merged.append(range) }
            merged[merged.count - 1] = last.lowerBound...Swift.max(last.upperBound, range.upperBound)
        }
    }
}
