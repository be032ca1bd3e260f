package import Platform

/// Why a file is not taken for what it claims to be, or could not be read.
package struct BoltError: Error, Hashable, CustomStringConvertible {
    /// The file's path.
    package var file: String
    /// Bytes from the file's beginning to what is wrong.
    package var offset: Int64
    /// What is wrong there.
    package var what: String
    /// The disk's own error where reading failed; nil where the bytes are wrong.
    package var cause: DiskError?

    package init(file: String, offset: Int64, what: String, cause: DiskError? = nil) {
        self.file = file
        self.offset = offset
        self.what = what
        self.cause = cause
    }

    package var description: String {
        "\(self.file): at byte \(self.offset): \(self.what)"
    }
}
