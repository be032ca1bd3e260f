package import Platform

/// Why a file is not read as kine's table.
package struct KineTableError: DiskFailure, Hashable, CustomStringConvertible {
    package enum Code: String, Sendable, Hashable {
        /// It is SQLite's, but has no table as kine's.
        case otherSchema
        /// Bytes are missing, or are not what was written.
        case damaged
        /// It changes while it is read.
        case inUse
        /// The disk failed.
        case disk
    }

    package var code: Code
    package var file: String
    /// What is wrong, and what to do.
    package var what: String
    /// The disk's own error.
    package var cause: DiskError?

    init(_ code: Code, _ file: String, _ what: String) {
        self.code = code
        self.file = file
        self.what = what
    }

    package init(_ error: DiskError) {
        self.init(.disk, error.path, "\(error.operation): \(error.reason)")
        self.cause = error
    }

    package var description: String { "\(self.file): \(self.what)" }
}
