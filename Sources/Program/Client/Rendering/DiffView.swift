internal import Platform
package import Recovery

/// What `diff` prints.
package enum DiffView {
    package static func lines(_ diff: Diff, style: Style) -> [String] {
        let title = "\(diff.from.path) at revision \(diff.fromRevision) -> \(diff.to.path) at revision \(diff.toRevision)"
        let counts = ["added", "changed", "deleted"].map { word in
            "\(diff.changes.count { $0.word == word }) \(word)"
        }
        guard !diff.changes.isEmpty else { return [title, "no difference"] }
        let rows: [[TextTable.Cell]] = diff.changes.map { change in
            [
                .init(change.word, Self.colour(change)), .init(KeyText.printable(change.key)), .init(Self.state(change.from)),
                .init(Self.state(change.to, deletedAt: change.deletedAt)),
            ]
        }
        return [title, counts.joined(separator: ", "), ""]
            + TextTable(header: ["CHANGE", "KEY", "FROM", "TO"], rows: rows).lines(style: style)
    }

    private static func colour(_ change: Diff.Change) -> Style.Colour {
        change.from == nil ? .green : change.to == nil ? .red : .yellow
    }

    private static func state(_ state: KeyState?, deletedAt: Int64? = nil) -> String {
        guard let state else { return deletedAt.map { "deleted at revision \($0)" } ?? "-" }
        return "revision \(state.modRevision), \(Human.bytes(Int64(state.size)))"
    }

    /// What `--as-writes` left out and how to have it, and which keys come back in another way than they were.
    package static func notes(_ notes: Diff.WriteNotes) -> [String] {
        let (changed, new) = (notes.leftOut[.staysChanged] ?? 0, notes.leftOut[.staysNew] ?? 0)
        var lines = notes.withoutLease.map {
            "\(KeyText.printable($0)) had a lease that has expired, and is restored without one"
        }
        if changed + new > 0 {
            let what = [(changed, "changed"), (new, "new")].filter { $0.0 > 0 }.map { "\(Human.count($0.0, "\($0.1) key"))" }
            lines.append(
                "\(what.joined(separator: " and ")) left as \(changed + new == 1 ? "it is" : "they are"); --undo "
                    + "reverts changed keys and deletes new ones")
        }
        if let ended = notes.leftOut[.leaseEnded] {
            lines.append(
                "\(Human.count(ended, "missing key")) skipped, because of an expired lease; --ended-leases "
                    + "restores \(ended == 1 ? "it" : "them") without one")
        }
        return lines
    }
}
