internal import Backups
internal import Platform

/// What to do after a failed request.
enum RetryDecision: Sendable, Hashable {
    /// Wait, and send it again.
    /// - isDoubtful: Whether it may have been carried out all the same.
    case again(isDoubtful: Bool)
    /// Put this right, and send it again: once each.
    case correct(Correction)
    case report(BackupError.Code)

    enum Correction: Sendable, Hashable {
        /// They may have been replaced, as those of a session are.
        case credentials
        /// The key may have been replaced by one with more permissions.
        case permissions
        case clock
        case region
    }

    init(to response: S3Response) {
        switch response.code {
        case "SignatureDoesNotMatch", "InvalidAccessKeyId", "ExpiredToken", "InvalidToken", "TokenRefreshRequired":
            self = .correct(.credentials)
        case "RequestTimeTooSkewed":
            self = .correct(.clock)
        case "PermanentRedirect", "TemporaryRedirect", "Redirect", "AuthorizationHeaderMalformed",
            "IllegalLocationConstraintException":
            self = .correct(.region)
        case "RequestTimeout", "BadDigest", "IncompleteBody", "XAmzContentSHA256Mismatch", "ConditionalRequestConflict",
            "OperationAborted":
            self = .again(isDoubtful: false)
        case "PreconditionFailed": self = .report(.conflict)
        case "NoSuchKey": self = .report(.notFound)
        // Not that a file is missing: whoever reads that may conclude that there never was one.
        case "NoSuchBucket", "NoSuchUpload": self = .report(.unavailable)
        case "XMinioStorageFull", "QuotaExceeded", "XMinioAdminBucketQuotaExceeded", "InsufficientStorage":
            self = .report(.full)
        // Not a fault that passes: the store does not know something that we asked for.
        case "NotImplemented": self = .report(.refused)
        // One file is in cold storage. That says nothing of the credentials, or of the other files.
        case "InvalidObjectState": self = .report(.refused)
        case S3Response.broken, "InternalError", "SlowDown", "ServiceUnavailable": self = .again(isDoubtful: true)
        default:
            switch response.status {
            case 507: self = .report(.full)
            case 408, 425, 429: self = .again(isDoubtful: false)
            case 500...: self = .again(isDoubtful: true)
            case 401, 403: self = .correct(.permissions)
            default: self = .report(.refused)
            }
        }
    }
}

/// Counts how often a request was sent, and says how long to wait.
struct Attempts: Sendable {
    /// How often it may be sent, corrections aside.
    var most: Int
    private(set) var sent = 1
    /// Whether one of them may have been carried out, though nobody said so.
    private(set) var isDoubtful = false
    private var corrected: Set<RetryDecision.Correction> = []

    /// Seconds.
    private static let longest = 20

    init(most: Int) { self.most = most }

    /// Whether to correct this, and send the request again.
    mutating func mayCorrect(_ correction: RetryDecision.Correction) -> Bool { self.corrected.insert(correction).inserted }

    /// How long to wait before the request is sent again; nil when it was sent often enough.
    /// - Parameter asked: What the store asks for with `Retry-After`, in seconds.
    mutating func wait(
        isDoubtful: Bool, asked: String?, random: inout some RandomNumberGenerator
    ) -> Duration? {
        self.isDoubtful = self.isDoubtful || isDoubtful
        guard self.sent < self.most else { return nil }
        self.sent += 1
        let wait = Backoff(cap: .seconds(Self.longest), jitter: 1).delay(after: self.sent, using: &random)
        guard let asked = asked.flatMap({ Int($0) }), asked > 0 else { return wait }
        return min(.seconds(Self.longest), .seconds(min(asked, Self.longest)) + wait)
    }
}
