internal import ArgumentParser
internal import Glibc
package import Platform

/// The output of a command that needs no controller.
package struct Output {
    package var terminal: Terminal
    /// Standard output.
    package var write: (String) -> Void
    /// Standard error: progress and warnings.
    package var note: (String) -> Void
    /// Standard error without escaping, for the progress line; nil if it is not a terminal.
    package var draw: ((String) -> Void)?

    package init(
        terminal: Terminal, write: @escaping (String) -> Void, note: @escaping (String) -> Void, draw: ((String) -> Void)? = nil
    ) {
        self.terminal = terminal
        self.write = write
        self.note = note
        self.draw = draw
    }

    package static func standard() -> Output {
        Output(
            terminal: .standardOutput(), write: { Terminal.write($0, to: STDOUT_FILENO) },
            note: { Terminal.write($0, to: STDERR_FILENO) },
            draw: isatty(STDERR_FILENO) == 1 ? { Terminal.draw($0, to: STDERR_FILENO) } : nil)
    }

    package func print(_ lines: [String]) {
        self.write(lines.map { "\($0)\n" }.joined())
    }

    package func print(_ node: Node) {
        self.write(node.jsonText)
    }

    package func print(_ lines: @autoclosure () -> [String], or document: @autoclosure () -> Node, as format: DocumentFormat?) {
        if let format { self.write(format.text(of: document())) } else { self.print(lines()) }
    }
}

/// The value of `-o` for a command that prints a report.
package enum DocumentFormat: String, CaseIterable, Decodable, ExpressibleByArgument {
    case json, yaml

    package func text(of document: Node) -> String {
        self == .json ? document.jsonText : document.yaml()
    }
}

/// The value of `-o` for a command whose text leaves out details by default.
package enum ViewFormat: String, CaseIterable, Decodable, ExpressibleByArgument {
    case json, yaml, wide

    /// Nil for text.
    package var document: DocumentFormat? { DocumentFormat(rawValue: self.rawValue) }
}

extension Node {
    /// Indented JSON.
    package var jsonText: String { String(decoding: self.json(isPretty: true), as: UTF8.self) }
}
