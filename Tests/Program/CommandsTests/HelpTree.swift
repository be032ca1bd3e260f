import ArgumentParser
import Platform

@testable import Commands

/// One command without subcommands, as its help describes it.
struct HelpTree {
    struct Argument {
        /// With their dashes; empty for a positional argument.
        var names: [String]
        /// Nil for a flag.
        var valueName: String?
        var abstract: String
        var discussion: String
        var values: [String]
        var defaultValue: String?

        /// The abstract with the allowed values and the default, as `--help` shows them.
        var summary: String {
            let values = self.values.isEmpty ? nil : "values: \(self.values.joined(separator: ", "))"
            let notes = [values, self.defaultValue.map { "default: \($0)" }].compactMap(\.self)
            return self.abstract + (notes.isEmpty ? "" : " (\(notes.joined(separator: "; ")))")
        }
    }

    /// As in `objects undo`.
    var path: String
    var type: any ParsableCommand.Type
    var arguments: [Argument]

    var options: Set<String> { Set(self.arguments.flatMap(\.names)) }
    var positionals: [String] { self.arguments.filter(\.names.isEmpty).compactMap(\.valueName) }
    var timeOptions: [String] {
        self.arguments.filter { ["time", "duration"].contains($0.valueName) }.compactMap(\.names.last)
    }

    /// In the order of the top-level help.
    static let all = Self.leaves(of: Quorate.self, path: [])

    private static func leaves(of type: any ParsableCommand.Type, path: [String]) -> [HelpTree] {
        let children = type.configuration.subcommands
        guard children.isEmpty else { return children.flatMap { self.leaves(of: $0, path: path + [$0._commandName]) } }
        let dump = try? Node.read(json: Array(type._dumpHelp().utf8))
        let shown = (dump?["command"]?["arguments"]?.sequence ?? []).filter { $0["shouldDisplay"]?.bool == true }
        let arguments = shown.map { argument in
            Argument(
                names: (argument["names"]?.sequence ?? []).map {
                    ($0["kind"] == "long" ? "--" : "-") + ($0["name"]?.string ?? "")
                },
                valueName: argument["kind"] == "flag" ? nil : argument["valueName"]?.string,
                abstract: argument["abstract"]?.string ?? "", discussion: argument["discussion"]?.string ?? "",
                values: (argument["allValues"]?.sequence ?? []).compactMap(\.string),
                defaultValue: argument["defaultValue"]?.string.flatMap { $0.isEmpty ? nil : $0 })
        }
        return [HelpTree(path: path.joined(separator: " "), type: type, arguments: arguments)]
    }
}
