internal import NIOHPACK
internal import Platform

/// A request's header fields, parsed only where they are asked for. Names are lower case, as HTTP/2 has them.
package struct Metadata: Sendable {
    private let headers: HPACKHeaders

    init(_ headers: HPACKHeaders) {
        self.headers = headers
    }

    /// The first value of a field. Of one whose name ends in `-bin` it is the base64 text; see ``binary(_:)``.
    package subscript(_ name: String) -> String? {
        self.headers.first(name: name)
    }

    /// Every value of a field, in order.
    package func all(_ name: String) -> [String] {
        self.headers[name]
    }

    /// The bytes of a field whose name ends in `-bin`; nil when there is none or it is not base64.
    func binary(_ name: String) -> [UInt8]? {
        self.headers.first(name: name).flatMap { Base64.decode($0.utf8) }
    }
}
