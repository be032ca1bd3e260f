/// Why a certificate, a key or a list is not accepted: what it is, what was expected, and what to do.
package struct CertificateError: Error, Hashable, Sendable, CustomStringConvertible {
    package var message: String

    package init(_ message: String) {
        self.message = message
    }

    package var description: String { self.message }
}
