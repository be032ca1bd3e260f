internal import Backups
internal import Platform
internal import Synchronization

/// Checks that an S3 service honours conditional writes. Some ignore the condition, and two controllers could then overwrite
/// each other's backups unnoticed.
final class ConditionalWriteProbe: Sendable {
    /// The names of the files that it is tried with begin so.
    static let prefix = ".quorate-check-"

    private let client: S3Client
    /// What is known to be obeyed. What is not is tried again each time: the store may have been renewed.
    private let obeyed = Mutex<Set<String>>([])

    init(_ client: S3Client) { self.client = client }

    static func headers(_ condition: PutCondition) -> [(name: String, value: String)] {
        switch condition {
        case .always: []
        case .absent: [("if-none-match", "*")]
        case .unchanged(let tag): [("if-match", "\"\(tag)\"")]
        }
    }

    /// - Throws: ``BackupError/Code/refused`` where the store ignores conditions such as this one.
    func require(_ condition: PutCondition) throws(BackupError) {
        guard let header = Self.headers(condition).first?.name else { return }
        if self.obeyed.withLock({ $0.contains(header) }) { return }
        var random = SystemRandomNumberGenerator()
        let key = self.client.place.key(Self.prefix + String(random.next() as UInt64, radix: 16))
        let isObeyed: Bool
        do {
            // If an answer got lost, the second try of the first meets the condition: no harm, the name is fresh.
            _ = try self.write(key, "first", .absent)
            isObeyed = try self.write(key, "second", condition == .absent ? .absent : .unchanged("0")) != ""
        } catch {
            self.remove(key)
            throw error
        }
        self.remove(key)
        guard isObeyed else {
            let name = header == "if-none-match" ? "If-None-Match" : "If-Match"
            throw BackupError(
                .refused,
                "\(self.client.place.uri): this store ignores \(name) and overwrites files, so two controllers could spoil "
                    + "each other's backups; upgrade it, or use another store")
        }
        self.obeyed.withLock { _ = $0.insert(header) }
    }

    /// - Returns: The code of the answer.
    private func write(_ key: String, _ text: String, _ condition: PutCondition) throws(BackupError) -> String {
        var request = S3Request(method: "PUT", key: key, body: Array(text.utf8), right: "s3:PutObject")
        request.headers = Self.headers(condition)
        return try self.client.call(request, accepting: ["PreconditionFailed", "NoSuchKey"]).code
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
