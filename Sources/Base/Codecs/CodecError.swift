/// Why a file could not be compressed, encrypted or decoded. No message quotes a private key or decoded content.
package struct CodecError: Error, Hashable, CustomStringConvertible {
    package enum Code: Sendable, Hashable {
        /// The bytes are truncated, changed, or in an unsupported variant of their format.
        case damaged
        /// The file is encrypted, and none of the identities opens it.
        case needsIdentity
        /// A recipient or an identity is not valid.
        case invalidKey
    }

    package var code: Code
    package var message: String
    /// Whether the file may be intact, although the code is `damaged`: it failed no check, but cannot be decoded here.
    package var isUnsupported = false

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// - Parameter message: Names the format, and the command that unpacks it.
    init(unsupported message: String) {
        self.init(.damaged, message)
        self.isUnsupported = true
    }

    package var description: String { self.message }
}
