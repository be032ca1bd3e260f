package import Platform

/// One thing that is wrong in a file, and where. Reads
/// `orders.yaml:14:13: spec.backup.schedule: "61 * * * *": minute must be 0-59`.
package struct SpecError: Error, Hashable, CustomStringConvertible {
    package var file: String
    /// Both from 1; 0 when the object came from no text.
    package var line: Int
    package var column: Int
    /// The field, such as `spec.backup.schedule`; empty when it is the document as a whole.
    package var path: String
    package var message: String

    package init(file: String, line: Int, column: Int, path: String, message: String) {
        self.file = file
        self.line = line
        self.column = column
        self.path = path
        self.message = message
    }

    package init(file: String, _ error: YAMLError) {
        self.init(file: file, line: error.mark.line, column: error.mark.column, path: error.path, message: error.message)
    }

    package var description: String {
        let place = self.file.isEmpty ? "" : self.line > 0 ? "\(self.file):\(self.line):\(self.column): " : "\(self.file): "
        return place + (self.path.isEmpty ? "" : "\(self.path): ") + self.message
    }
}

/// Everything that is wrong in one file or object, in the order of the text.
package struct SpecErrors: Error, Hashable, CustomStringConvertible {
    package var errors: [SpecError]

    package init(errors: [SpecError]) {
        self.errors = errors
    }

    /// One error a line.
    package var description: String {
        self.errors.map(\.description).joined(separator: "\n")
    }
}

/// Something that is allowed and probably not meant.
package struct SpecWarning: Sendable, Hashable, CustomStringConvertible {
    package var file: String
    package var line: Int
    package var column: Int
    package var path: String
    package var message: String

    package init(file: String, line: Int, column: Int, path: String, message: String) {
        self.file = file
        self.line = line
        self.column = column
        self.path = path
        self.message = message
    }

    package var description: String {
        SpecError(file: self.file, line: self.line, column: self.column, path: self.path, message: self.message).description
    }
}
