package import EtcdWire

/// Decodes WAL segments whose bytes arrive in parts, and checks each record's checksum. It begins at the start of any segment.
package struct RecordDecoder {
    /// The start of a record whose end has not arrived.
    private var pending: [UInt8] = []
    private var crc: UInt32?

    package init() {}

    /// - Returns: The entries that these bytes complete; nil if a record is damaged.
    package mutating func entries(adding part: [UInt8]) -> [RaftEntry]? {
        let bytes = self.pending.isEmpty ? part : self.pending + part
        var entries: [RaftEntry] = []
        var offset = 0
        while offset + Frame.headerBytes <= bytes.count {
            guard let length = Frame.frameLength(Frame.lengthField(bytes, at: offset)) else { return nil }
            if length > bytes.count - offset { break }
            guard let (record, kind) = Frame.validRecord(bytes, at: offset, continuing: self.crc),
                let content = RecordContent(kind, bytes, record.data)
            else { return nil }
            if case .entry(let entry) = content { entries.append(entry.entry(bytes)) }
            self.crc = record.crc
            offset = record.end
        }
        self.pending = Array(bytes[offset...])
        return entries
    }
}
