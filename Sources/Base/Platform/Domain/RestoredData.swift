/// What a restore brought back. The place of the restored member keeps it, so that a controller can tell it after any crash.
package struct RestoredData: Sendable, Hashable {
    /// The revision that was restored, and the one that the new cluster continues from.
    package var revision: Int64
    package var startRevision: Int64
    /// Which source had which part, what was chosen, and what is lost: a sentence each.
    package var sources: [String]
    /// Nil unless the data is a point of a known timeline, and can be made again from that.
    package var origin: TimelineOrigin?

    package init(revision: Int64, startRevision: Int64, sources: [String]) {
        self.revision = revision
        self.startRevision = startRevision
        self.sources = sources
    }
}

/// `place.json` stores it, and agents send it, as one string that holds JSON: earlier versions read that form.
extension RestoredData: Codable {
    /// The string that is stored and sent.
    private var text: String {
        var fields: Mapping = [
            "revision": .int(self.revision), "startRevision": .int(self.startRevision),
            "sources": .sequence(self.sources.map { .string($0) }),
        ]
        if let origin { fields["origin"] = .mapping(origin.fields) }
        return String(decoding: Node.mapping(fields).json(), as: UTF8.self)
    }

    /// Nil where the text is something else.
    fileprivate init?(text: String) {
        guard let node = try? Node.read(json: Array(text.utf8)), let revision = node["revision"]?.int,
            let startRevision = node["startRevision"]?.int
        else { return nil }
        self.init(
            revision: Int64(clamping: revision), startRevision: Int64(clamping: startRevision),
            sources: (node["sources"]?.sequence ?? []).compactMap(\.string))
        self.origin = TimelineOrigin(node["origin"])
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let data = RestoredData(text: try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "expected the report of a restore")
        }
        self = data
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.text)
    }
}

extension KeyedDecodingContainer {
    /// A report that cannot be read counts as none: it must not hide the member that it belongs to.
    package func decodeIfPresent(_ type: RestoredData.Type, forKey key: Key) throws -> RestoredData? {
        try self.decodeIfPresent(String.self, forKey: key).flatMap { RestoredData(text: $0) }
    }
}
