internal import TestSupport

/// The commands and output in the `console` blocks of a page.
struct Transcript {
    struct Step {
        var command: String
        /// A line `…` stands for any number of lines.
        var output: [String] = []
    }

    private(set) var steps: [Step] = []

    init(page: String) {
        var (isConsole, isInHeredoc) = (false, false)
        for line in TemporaryDirectory.readText(Repository.path(page)).split(separator: "\n") {
            if line.hasPrefix("```") {
                isConsole = line == "```console"
            } else if isInHeredoc {
                self.steps[self.steps.count - 1].command += "\n\(line)"
                isInHeredoc = line != "END"
            } else if isConsole, line.hasPrefix("$ ") {
                self.steps.append(Step(command: String(line.dropFirst(2))))
                isInHeredoc = line.hasSuffix("<<END")
            } else if isConsole {
                self.steps[self.steps.count - 1].output.append(String(line))
            }
        }
    }

    /// Whether the output is the expected one, apart from times, ports, IDs and the width of columns.
    /// - Parameter directory: The working directory, which the manual calls `/tmp/demo`.
    static func matches(_ output: Substring, _ expected: [String], in directory: String) -> Bool {
        let lines = output.replacing(directory, with: "/tmp/demo").split(separator: "\n").map { Self.masked(String($0)) }
        return Self.matches(lines[...], expected.map(Self.masked)[...])
    }

    private static func matches(_ lines: ArraySlice<String>, _ expected: ArraySlice<String>) -> Bool {
        guard let first = expected.first else { return lines.isEmpty }
        guard first == "…" else { return lines.first == first && Self.matches(lines.dropFirst(), expected.dropFirst()) }
        return (0...lines.count).contains { Self.matches(lines.dropFirst($0), expected.dropFirst()) }
    }

    private static func masked(_ line: String) -> String {
        line.replacing(#/\d{4}-?\d\d-?\d\d[Tt]\d\d:?\d\d:?\d\d(\.\d+)?[Zz]/#, with: "TIME")
            .replacing(#/[0-9a-f]{13,}/#, with: "ID")
            .replacing(#/127\.0\.0\.1:\d+/#, with: "ADDRESS")
            .replacing(#/(orders|carts)-\d\b/#, with: "MEMBER")
            .replacing(#/\b\d+(\.\d+)? ?s\b/#, with: "SECONDS")
            .split(separator: " ").joined(separator: " ")
    }
}
