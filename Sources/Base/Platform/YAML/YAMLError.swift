/// An error in a text, and its place.
package struct YAMLError: Error, Hashable, CustomStringConvertible {
    package var mark: Mark
    /// The keys that lead to the place, such as `spec.backup.store`; empty at the top, and where the text cannot be read.
    package var path: String
    package var message: String

    package init(mark: Mark, path: String = "", message: String) {
        self.mark = mark
        self.path = path
        self.message = message
    }

    package var description: String {
        "\(self.mark.line):\(self.mark.column): \(self.path.isEmpty ? "" : self.path + ": ")\(self.message)"
    }
}

/// How large a text may be.
package struct Limits: Sendable, Hashable {
    /// Bytes of the whole text.
    package var size = 4 << 20
    /// Sequences and mappings inside each other.
    package var depth = 64
    /// Scalars, sequences and mappings, over all documents.
    package var nodes = 200_000

    package init() {}
}

/// One document of a text. With errors, the root has what could be read, so that further errors can be found; it is nil if
/// that is nothing.
package struct ParsedDocument: Sendable, Hashable {
    package var root: Node?
    package var errors: [YAMLError]

    package init(root: Node?, errors: [YAMLError] = []) {
        self.root = root
        self.errors = errors
    }
}

/// A key as it appears in the path of an error: shortened, and quoted if it has characters that need an escape.
package func pathComponent(_ key: String) -> String {
    let shown = String(String.UnicodeScalarView(key.unicodeScalars.prefix(320)))
    let escaped = quoted(shown)
    return (escaped.utf8.count == shown.utf8.count + 2 ? shown : escaped) + (shown.utf8.count < key.utf8.count ? "…" : "")
}
