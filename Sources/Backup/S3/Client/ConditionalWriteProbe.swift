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
///
/// It also refuses a write-once bucket, in which backups cannot be completed and every attempt would leave objects behind. The
/// first scratch object stays there, and from then on shows without any new object whether the bucket is still write-once.
final class ConditionalWriteProbe: Sendable {
    /// The prefix of the scratch objects' names.
    static let prefix = ".quorate-check-"
    /// How long missing support is assumed before the store is probed again. It may have been upgraded.
    private static let recheck = Duration.seconds(3600)
    private static let failed: Set = ["PreconditionFailed", "NoSuchKey"]

    /// With this many scratch objects left over, as by a key that may not delete, the newest one is used again.
    private static let maxLeftovers = 4
    private static let refusalBackoff = Backoff(base: .seconds(15), cap: .seconds(300))

    /// That the bucket was found to be write-once.
    private struct Refusal {
        var error: BackupError
        var at: Timestamp
        /// How many probes in a row found that.
        var count: Int
    }

    private let client: S3Client
    /// Locked during a probe, so that concurrent writers do not each leave a scratch object.
    private let refusal = Mutex<Refusal?>(nil)
    /// By the name of the header.
    private let known = Mutex<[String: (support: ConditionSupport, at: Timestamp)]>([:])

    init(_ client: S3Client) { self.client = client }

    /// The headers that were probed and found missing.
    var missing: [String] { self.known.withLock { $0.filter { $0.value.support == .missing }.keys.sorted() } }

    func support(of condition: PutCondition) throws(BackupError) -> ConditionSupport {
        guard condition != .always else { return .standard }
        let header = condition == .absent ? "If-None-Match" : "If-Match"
        if let support = self.knownSupport(of: header) { return support }
        return try self.refusal.withLock { (refusal) throws(BackupError) -> ConditionSupport in
            if let support = self.knownSupport(of: header) { return support }
            let now = self.client.now
            if let refusal, (.zero..<Self.refusalBackoff.longestDelay(after: refusal.count)).contains(now - refusal.at) {
                throw refusal.error
            }
            do throws(BackupError) {
                let support = try self.probe(condition)
                self.known.withLock { $0[header] = (support, now) }
                refusal = nil
                return support
            } catch {
                if error.code == .refused, error.isLasting {
                    refusal = Refusal(error: error, at: now, count: (refusal?.count ?? 0) + 1)
                }
                throw error
            }
        }
    }

    /// Makes the next conditional write probe again, because the bucket may have become write-once.
    func forget() { self.known.withLock { $0 = [:] } }

    private func knownSupport(of header: String) -> ConditionSupport? {
        guard let known = self.known.withLock({ $0[header] }) else { return nil }
        return known.support != .missing || self.client.now - known.at < Self.recheck ? known.support : nil
    }

    private func probe(_ condition: PutCondition) throws(BackupError) -> ConditionSupport {
        var random = SystemRandomNumberGenerator()
        var key = self.client.place.key(Self.prefix + String(random.next() as UInt64, radix: 16))
        let leftovers = try self.leftovers()
        if let newest = leftovers.max(by: { $0.modified < $1.modified }) {
            // It may belong to another writer's probe. The same bytes do not change its ETag, so that is not disturbed.
            try self.requireOverwrite(of: newest.name)
            if leftovers.count >= Self.maxLeftovers { key = newest.name }
        }
        let result = Result { () throws(BackupError) in
            try condition == .absent ? self.probeAbsent(key) : self.probeUnchanged(key)
        }
        if let error = self.remove(key), error.isRefusal, (try? self.tag(of: key)) != nil {
            try self.requireOverwrite(of: key)
        }
        return try result.get()
    }

    /// - Throws: A lasting ``BackupError/Code/refused`` if the store refuses to replace an existing scratch object.
    private func requireOverwrite(of key: String) throws(BackupError) {
        do throws(BackupError) { _ = try self.write(key, .standard, .always) } catch {
            guard error.isRefusal else { throw error }
            throw BackupError(
                .refused,
                "\(self.client.place.uri) is write-once or read-only, and cannot hold backups, which replace and delete "
                    + "objects. Remove its retention policy, or use versioning with Object Lock instead (\(error.message))",
                isLasting: true)
        }
    }

    private func probeAbsent(_ key: String) throws(BackupError) -> ConditionSupport {
        let first = try self.write(key, .standard, .absent)
        // After a lost response, the retry is refused because the first attempt succeeded.
        if !first.isEmpty {
            guard Self.failed.contains(first), try self.tag(of: key) != nil else {
                // Only an object that exists can show whether the bucket is write-once.
                _ = try self.write(key, .standard, .always)
                return .missing
            }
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
    /// - Returns: Why it could not be removed.
    @discardableResult
    private func remove(_ key: String) -> BackupError? {
        do throws(BackupError) {
            _ = try self.client.call(S3Request(method: "DELETE", key: key, right: "s3:DeleteObject", tries: 2))
            return nil
        } catch {
            return error
        }
    }

    /// Removes what was left where a program ended in between.
    func sweep(before time: Timestamp) throws(BackupError) {
        for file in try self.leftovers() where file.modified < time { self.remove(file.name) }
    }

    /// The scratch objects in the bucket, with their whole keys.
    private func leftovers() throws(BackupError) -> [BackupFile] {
        var files: [BackupFile] = []
        var request = S3Request(method: "GET", key: "", right: "s3:ListBucket", root: "ListBucketResult")
        let query = [("list-type", "2"), ("prefix", self.client.place.key(Self.prefix))]
        request.query = query
        var token: String?
        while let page = ObjectPage(try self.client.call(request).document) {
            files += page.files.filter { $0.name.hasPrefix(self.client.place.key(Self.prefix)) }
            guard let next = page.next, next != token else { break }
            token = next
            request.query = query + [("continuation-token", next)]
        }
        return files
    }
}

extension BackupError {
    /// Whether the store understood a request, and will not carry it out.
    var isRefusal: Bool { self.code == .denied || self.code == .refused }
}
