internal import Codecs
package import Platform

/// Reads one document: its position, and the errors so far. After a bad field, reading goes on.
package struct DocumentReader {
    package enum Origin {
        /// A user's file: what only the controller sets is ignored, with a warning.
        case file
        /// The store, or HTTP: everything counts.
        case stored
    }

    let file: String
    package let origin: Origin
    /// `spec`, `.backup`, `[0]`: joined only when something is wrong.
    package var path: [String] = []
    /// Whether to ignore unknown fields, which a newer program may have written.
    var isLenient = false
    package private(set) var errors: [SpecError] = []
    package private(set) var warnings: [SpecWarning] = []

    package init(file: String, origin: Origin) {
        self.file = file
        self.origin = origin
    }

    /// Records an error.
    package mutating func fail(_ mark: Mark, _ message: String) {
        self.errors.append(
            SpecError(file: self.file, line: mark.line, column: mark.column, path: self.joinedPath, message: message))
    }

    /// Records that a value is wrong.
    package mutating func refuse<Value>(_ node: Node, _ message: String) -> Value? {
        self.fail(node.mark, "\(node.shown): \(message)")
        return nil
    }

    mutating func warn(_ mark: Mark, _ message: String) {
        self.warnings.append(
            SpecWarning(file: self.file, line: mark.line, column: mark.column, path: self.joinedPath, message: message))
    }

    /// Reads the value at a key or an index.
    mutating func descend<Result>(_ step: String, _ body: (inout DocumentReader) -> Result) -> Result {
        self.path.append(step)
        defer { self.path.removeLast() }
        return body(&self)
    }

    private var joinedPath: String {
        self.path.reduce(into: "") { path, step in
            path += (path.isEmpty || step.hasPrefix("[") ? "" : ".") + pathComponent(step)
        }
    }
}

extension Node {
    /// The value as an error quotes it: as it was written, and not too long. A private key is never quoted.
    package var shown: String {
        switch self.value {
        case .null: return self.source.flatMap { $0.isEmpty ? nil : $0 } ?? "nothing"
        case .sequence: return "a list"
        case .mapping: return "a mapping"
        case .string(let text):
            if AgeIdentity.appears(in: text) { return "a private key" }
            return text.unicodeScalars.count > 80
                ? quoted(String(String.UnicodeScalarView(text.unicodeScalars.prefix(80)))) + "…" : quoted(text)
        case .bool, .int, .float:
            let text = self.source ?? String(decoding: self.json(), as: UTF8.self)
            return text.utf8.count > 80 ? "\(text.prefix(80))…" : text
        }
    }
}
