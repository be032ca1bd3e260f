internal import Backups
internal import Platform
internal import Synchronization

/// Sends signed requests to one bucket, corrects the region and the clock skew, and retries. Every call blocks its thread.
final class S3Client: Sendable {
    let place: S3Location
    let limits: S3Limits
    private let environment: [String: String]
    private let connection: any S3Transport
    private let identity: S3Identity
    private let clock: any WallClock
    private let pause: @Sendable (Duration) -> Void
    private let state: Mutex<State>

    /// What was learnt.
    private struct State: Sendable {
        var address: S3Address
        var region: String
        /// How much later it is at the store.
        var offset: Duration = .zero
        var random: SeededRandom
        var pace = Pace()
    }

    init(
        _ place: S3Location, environment: [String: String], over connection: any S3Transport, disk: any Disk,
        clock: any WallClock, limits: S3Limits, readSecret: S3Files.ReadSecret? = nil,
        pause: @escaping @Sendable (Duration) -> Void
    ) throws(BackupError) {
        let profile = try ProfileSettings(of: place, files: LocalFiles(environment: environment, disk: disk))
        let files = LocalFiles(environment: environment, disk: disk, profile: profile)
        let configured = files.variable("AWS_REGION") ?? files.variable("AWS_DEFAULT_REGION") ?? profile.region
        let region = place.region.isEmpty ? configured ?? "us-east-1" : place.region
        guard isRegion(region) else {
            throw BackupError(.refused, at: place.uri, "the region is not a name such as eu-central-1: \(region.prefix(40))")
        }
        let address = try S3Address(of: place, region: region, environment: environment, profile: profile)
        self.place = place
        self.clock = clock
        self.limits = limits
        self.pause = pause
        self.identity = S3Identity(place, files: files, transport: connection, readSecret: readSecret)
        self.environment = environment
        self.connection = connection
        var random = SystemRandomNumberGenerator()
        self.state = Mutex(State(address: address, region: region, random: SeededRandom(seed: random.next())))
    }

    /// What time it is at the store.
    var now: Timestamp { self.clock.now() + self.state.withLock { $0.offset } }

    /// Sends a request until there is an answer that can be used.
    /// - Parameters:
    ///   - codes: What is an answer here, and no error, such as `NoSuchKey`.
    ///   - find: Called before a write is tried again whose answer may have got lost: what it wrote, if that is there.
    func call(
        _ request: S3Request, accepting codes: Set<String> = [],
        orFind find: (_ tries: Int) throws(BackupError) -> S3Response? = { _ throws(BackupError) in nil }
    ) throws(BackupError) -> S3Response {
        let hashes = request.hashes ?? BodyHashes(request.body ?? [])
        var attempts = Attempts(most: request.tries)
        while true {
            let credentials: Credentials
            do throws(BackupError) { credentials = try self.credentials() } catch {
                guard error.code == .unavailable else { throw error }
                let wait = self.state.withLock { attempts.wait(isDoubtful: false, asked: nil, random: &$0.random) }
                guard let wait else { throw error }
                self.pause(wait)
                continue
            }
            let (error, isDoubtful, asked): (BackupError, Bool, String?)
            switch try self.send(request, hashes, credentials) {
            case .failure(let problem) where problem.isUntrusted:
                let host = self.state.withLock { $0.address.host }
                throw BackupError(.denied, at: self.uri(request.key), "\(request.action): \(host): \(problem.reason)")
            case .failure(let problem):
                (error, isDoubtful, asked) = (self.error(request, problem), true, nil)
            case .success(let response):
                if response.code.isEmpty { return response }
                // The first try may have been the one that another now stands in the way of.
                if attempts.isDoubtful, let found = try find(request.tries) { return found }
                if codes.contains(response.code) { return response }
                switch RetryDecision(to: response) {
                case .correct(let correction):
                    guard attempts.mayCorrect(correction), try self.correct(correction, response) else {
                        throw self.error(request, response, .denied)
                    }
                    continue
                case .report(let code): throw self.error(request, response, code)
                case .again(let doubtful):
                    (error, isDoubtful) = (self.error(request, response, .unavailable), doubtful)
                    // R2 and GCS allow one write a second to a key, and respond to more with 429.
                    let seconds = response.headers["retry-after"].flatMap { Int($0) } ?? 0
                    asked = String(max(seconds, response.status == 429 ? 1 : 0))
                }
            }
            let wait = self.state.withLock { attempts.wait(isDoubtful: isDoubtful, asked: asked, random: &$0.random) }
            if isDoubtful, let found = try? find(1) { return found }
            guard let wait else { throw error }
            self.pause(wait)
        }
    }

    /// False where there is nothing new to try.
    private func correct(_ correction: RetryDecision.Correction, _ response: S3Response) throws(BackupError) -> Bool {
        switch correction {
        case .credentials:
            self.identity.forget()
            return true
        case .permissions:
            let refused = try self.credentials()
            self.identity.forgetUnlessNew(at: self.now)
            // If none can be read now, the store's refusal is still the error to report.
            return (try? self.credentials()).map { $0 != refused } ?? false
        case .clock:
            guard let date = response.date else { return false }
            let offset = date - self.clock.now()
            self.state.withLock { $0.offset = offset }
            return true
        case .region:
            guard let region = response.region else { return false }
            let known = self.state.withLock { ($0.region, $0.address) }
            guard known.0 != region else { return false }
            let address =
                known.1.isDerived ? try S3Address(of: self.place, region: region, environment: self.environment) : known.1
            self.state.withLock { ($0.region, $0.address) = (region, address) }
            return true
        }
    }

    private func credentials() throws(BackupError) -> Credentials {
        try self.identity.credentials(region: self.state.withLock { $0.region }, now: self.now)
    }

    /// Signs and sends it once.
    private func send(
        _ request: S3Request, _ hashes: BodyHashes, _ credentials: Credentials
    ) throws(BackupError) -> Result<S3Response, S3TransportError> {
        let authorities = try self.identity.bucketAuthorities(uptime: self.clock.uptime())
        let (address, region, offset, pace) = self.state.withLock { ($0.address, $0.region, $0.offset, $0.pace) }
        let (path, query) = (address.path(request.key), PercentEncoding.query(request.query))
        let time = Signer.stamp(self.clock.now() + offset)
        var headers = request.headers
        headers += [("host", address.host), ("x-amz-date", time), ("x-amz-content-sha256", hashes.sha256)]
        if request.body != nil { headers.append(("content-md5", Base64.encode(hashes.md5))) }
        if request.createsObject, let algorithm = self.place.serverSideEncryption {
            headers.append(("x-amz-server-side-encryption", algorithm))
            if let key = self.place.kmsKeyID { headers.append(("x-amz-server-side-encryption-aws-kms-key-id", key)) }
        }
        if let token = credentials.token { headers.append(("x-amz-security-token", token)) }
        let signed = Signer.Request(method: request.method, path: path, query: query, headers: headers, bodyHash: hashes.sha256)
        let signature = Signer(credentials: credentials, region: region).authorization(signed, time: time)
        headers.append(("authorization", signature))

        var call = S3HTTPRequest(
            method: request.method, url: "\(address.scheme)://\(address.host)\(path)" + (query.isEmpty ? "" : "?\(query)"),
            headers: headers, body: request.body, authorities: authorities,
            // An error has a few hundred bytes, whatever was asked for.
            maxBytes: max(request.maxBytes, 65_536),
            limit: (request.isLong ? self.limits.long : self.limits.short) + pace.time(for: request.carries))
        call.onProgress = request.onProgress
        let begun = self.clock.uptime()
        do {
            let reply = try self.connection.send(call)
            let taken = self.clock.uptime() - begun
            self.state.withLock { $0.pace.learn(from: pace, bytes: request.carries, taken: taken) }
            return .success(S3Response(status: reply.status, headers: reply.headers, body: reply.body, root: request.root))
        } catch {
            // A connection that was refused or cut says nothing of how fast it is.
            if self.clock.uptime() - begun >= call.limit {
                self.state.withLock { $0.pace.learn(from: pace, bytes: request.carries, taken: nil) }
            }
            return .failure(error)
        }
    }
}

extension S3Client {
    func error(_ request: S3Request, _ silence: S3TransportError) -> BackupError {
        let host = self.state.withLock { $0.address.host }
        let reason = "\(host) does not respond: \(silence.reason)"
        return BackupError(.unavailable, at: self.uri(request.key), "\(request.action): \(reason)")
    }

    /// Names the action, the file, and what to do.
    func error(_ request: S3Request, _ response: S3Response, _ code: BackupError.Code) -> BackupError {
        let answered =
            response.code == "Status\(response.status)" ? "\(response.status)" : "\(response.status) \(response.code)"
        let remedy = self.remedy(request, response)
        return BackupError(
            code, at: self.uri(request.key), "\(request.action): \(answered): \(remedy)",
            isLasting: response.code == "NoSuchBucket")
    }

    func uri(_ key: String) -> String {
        key.isEmpty ? "s3://\(self.place.bucket)" : "s3://\(self.place.bucket)/\(key)"
    }

    private func remedy(_ request: S3Request, _ response: S3Response) -> String {
        let (bucket, key) = (self.place.bucket, self.identity.name)
        let host = self.state.withLock { $0.address.host }
        let words = response.message.isEmpty ? "" : " (\(response.message))"
        switch response.code {
        case "AccessDenied":
            let list = request.right.hasPrefix("s3:ListBucket") ? "" : ", and s3:ListBucket on s3://\(bucket)"
            return "the key \(key) needs \(request.right) on \(self.uri(request.key))\(list)\(words)"
        case "SignatureDoesNotMatch":
            return "the secret of the key \(key) is wrong, or a proxy in front of \(host) changes requests"
        case "InvalidAccessKeyId": return "the store does not know the key \(key); correct \(self.identity.source)"
        case "ExpiredToken", "InvalidToken", "TokenRefreshRequired":
            return "the session of the key \(key) has expired; renew \(self.identity.source)"
        case "RequestTimeTooSkewed": return "this host's clock is wrong; correct it"
        case "NoSuchUpload": return "the store discarded the upload; try again"
        case "NoSuchBucket": return "there is no bucket \(bucket) at \(host); create it, or correct its name"
        case "PermanentRedirect", "TemporaryRedirect", "Redirect", "AuthorizationHeaderMalformed",
            "IllegalLocationConstraintException":
            let region = response.region.map { "; it is in \($0)" } ?? ""
            return "the bucket cannot be reached at \(host)\(region); correct endpoint and region"
        case "SlowDown", "ServiceUnavailable", "TooManyRequests":
            return "the store at \(host) is overloaded\(words)"
        case "InternalError":
            // Some stores have no other word for a full disk.
            return "the store at \(host) has an internal error; if it persists, check the store's log and free space\(words)"
        case "NotImplemented": return "the store does not support a part of this request\(words)"
        case "XMinioStorageFull", "QuotaExceeded", "XMinioAdminBucketQuotaExceeded", "InsufficientStorage", "Status507":
            return "the store is full; add capacity, or keep fewer backups"
        case "InvalidObjectState":
            return "a lifecycle rule moved this object to cold storage; restore it there, and exempt backups from that rule"
        case S3Response.broken: return "the server at \(host) is not an S3 store, or its response was truncated"
        default: return response.message.isEmpty ? "the store at \(host) gives no reason" : response.message
        }
    }
}
