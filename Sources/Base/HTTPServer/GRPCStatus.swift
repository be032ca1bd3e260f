/// How a call ended, as gRPC puts it into the trailers: a code and a text for whoever reads the error.
///
/// Source: https://github.com/grpc/grpc/blob/master/doc/statuscodes.md
package struct GRPCStatus: Error, Hashable, Sendable, CustomStringConvertible {
    /// One of gRPC's sixteen codes; others may come from a peer that knows more of them.
    package struct Code: Hashable, Sendable, CustomStringConvertible {
        package let rawValue: UInt8

        package init(rawValue: UInt8) {
            self.rawValue = rawValue
        }

        package static let ok = Code(rawValue: 0)
        package static let cancelled = Code(rawValue: 1)
        package static let unknown = Code(rawValue: 2)
        static let invalidArgument = Code(rawValue: 3)
        static let deadlineExceeded = Code(rawValue: 4)
        package static let notFound = Code(rawValue: 5)
        static let alreadyExists = Code(rawValue: 6)
        static let permissionDenied = Code(rawValue: 7)
        static let resourceExhausted = Code(rawValue: 8)
        package static let failedPrecondition = Code(rawValue: 9)
        package static let aborted = Code(rawValue: 10)
        static let outOfRange = Code(rawValue: 11)
        package static let unimplemented = Code(rawValue: 12)
        package static let `internal` = Code(rawValue: 13)
        package static let unavailable = Code(rawValue: 14)
        static let dataLoss = Code(rawValue: 15)
        static let unauthenticated = Code(rawValue: 16)

        package var description: String { "\(self.rawValue)" }
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String = "") {
        self.code = code
        self.message = message
    }

    package static let ok = GRPCStatus(.ok)

    package var description: String { "\(self.code): \(self.message)" }
}
