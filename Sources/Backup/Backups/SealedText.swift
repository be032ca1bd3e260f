package import Platform

/// A JSON object in a file, followed by the SHA-256 of all that comes before it in the same file, so that every change shows:
/// manifests, and the record of removed ones.
package enum SealedText {
    /// What follows the last field of an object, whose text without its closing brace is `body`.
    private static func seal(_ body: ArraySlice<UInt8>, isOneLine: Bool) -> [UInt8] {
        Array((isOneLine ? ",\"checksum\":\"\(sha256(body))\"}\n" : ",\n  \"checksum\": \"\(sha256(body))\"\n}\n").utf8)
    }

    package static func write(_ object: Mapping, isOneLine: Bool = false) -> [UInt8] {
        let body = Node.mapping(object).json(isPretty: !isOneLine).dropLast(isOneLine ? 1 : 3)
        return body + self.seal(body, isOneLine: isOneLine)
    }

    package static func read(
        _ bytes: [UInt8], of path: String, isOneLine: Bool = false, limits: Limits = Limits()
    ) throws(BackupError) -> Node {
        let body = bytes.dropLast(self.seal([], isOneLine: isOneLine).count)
        guard bytes[body.count...].elementsEqual(self.seal(body, isOneLine: isOneLine)) else {
            throw BackupError(
                .damaged, "\(path): at byte \(body.count): the checksum at its end does not match its content")
        }
        do {
            return try Node.read(json: bytes, limits: limits)
        } catch {
            throw BackupError(.damaged, "\(path): \(error)")
        }
    }
}

// MARK: Records

extension SealedText {
    /// A record is a sealed object that begins with its `apiVersion` and `kind`.
    package static func record(kind: String, _ fields: Mapping, isOneLine: Bool = false) -> [UInt8] {
        var object: Mapping = ["apiVersion": .string(FieldReader.apiVersion), "kind": .string(kind)]
        for entry in fields.entries { object[entry.key] = entry.value }
        return self.write(object, isOneLine: isOneLine)
    }

    /// - Throws: ``BackupError/Code/damaged`` unless the bytes are a record of this kind.
    package static func fields(kind: String, in bytes: [UInt8], of path: String) throws(BackupError) -> FieldReader {
        let reader = FieldReader(object: try self.read(bytes, of: path), path: path)
        try reader.kind(among: [kind])
        return reader
    }
}

extension BackupFiles {
    /// The fields of a record; nil if the file is missing. Blocks.
    /// - Throws: ``BackupError/Code/damaged`` unless it is a record of this kind, or the store's error if it is unreadable.
    func readRecord(_ name: String, kind: String, limit: Int) throws(BackupError) -> FieldReader? {
        guard let bytes = try self.readIfPresent(name, limit: limit) else { return nil }
        return try SealedText.fields(kind: kind, in: bytes, of: "\(self.uri)/\(name)")
    }

    /// Replaces a record. Blocks.
    package func putRecord(_ name: String, kind: String, _ fields: Mapping) throws(BackupError) {
        try self.put(name, SealedText.record(kind: kind, fields), if: .always)
    }
}
