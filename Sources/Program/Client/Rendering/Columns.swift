package import Platform
package import Resources

/// The tables that commands print.
package enum Columns {
    /// Of objects, by their rows.
    package static func table<Object>(_ rows: [Row<Object>], of objects: [Object], now: Timestamp, wide: Bool) -> TextTable {
        let shown = rows.filter { row in
            (row.inCommands == .always || wide && row.inCommands == .wide)
                && (row.isOfInterest.map { objects.contains(where: $0) } ?? true)
        }
        return TextTable(
            header: shown.map { $0.name.uppercased() },
            rows: objects.map { object in shown.map { self.cell($0.value(object, now), now) } })
    }

    private static func cell(_ shown: Shown, _ now: Timestamp) -> TextTable.Cell {
        let text =
            switch shown.value {
            case .word(let text): text
            case .text(let text): text ?? "-"
            case .bytes(let count): count.map(Human.bytes) ?? "-"
            case .age(let time): Human.age(of: time, at: now)
            }
        return TextTable.Cell(text, shown.tone.map(self.colour))
    }

    static func colour(of tone: Tone) -> Style.Colour {
        switch tone {
        case .good: .green
        case .notice: .yellow
        case .bad: .red
        }
    }

    static func orDash(_ text: String) -> String { text.isEmpty ? "-" : text }

    static func conditions(_ conditions: [Condition], now: Timestamp) -> TextTable {
        TextTable(
            header: ["TYPE", "STATUS", "SINCE", "REASON", "MESSAGE"],
            rows: conditions.map { condition in
                [
                    .init(condition.type),
                    .init(condition.status.rawValue),
                    .init(Human.age(of: condition.lastTransitionTime, at: now)),
                    .init(condition.reason.rawValue),
                    .init(condition.message),
                ]
            })
    }

    static func events(_ events: [Event], now: Timestamp) -> TextTable {
        TextTable(
            header: ["LAST SEEN", "TYPE", "REASON", "MESSAGE"],
            rows: events.map { event in
                [
                    .init(Human.age(of: event.lastSeen, at: now)),
                    .init(event.type.rawValue, event.type == .warning ? .yellow : nil),
                    .init(event.reason),
                    .init(event.count > 1 ? "\(event.message) (x\(event.count))" : event.message),
                ]
            })
    }
}

extension EtcdCluster {
    package func condition(_ type: ConditionKind) -> Condition? {
        self.status.conditions[type]
    }
}
