/// What to do when a mapping has a key twice.
package enum DuplicateKeys: Sendable {
    case refuse
    /// As Go's YAML readers do in kubeconfig files and etcd's configuration file.
    case keepLast
}

extension Node {
    /// Reads every document of a YAML or JSON text, in UTF-8 or UTF-16.
    ///
    /// Scalars follow YAML 1.2's core schema. Aliases and merge keys (`<<`) are expanded, and count against the limits as if
    /// they were written out. Reports every error up to the first syntax error, after which nothing can be read.
    package static func read(yaml bytes: [UInt8], limits: Limits = Limits()) -> [ParsedDocument] {
        self.read(yaml: bytes, limits: limits, duplicateKeys: .refuse)
    }

    package static func read(yaml bytes: [UInt8], limits: Limits = Limits(), duplicateKeys: DuplicateKeys) -> [ParsedDocument] {
        let text: [UInt8]
        do throws(YAMLError) {
            guard bytes.count <= limits.size else {
                throw YAMLError(
                    mark: Mark(line: 1, column: 1), message: "\(bytes.count) bytes; at most \(limits.size) are read")
            }
            text = try normalizedUTF8(bytes)
            if let error = encodingError(text) { throw error }
        } catch {
            return [ParsedDocument(root: nil, errors: [error])]
        }
        // libyaml refuses JSON's surrogate pairs.
        if text.first(where: { $0 > 0x20 }) == UInt8(ascii: "{"), let root = try? Node.read(json: text, limits: limits) {
            return [ParsedDocument(root: root)]
        }
        return unsafe text.withUnsafeBufferPointer { buffer in
            var builder = TreeBuilder(limits: limits, duplicateKeys: duplicateKeys)
            do throws(YAMLError) {
                var reader = try unsafe EventReader(unsafe: buffer)
                while try builder.handle(reader.next()) {}
            } catch {
                builder.stop(UnusualSpaces(in: text).annotate(error))
            }
            return builder.documents
        }
    }

    /// The value as a boolean of YAML 1.1, which Go's readers follow: `yes`, `no`, `on` and `off` count if they are not quoted.
    package var yaml11Bool: Bool? {
        switch self.source {
        case "y", "Y", "yes", "Yes", "YES", "on", "On", "ON": true
        case "n", "N", "no", "No", "NO", "off", "Off", "OFF": false
        default: self.bool
        }
    }

    /// The value as an integer, also if it is written as a float. Helm renders 8589934592 as `8.589934592e+09`.
    package var wholeNumber: Int128? {
        // Larger floats may have been rounded.
        guard case .float(let value) = self.value else { return self.int }
        return value.magnitude <= 0x1p53 ? Int128(exactly: value) : nil
    }
}
