internal import Platform

/// Why a file is not read as kine's table.
struct KineTableError: DiskFailure, Hashable, CustomStringConvertible {
    enum Code: String, Sendable, Hashable {
        /// It is SQLite's, but has no table as kine's.
        case otherSchema
        /// Bytes are missing, or are not what was written.
        case damaged
        /// It changes while it is read.
        case inUse
        /// The disk failed.
        case disk
    }

    var code: Code
    var file: String
    /// What is wrong, and what to do.
    var what: String
    /// The disk's own error.
    var cause: DiskError?

    init(_ code: Code, _ file: String, _ what: String) {
        self.code = code
        self.file = file
        self.what = what
    }

    init(_ error: DiskError) {
        self.init(.disk, error.path, "\(error.operation): \(error.reason)")
        self.cause = error
    }

    var description: String { "\(self.file): \(self.what)" }
}
