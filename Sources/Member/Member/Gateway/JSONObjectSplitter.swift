/// Cuts a stream of bytes into the JSON objects that follow each other in it, wherever its parts begin and end.
/// It only counts braces: whether an object is valid is for its parser to say.
struct JSONObjectSplitter: Sendable {
    private let maxObjectBytes: Int
    private var pending: [UInt8] = []
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    init(maxObjectBytes: Int) { self.maxObjectBytes = maxObjectBytes }

    /// Passes on each object that these bytes complete.
    /// - Throws: At the first byte that belongs to no object or exceeds the limit, and what `body` throws.
    mutating func append(_ bytes: [UInt8], _ body: ([UInt8]) throws(GatewayError) -> Void) throws(GatewayError) {
        for byte in bytes {
            if self.depth == 0 {
                if " \t\r\n".utf8.contains(byte) { continue }
                guard byte == UInt8(ascii: "{") else { throw GatewayError(code: 3, "expected a JSON object") }
            }
            guard self.pending.count < self.maxObjectBytes else {
                throw GatewayError(code: 3, "etcdserver: request is too large")
            }
            self.pending.append(byte)
            self.scan(byte)
            guard self.depth == 0 else { continue }
            defer { self.pending = [] }
            try body(self.pending)
        }
    }

    private mutating func scan(_ byte: UInt8) {
        switch byte {
        case _ where self.isEscaped: self.isEscaped = false
        case UInt8(ascii: "\\"): self.isEscaped = self.isInString
        case UInt8(ascii: "\""): self.isInString.toggle()
        case UInt8(ascii: "{") where !self.isInString: self.depth += 1
        case UInt8(ascii: "}") where !self.isInString: self.depth -= 1
        default: break
        }
    }
}
