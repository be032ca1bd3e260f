/// Fits sentences and paths into the width of the default views. `-o wide` does not use it.
enum Prose {
    /// Columns of a default view. It does not depend on the terminal, so a pipe and a ticket get the same text.
    static let width = 100

    private static let programs: Set<Substring> = ["quorate", "kubectl", "etcdctl", "systemctl", "sudo"]

    /// A text in lines of at most ``width``. A command is never broken, so that it can be pasted, and neither is a word.
    /// - Parameters:
    ///   - prefix: Begins the first line. The other lines are indented by its length.
    ///   - bySentence: Whether each sentence begins a line.
    static func wrap(_ text: String, after prefix: String = "", bySentence: Bool = false) -> [String] {
        var lines = [""]
        for unit in self.units(of: text) {
            let line = lines[lines.count - 1]
            if line.isEmpty {
                lines[lines.count - 1] = unit
            } else if prefix.count + line.count + 1 + unit.count > self.width || bySentence && line.hasSuffix(".") {
                lines.append(unit)
            } else {
                lines[lines.count - 1] += " \(unit)"
            }
        }
        let indent = String(repeating: " ", count: prefix.count)
        return lines.enumerated().map { index, line in
            (index == 0 ? prefix : indent) + line.dropLast(line.reversed().prefix { $0 == " " }.count)
        }
    }

    /// A name and its wrapped value, aligned as ``DescribeView/field(_:_:indent:)`` does.
    static func field(_ name: String, _ value: String, indent: Int = 0) -> [String] {
        self.wrap(value, after: DescribeView.field(name, "", indent: indent))
    }

    /// A path or URI without its middle, if it is too long. The end tells files apart, so more of it is kept.
    static func shortened(_ path: String, to width: Int) -> String {
        guard path.count > width else { return path }
        return "\(path.prefix(width / 4))…\(path.suffix(width - width / 4 - 1))"
    }

    /// A message of the form `what: cause` without its cause, if another message of the same view has that too.
    static func omittingCause(of message: String, ifIn others: [String]) -> String {
        guard let colon = message.firstRange(of: ": ") else { return message }
        let cause = message[colon.upperBound...].dropLast(message.hasSuffix(".") ? 1 : 0).lowercased()
        return others.contains { $0.lowercased().contains(cause) } ? String(message[..<colon.lowerBound]) : message
    }

    /// The words of a text, in which a flag with its value, and a command up to the next punctuation, count as one.
    private static func units(of text: String) -> [String] {
        var units: [String] = []
        var (isInCommand, isAfterFlag, isInQuotes) = (false, false, false)
        for word in text.split(separator: " ", omittingEmptySubsequences: false) {
            let continues = isInCommand || isAfterFlag || isInQuotes
            if continues { units[units.count - 1] += " \(word)" } else { units.append(String(word)) }
            var isEscaped = false
            for character in word where continues {
                if character == "'", !isEscaped { isInQuotes.toggle() }
                isEscaped = character == "\\" && !isInQuotes
            }
            let isEnd = !isInQuotes && word.last.map { ".,;`".contains($0) } == true
            isInCommand = !isEnd && (isInCommand || self.programs.contains(word.drop { "`(".contains($0) }))
            isAfterFlag = !isEnd && word.hasPrefix("--")
        }
        return units
    }
}
