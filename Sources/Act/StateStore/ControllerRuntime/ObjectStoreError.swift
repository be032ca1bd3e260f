package import EtcdWire

/// What the store did not do, to which key, and why.
package struct ObjectStoreError: Error, Hashable, CustomStringConvertible {
    package enum Code: Sendable, Hashable {
        case notFound
        case alreadyExists
        /// Someone else changed the object since it was read: read it again, decide again.
        case conflict
        /// Another controller leads; this one must write nothing more.
        case deposed
        /// The stored value is not an object of the type.
        case unreadable
        /// The store did not answer, or not in time. A write may have happened, or may yet happen.
        case unavailable
        /// The store refused the request; the same request will be refused again.
        case refused
    }

    package var code: Code
    package var key: String
    package var message: String
    /// The store's own answer, where it gave one.
    package var cause: EtcdError?

    package init(_ code: Code, key: String, _ message: String, cause: EtcdError? = nil) {
        self.code = code
        self.key = key
        self.message = message
        self.cause = cause
    }

    package init(_ error: EtcdError, key: String) {
        let code: Code =
            switch error.code {
            case .deadlineExceeded, .unavailable, .canceled, .unknown, .internal, .resourceExhausted, .aborted: .unavailable
            default: .refused
            }
        self.init(code, key: key, error.description, cause: error)
    }

    package var description: String { "\(self.key): \(self.message)" }
}
