/// Why a certificate, a key or a list is not accepted: what it is, what was expected, and what to do.
public struct CertificateError: Error, Hashable, Sendable, CustomStringConvertible {
    public var message: String

    public init(_ message: String) {
        self.message = message
    }

    public var description: String { self.message }
}
