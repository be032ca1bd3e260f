/// Cuts a stream of bytes into lines.
package struct LineSplitter {
    private var rest: [UInt8] = []
    private let limit: Int

    package init(limit: Int) {
        self.limit = limit
    }

    /// The lines that end in these bytes, empty ones left out.
    package mutating func push(_ bytes: some Sequence<UInt8>) throws(CommandError) -> [[UInt8]] {
        var lines: [[UInt8]] = []
        for byte in bytes {
            if byte == UInt8(ascii: "\n") {
                if !self.rest.isEmpty { lines.append(self.rest) }
                self.rest = []
            } else {
                guard self.rest.count < self.limit else { throw CommandError(.failed, "the controller sent an endless line") }
                self.rest.append(byte)
            }
        }
        return lines
    }
}
