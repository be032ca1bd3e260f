internal import Backups
internal import Platform
internal import Synchronization

/// How a store supports one kind of conditional write.
enum ConditionSupport: Sendable {
    case standard
    /// `If-Match` works only with an ETag that is not in quotes, as on Ceph's gateway.
    case unquoted
    /// The header is ignored, as by `rclone serve s3`, or refused, as by Backblaze B2.
    case missing

    func headers(_ condition: PutCondition) -> [(name: String, value: String)] {
        switch (self, condition) {
        case (.missing, _), (_, .always): []
        case (_, .absent): [("if-none-match", "*")]
        case (.unquoted, .unchanged(let tag)): [("if-match", tag)]
        case (.standard, .unchanged(let tag)): [("if-match", "\"\(tag)\"")]
        }
    }
}

/// Finds out with a scratch object which conditional writes a store supports. A header counts only if a write whose condition
/// holds succeeds, and a write whose condition does not hold is refused.
final class ConditionalWriteProbe: Sendable {
    /// The prefix of the scratch objects' names.
    static let prefix = ".quorate-check-"
    /// How long missing support is assumed before the store is probed again. It may have been upgraded.
    private static let recheck = Duration.seconds(3600)
    private static let failed: Set = ["PreconditionFailed", "NoSuchKey"]

    private let client: S3Client
    /// By the name of the header.
    private let known = Mutex<[String: (support: ConditionSupport, at: Timestamp)]>([:])

    init(_ client: S3Client) { self.client = client }

    /// The headers that were probed and found missing.
    var missing: [String] { self.known.withLock { $0.filter { $0.value.support == .missing }.keys.sorted() } }

    func support(of condition: PutCondition) throws(BackupError) -> ConditionSupport {
        guard condition != .always else { return .standard }
        let (header, now) = (condition == .absent ? "If-None-Match" : "If-Match", self.client.now)
        if let known = self.known.withLock({ $0[header] }), known.support != .missing || now - known.at < Self.recheck {
            return known.support
        }
        var random = SystemRandomNumberGenerator()
        let key = self.client.place.key(Self.prefix + String(random.next() as UInt64, radix: 16))
        defer { self.remove(key) }
        let support = try condition == .absent ? self.probeAbsent(key) : self.probeUnchanged(key)
        self.known.withLock { $0[header] = (support, now) }
        return support
    }

    private func probeAbsent(_ key: String) throws(BackupError) -> ConditionSupport {
        let first = try self.write(key, .standard, .absent)
        // After a lost response, the retry is refused because the first attempt succeeded.
        if !first.isEmpty {
            guard Self.failed.contains(first), try self.tag(of: key) != nil else { return .missing }
        }
        return Self.failed.contains(try self.write(key, .standard, .absent)) ? .standard : .missing
    }

    private func probeUnchanged(_ key: String) throws(BackupError) -> ConditionSupport {
        _ = try self.write(key, .standard, .always)
        for support in [ConditionSupport.standard, .unquoted] {
            guard let tag = try self.tag(of: key) else { break }
            // A changed ETag means that the write succeeded, and its response was lost.
            if try !self.write(key, support, .unchanged(tag)).isEmpty, try self.tag(of: key) == tag { continue }
            let other = String(repeating: "0", count: 32)
            return Self.failed.contains(try self.write(key, support, .unchanged(other))) ? support : .missing
        }
        return .missing
    }

    /// - Returns: The error code; empty on success.
    private func write(_ key: String, _ support: ConditionSupport, _ condition: PutCondition) throws(BackupError) -> String {
        var request = S3Request(method: "PUT", key: key, body: Array("probe".utf8), right: "s3:PutObject")
        request.headers = support.headers(condition)
        return try self.client.call(request, accepting: condition == .always ? [] : Self.failed.union(["NotImplemented"])).code
    }

    private func tag(of key: String) throws(BackupError) -> String? {
        let response = try self.client.call(S3Request(method: "GET", key: key, right: "s3:GetObject"), accepting: ["NoSuchKey"])
        return response.code.isEmpty ? response.tag : nil
    }

    /// What stays is swept a day later.
    private func remove(_ key: String) {
        _ = try? self.client.call(S3Request(method: "DELETE", key: key, right: "s3:DeleteObject", tries: 2))
    }

    /// Removes what was left where a program ended in between.
    func sweep(before time: Timestamp) throws(BackupError) {
        var request = S3Request(method: "GET", key: "", right: "s3:ListBucket", root: "ListBucketResult")
        let query = [("list-type", "2"), ("prefix", self.client.place.key(Self.prefix))]
        request.query = query
        var token: String?
        while let page = ObjectPage(try self.client.call(request).document) {
            for file in page.files where file.modified < time { self.remove(file.name) }
            guard let next = page.next, next != token else { break }
            token = next
            request.query = query + [("continuation-token", next)]
        }
    }
}
