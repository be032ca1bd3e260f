internal import Platform

/// An S3 response, with its error code if it has one.
struct S3Response: Sendable {
    var status: Int
    /// Names in small letters.
    var headers: [String: String]
    var body: [UInt8]
    /// The body as XML, where it is an error or was expected to be some.
    var document: XMLElement?
    /// S3's word for what went wrong, such as `NoSuchKey`; empty where nothing did. What has no body is known by its status.
    var code: String

    /// - Parameter root: The name of the root element that a good answer has; nil where it is no XML.
    init(status: Int, headers: [String: String], body: [UInt8], root: String? = nil) {
        self.status = status
        self.headers = headers
        self.body = body
        let isGood = (200..<300).contains(status)
        self.document = isGood && root == nil ? nil : XMLReader.read(body)
        // Some calls answer 200 at once, and tell of an error later.
        if let document = self.document, document.name == "Error" {
            self.code = document["Code"].map { Self.line($0, 60) } ?? ""
            if self.code.isEmpty { self.code = Self.code(of: status) }
        } else if isGood {
            // `rclone serve s3` answers with InitiateMultipartUpload, where AWS has InitiateMultipartUploadResult.
            let names = self.document.map { [$0.name, $0.name + "Result"] } ?? []
            self.code = (root.map { names.contains($0) } ?? true) ? "" : Self.broken
        } else {
            // A page in words, as web servers have for what is not there, says nothing of files.
            self.code = status == 404 && !body.isEmpty ? Self.broken : Self.code(of: status)
        }
    }

    /// A good status with a body that is not what was asked for.
    static let broken = "BrokenAnswer"

    /// What the store says in words, on one line.
    var message: String { Self.line(self.document?["Message"] ?? "", 200) }

    /// The region that the store says the bucket is in.
    var region: String? {
        // An opt-in region may be named only in the message: "The ap-east-1 location constraint is incompatible …".
        let words = self.code == "IllegalLocationConstraintException" ? self.message.split(separator: " ") : []
        let named = words.first { $0.contains("-") && $0.last?.isNumber == true }.map(String.init)
        let region = self.headers["x-amz-bucket-region"] ?? self.document?["Region"] ?? named ?? ""
        return isRegion(region) ? region : nil
    }

    /// The store's time.
    var date: Timestamp? { self.headers["date"].flatMap { Timestamp(httpDate: $0) } }

    /// The mark of an object's contents, without quotes.
    var tag: String? { self.headers["etag"].map(unquoted) }

    /// Of `Content-Range: bytes 0-99/1234`.
    var range: (first: Int64, last: Int64, size: Int64)? {
        guard let text = self.headers["content-range"], text.hasPrefix("bytes ") else { return nil }
        let numbers = text.dropFirst(6).split(omittingEmptySubsequences: false) { $0 == "-" || $0 == "/" }.map { Int64($0) }
        guard numbers.count == 3, let first = numbers[0], let last = numbers[1], let size = numbers[2], first >= 0,
            last >= first, size > last
        else { return nil }
        return (first, last, size)
    }

    private static func code(of status: Int) -> String {
        switch status {
        case 301, 307, 308: "PermanentRedirect"
        case 403: "AccessDenied"
        case 404: "NoSuchKey"
        case 412: "PreconditionFailed"
        case 416: "InvalidRange"
        case 501: "NotImplemented"
        case 503: "SlowDown"
        default: "Status\(status)"
        }
    }

    /// Words from outside, for a message of one line.
    static func line(_ text: String, _ limit: Int) -> String {
        String(text.unicodeScalars.map { $0.value < 32 || $0.value == 127 ? " " : Character($0) }.prefix(limit))
    }
}

func unquoted(_ tag: String) -> String {
    var bytes = tag.utf8.dropFirst(tag.hasPrefix("W/") ? 2 : 0)
    let quote = UInt8(ascii: "\"")
    if bytes.count >= 2, bytes.first == quote, bytes.last == quote { bytes = bytes.dropFirst().dropLast() }
    return String(Substring(bytes))
}

private func isUpperCase(_ byte: UInt8) -> Bool { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) }

/// Whether a text can be a region's name. It becomes part of a host's name, and is signed in the case that it was given in.
func isRegion(_ text: String) -> Bool {
    !text.isEmpty && text.utf8.count <= 32 && text.first != "-"
        && text.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
                || isUpperCase(byte) || byte == UInt8(ascii: "-")
        }
}
