internal import Backups
internal import Platform
internal import Synchronization

/// The credentials and trusted CAs for a bucket. Credentials are cached, and renewed before they expire.
final class S3Identity: Sendable {
    /// Temporary credentials are renewed this long before they expire, or halfway if they last less than twice that.
    private static let renewalMargin = Duration.seconds(300)
    /// How long a service is left alone after a failed renewal, and after a refusal that a renewal is unlikely to fix.
    private static let pause = Duration.seconds(30)

    private let place: S3Location
    private let files: LocalFiles
    private let transport: any S3Transport
    private let readSecret: S3Files.ReadSecret?
    /// Held while credentials are fetched, so that concurrent requests share one fetch.
    private let cache = Mutex<Cached?>(nil)
    private let state = Mutex(State())

    private struct Cached {
        var credentials: Credentials
        var fetchedAt: Timestamp
        var renewAt: Timestamp?
    }

    private struct State {
        /// The last key and its source, for messages.
        var name = ""
        var source = "the credentials"
        var authorities: [UInt8]?
        /// The CA file as it was when it was read.
        var file: FileInfo?
        /// The certificates of `caSecret`, and the uptime at which they are read again.
        var secret: (authorities: [UInt8], refreshAt: Duration)?
    }

    init(_ place: S3Location, files: LocalFiles, transport: any S3Transport, readSecret: S3Files.ReadSecret?) {
        self.place = place
        self.files = files
        self.transport = transport
        self.readSecret = readSecret
    }

    /// The ID of the access key that was used last.
    var name: String { self.state.withLock { $0.name } }

    /// Where that key came from.
    var source: String { self.state.withLock { $0.source } }

    /// Makes the next request fetch the credentials again.
    func forget() { self.cache.withLock { $0 = nil } }

    /// The same after `AccessDenied`. Temporary credentials that were just issued are kept: new ones would have the same
    /// permissions, and a read-only client is denied often.
    func forgetUnlessNew(at now: Timestamp) {
        self.cache.withLock { cached in
            guard let known = cached, known.renewAt != nil, now >= known.fetchedAt, now - known.fetchedAt < Self.pause else {
                cached = nil
                return
            }
        }
    }

    /// - Parameters:
    ///   - region: Selects the STS endpoint.
    ///   - now: By the store's clock.
    func credentials(region: String, now: Timestamp) throws(BackupError) -> Credentials {
        try self.cache.withLock { cached throws(BackupError) in
            if let known = cached, known.renewAt.map({ now < $0 }) ?? true { return known.credentials }
            do throws(BackupError) {
                let (credentials, source) = try self.resolve(region: region, now: now)
                let renewAt = credentials.expiration.map { $0 - min(Self.renewalMargin, max(.zero, $0 - now) / 2) }
                cached = Cached(credentials: credentials, fetchedAt: now, renewAt: renewAt)
                self.state.withLock { state in
                    state.name = credentials.key
                    state.source = source
                }
                return credentials
            } catch {
                guard let old = cached?.credentials, let end = old.expiration, now < end else { throw error }
                cached?.renewAt = min(end, now + Self.pause)
                return old
            }
        }
    }

    private func resolve(region: String, now: Timestamp) throws(BackupError) -> CredentialChain.Found {
        let services = CredentialServices(
            files: self.files, transport: self.transport, region: region, authorities: try self.authorities(forSTS: true),
            now: now)
        do {
            return try CredentialChain(place: self.place, readSecret: self.readSecret, services: services).resolve()
        } catch let error as CredentialsError {
            throw BackupError(error.isTransient ? .unavailable : .denied, at: self.place.uri, "\(error)")
        } catch {
            throw BackupError(wrapping: error)
        }
    }

    /// The CAs that the bucket's endpoint is verified with; nil for the system's. A Secret is read again periodically, and its
    /// last contents stay in use while it is unreadable, so that backups continue through an outage of the API server.
    func bucketAuthorities(uptime: Duration) throws(BackupError) -> [UInt8]? {
        guard let name = self.place.caSecret else { return try self.authorities() }
        guard let readSecret else { throw .noKubernetes(name) }
        let known = self.state.withLock { $0.secret }
        if let known, uptime < known.refreshAt { return known.authorities }
        var authorities: [UInt8]
        do throws(BackupError) {
            guard let text = try readSecret(name)["ca.crt"], text.contains("-----BEGIN CERTIFICATE-----") else {
                throw BackupError(.denied, at: self.place.uri, "\(name) needs the key ca.crt, with certificates in PEM")
            }
            authorities = Array(text.utf8)
        } catch {
            guard let known, error.code == .unavailable else { throw error }
            authorities = known.authorities
        }
        self.state.withLock { $0.secret = (authorities, uptime + Self.pause) }
        return authorities
    }

    /// The contents of `caFile`, `AWS_CA_BUNDLE` or the profile's `ca_bundle`. The file is read again when it has changed.
    /// - Parameter forSTS: Ignores `caFile`, since a spec must not decide who receives the controller's identity token.
    private func authorities(forSTS: Bool = false) throws(BackupError) -> [UInt8]? {
        let bundle = self.files.variable("AWS_CA_BUNDLE") ?? self.files.profile.caBundle
        guard let file = (forSTS ? nil : self.place.caFile) ?? bundle else { return nil }
        do throws(CredentialsError) {
            let path = try self.files.expanded(file)
            let info = forSTS ? nil : try? self.files.disk.stat(path)
            if let info, let known = self.state.withLock({ $0.file == info ? $0.authorities : nil }) { return known }
            let bytes = try self.files.bytes(path)
            guard bytes.firstRange(of: Array("-----BEGIN CERTIFICATE-----".utf8)) != nil else {
                throw CredentialsError("\(path) has no certificates; expected PEM")
            }
            self.state.withLock { state in
                state.authorities = bytes
                state.file = info
            }
            return bytes
        } catch {
            throw BackupError(.unavailable, at: self.place.uri, "\(error)")
        }
    }
}
