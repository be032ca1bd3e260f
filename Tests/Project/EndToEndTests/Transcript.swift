internal import TestSupport

/// The commands and output in the `console` blocks of a page.
struct Transcript {
    struct Step {
        /// The last heading before the command.
        var section: String
        /// The name in a prompt such as `cp-1$`. Empty for `$` alone.
        var host: String
        var command: String
        /// A line `…` stands for any number of lines, and `…` within a line for any text.
        var output: [String] = []
    }

    private(set) var steps: [Step] = []

    init(page: String) {
        var (section, isInHeredoc) = ("", false)
        // The open code block. It is indented if it is part of a list item.
        var block: (isConsole: Bool, indent: Int)?
        for whole in TemporaryDirectory.readText(Repository.path(page)).split(separator: "\n") {
            let (line, last) = (whole.dropFirst(block?.indent ?? 0), self.steps.count - 1)
            if let fence = whole.wholeMatch(of: #/( *)```(\w*)/#) {
                block = block == nil ? (fence.2 == "console", fence.1.count) : nil
            } else if block?.isConsole != true {
                if block == nil, line.hasPrefix("#") { section = String(line.drop { $0 == "#" || $0 == " " }) }
            } else if isInHeredoc {
                self.steps[last].command += "\n\(line)"
                isInHeredoc = line != "END"
            } else if let prompt = line.wholeMatch(of: #/([\w-]*)\$ (.*)/#) {
                self.steps.append(Step(section: section, host: String(prompt.1), command: String(prompt.2)))
                isInHeredoc = line.hasSuffix("<<END")
            } else {
                self.steps[last].output.append(String(line))
            }
        }
    }

    /// Whether the output is the expected one, apart from times, ports, IDs, file sizes and the width of columns.
    /// - Parameter directory: The working directory, which the manual calls `/tmp/demo`.
    static func matches(_ output: Substring, _ expected: [String], in directory: String) -> Bool {
        let lines = output.replacing(directory, with: "/tmp/demo").split(separator: "\n").map { Self.masked(String($0)) }
        return Self.matches(lines[...], expected.map(Self.masked)[...], wildcard: "…") { line, pattern in
            Self.matches(Array(line)[...], Array(pattern)[...], wildcard: "…") { $0 == $1 }
        }
    }

    /// The command as the output has it, with its own IDs and times. Nil if the output does not have that command.
    static func printed(_ command: String, in output: String) -> String? {
        let wanted = command.split(separator: " ").map { Self.masked(String($0)) }
        let words = output.split(whereSeparator: \.isWhitespace).map(String.init)
        return words.map(Self.masked).firstRange(of: wanted).map { words[$0].joined(separator: " ") }
    }

    private static func matches<Element: Equatable>(
        _ elements: ArraySlice<Element>, _ pattern: ArraySlice<Element>, wildcard: Element,
        by isMatch: (Element, Element) -> Bool
    ) -> Bool {
        guard let first = pattern.first else { return elements.isEmpty }
        if first != wildcard {
            guard let element = elements.first, isMatch(element, first) else { return false }
            return Self.matches(elements.dropFirst(), pattern.dropFirst(), wildcard: wildcard, by: isMatch)
        }
        for count in 0...elements.count
        where Self.matches(elements.dropFirst(count), pattern.dropFirst(), wildcard: wildcard, by: isMatch) {
            return true
        }
        return false
    }

    private static func masked(_ line: String) -> String {
        line.replacing(#/\d{4}-?\d\d-?\d\d[Tt]\d\d:?\d\d:?\d\d(\.\d+)?[Zz]/#, with: "TIME")
            .replacing(#/\d+-\d+-[0-9a-f]+-[0-9a-f]+|[0-9a-f]{8,}/#, with: "ID")
            .replacing(#/127\.0\.0\.1:\d+/#, with: "ADDRESS")
            .replacing(#/(orders|carts)-\d\b/#, with: "MEMBER")
            .replacing(#/\b(\d+m)?\d+(\.\d+)? ?s\b|\b\d+m\b/#, with: "DURATION")
            .replacing(#/\b\d+ KiB/#, with: "SIZE")
            .split(separator: " ").joined(separator: " ")
    }
}
