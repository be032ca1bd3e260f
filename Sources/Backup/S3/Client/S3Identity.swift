internal import Backups
internal import Platform
internal import Synchronization

/// The credentials and trusted CAs for a bucket, reloaded when their files change.
final class S3Identity: Sendable {
    private let place: S3Location
    private let environment: [String: String]
    private let disk: any Disk
    private let readSecret: S3Files.ReadSecret?
    private let state = Mutex(State())

    private struct State: Sendable {
        var credentials: Credentials?
        /// The last ones, for messages.
        var name = ""
        var source = "the credentials"
        var authorities: [UInt8]?
        /// What the file of authorities was when it was read.
        var file: FileInfo?
    }

    init(_ place: S3Location, environment: [String: String], disk: any Disk, readSecret: S3Files.ReadSecret? = nil) {
        self.readSecret = readSecret
        self.place = place
        self.environment = environment
        self.disk = disk
    }

    /// The key that was used last.
    var name: String { self.state.withLock { $0.name } }

    /// Where it came from.
    var source: String { self.state.withLock { $0.source } }

    /// Has them read again.
    func forget() { self.state.withLock { $0.credentials = nil } }

    func credentials() throws(BackupError) -> Credentials {
        if let known = self.state.withLock({ $0.credentials }) { return known }
        let (credentials, source) = try self.readCredentials()
        self.state.withLock { ($0.credentials, $0.name, $0.source) = (credentials, credentials.key, source) }
        return credentials
    }

    /// What the spec names, else the environment, else the user's own file. Nothing is asked for them on the network.
    private func readCredentials() throws(BackupError) -> (Credentials, source: String) {
        if let secret = self.place.credentialsSecret { return (try self.readCredentials(secret), "\(secret)") }
        if let file = self.place.credentialsFile {
            let path = try self.expanded(file, .denied)
            return (try self.readCredentials(path), path)
        }
        if let credentials = Credentials(environment: self.environment) { return (credentials, "AWS_ACCESS_KEY_ID") }
        let home = self.environment["HOME"].map { "\($0)/.aws/credentials" }
        if let named = self.environment["AWS_SHARED_CREDENTIALS_FILE"] ?? home {
            let file = try self.expanded(named, .denied)
            if (try? self.disk.stat(file)) != nil { return (try self.readCredentials(file), file) }
        }
        throw BackupError(
            .denied,
            "\(self.place.uri): no credentials: set credentialsFile in the spec, or AWS_ACCESS_KEY_ID and "
                + "AWS_SECRET_ACCESS_KEY in the environment"
        )
    }

    private func readCredentials(_ secret: SecretName) throws(BackupError) -> Credentials {
        guard let readSecret else {
            throw BackupError(.denied, "\(self.place.uri): only the operator in Kubernetes reads credentialsSecret")
        }
        // A value that was made with `echo` ends in a newline.
        let values = try readSecret(secret).mapValues { $0.filter { !$0.isWhitespace } }
        guard let credentials = Credentials(environment: values) else {
            throw BackupError(.denied, "\(self.place.uri): \(secret) needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
        }
        return credentials
    }

    private func readCredentials(_ file: String) throws(BackupError) -> Credentials {
        let text = String(decoding: try self.read(file, .denied), as: UTF8.self)
        let profile = self.environment["AWS_PROFILE"].flatMap { $0.isEmpty ? nil : $0 } ?? "default"
        do {
            return try Credentials(file: text, profile: profile)
        } catch {
            throw BackupError(.denied, "\(self.place.uri): \(file): \(error)")
        }
    }

    /// What is in `caFile`. It is read again when the file has changed.
    func authorities() throws(BackupError) -> [UInt8]? {
        guard let file = self.place.caFile else { return nil }
        let path = try self.expanded(file, .unavailable)
        let info = try? self.disk.stat(path)
        if let info, let known = self.state.withLock({ $0.file == info ? $0.authorities : nil }) { return known }
        let bytes = try self.read(path, .unavailable)
        guard bytes.firstRange(of: Array("-----BEGIN CERTIFICATE-----".utf8)) != nil else {
            throw BackupError(.unavailable, "\(self.place.uri): \(path) has no certificates; expected PEM")
        }
        self.state.withLock { ($0.authorities, $0.file) = (bytes, info) }
        return bytes
    }

    /// `~/` is the home of who runs the program, as a shell has it.
    private func expanded(_ path: String, _ code: BackupError.Code) throws(BackupError) -> String {
        guard path.hasPrefix("~/") else { return path }
        guard let home = self.environment["HOME"], !home.isEmpty else {
            throw BackupError(code, "\(self.place.uri): \(path): there is no HOME in the environment; write the whole path")
        }
        return home + path.dropFirst()
    }

    private func read(_ path: String, _ code: BackupError.Code) throws(BackupError) -> [UInt8] {
        do {
            let file = try self.disk.open(path, .read)
            defer { try? file.close() }
            return try file.read(at: 0, count: 1 << 20)
        } catch {
            throw BackupError(code, "\(self.place.uri): \(error)")
        }
    }
}
