internal import Glibc
package import Platform

/// Where a snapshot file is: a path of this machine, a `file:` URI of one, or the `s3:` URI of a file in a bucket.
package struct SnapshotLocation: Sendable, Hashable {
    /// Absolute. Of a file in a bucket its URI, which a ``BackupDisk`` takes for a path.
    package var path: String

    /// - Parameter path: A relative path starts at the current directory.
    package init(path: String) {
        self.path = Self.absolute(path)
    }

    /// `s3://…` as it is; `file:///…` with every byte but those that a path commonly has percent-encoded.
    package var uri: String {
        Self.isInBucket(self.path) ? self.path : "file://" + PercentEncoding.path(self.path)
    }

    /// Reads `file:///…`, `file://localhost/…`, `s3://BUCKET/…`, or a path.
    package static func parse(_ text: String) throws(BackupError) -> SnapshotLocation {
        if let kind = BucketKind(uri: text) {
            let uri = try Self.inBucket(text)
            guard uri.dropFirst(kind.uriPrefix.count).contains("/") else {
                throw BackupError(.refused, at: text, "names a bucket and no file in it: \(kind.uriPrefix)BUCKET/NAME.snapshot")
            }
            return SnapshotLocation(path: uri)
        }
        guard let path = try Self.path(of: text) else { return SnapshotLocation(path: try Self.checked(text[...], text)) }
        guard path.hasPrefix("/") else {
            throw BackupError(.refused, at: text, "a file URI names an absolute path of this host: file:///…")
        }
        return SnapshotLocation(path: try Self.checked(path[...], text))
    }

    /// The decoded path of a URI, or nil where the text is no URI.
    private static func path(of text: String) throws(BackupError) -> String? {
        guard let colon = text.utf8.firstIndex(of: UInt8(ascii: ":")), text[colon...].hasPrefix("://") else { return nil }
        let scheme = text[..<colon].lowercased()
        guard scheme == "file" else {
            throw BackupError(
                .refused, at: text,
                "snapshots are read from paths, file:// and \(BucketKind.uriPrefixes), not from \(scheme)://"
            )
        }
        var rest = text[colon...].dropFirst(3)
        if rest.hasPrefix("localhost/") { rest = rest.dropFirst("localhost".count) }
        let (decoded, isValid) = PercentEncoding.decode(rest.utf8)
        guard isValid else { throw BackupError(.refused, at: text, "% must be followed by two hexadecimal digits") }
        guard let path = String(validating: decoded, as: UTF8.self) else {
            throw BackupError(.refused, at: text, "the path is not valid UTF-8")
        }
        return path
    }

    /// Whether a path or URI is that of something in a bucket.
    package static func isInBucket(_ path: String) -> Bool {
        BucketKind(uri: path) != nil
    }

    /// The one form of a URI of a bucket, or of a file or directory in it: without `/` at its end. Names are taken as they are:
    /// in URIs of buckets nothing is percent-encoded.
    package static func inBucket(_ text: String) throws(BackupError) -> String {
        guard let scheme = BucketKind(uri: text)?.uriPrefix else {
            throw BackupError(.refused, at: text, "expected a URI that begins with \(BucketKind.uriPrefixes)")
        }
        var parts = text.dropFirst(scheme.count).split(separator: "/", omittingEmptySubsequences: false)[...]
        let (bucket, time) = Self.splitBucket(parts.popFirst() ?? "")
        // Stores differ in what else they allow; what has an `@` or `:` is the address of a machine.
        guard !bucket.isEmpty, bucket.utf8.allSatisfy(self.isOfBucketName), bucket != ".", bucket != ".." else {
            throw BackupError(
                .refused,
                at: text,
                "\(scheme) must be followed by a bucket's name: letters, digits, \"-\", \".\" and \"_\""
                    + (bucket.contains("@") ? ". To read it as it was: \(scheme)BUCKET@2026-11-22T14:03:22Z/PREFIX" : ""))
        }
        while parts.last?.isEmpty == true { parts.removeLast() }
        for part in parts where ["", ".", ".."].contains(part) {
            throw BackupError(.refused, at: text, "expected a name between two \"/\", not \"\(part)\"")
        }
        let uri = scheme + ([bucket + (time.map(Self.timeSuffix) ?? "")[...]] + parts).joined(separator: "/")
        guard !uri.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }), uri.utf8.count <= 1024 else {
            throw BackupError(.refused, "\"\(text)\" names no file: it is too long, or has control characters")
        }
        return uri
    }

    /// Separates the time from a URI such as `s3://bucket@2026-11-22T14:03:22Z/prefix`. Any other text has none.
    package static func splitTime(from uri: String) -> (uri: String, time: Timestamp?) {
        guard let scheme = BucketKind(uri: uri)?.uriPrefix else { return (uri, nil) }
        let authority = uri.dropFirst(scheme.count).prefix { $0 != "/" }
        let (bucket, time) = Self.splitBucket(authority)
        return ("\(scheme)\(bucket)\(uri[authority.endIndex...])", time)
    }

    private static func splitBucket(_ text: Substring) -> (name: Substring, time: Timestamp?) {
        guard let sign = text.firstIndex(of: "@"), let time = Timestamp(pasted: text[sign...].dropFirst()) else {
            return (text, nil)
        }
        return (text[..<sign], time)
    }

    /// `@2026-11-22T14:03:22.25Z`, without trailing zeros in the fraction.
    static func timeSuffix(_ time: Timestamp) -> String {
        var text = time.exact.dropLast()
        while text.contains("."), text.last == "0" { text.removeLast() }
        return "@\(text)Z"
    }

    private static func isOfBucketName(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"):
            true
        default: false
        }
    }

    private static func checked(_ path: Substring, _ text: String) throws(BackupError) -> String {
        guard !path.isEmpty, !path.utf8.contains(0), path.utf8.count <= 4096 else {
            throw BackupError(.refused, "\"\(text)\" names no snapshot file")
        }
        return String(path)
    }

    static func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/"), !self.isInBucket(path), let here = unsafe getcwd(nil, 0) else { return path }
        defer { unsafe free(here) }
        let relative = path.hasPrefix("./") ? path.dropFirst(2) : path[...]
        return unsafe "\(String(cString: here))/\(relative)"
    }
}
