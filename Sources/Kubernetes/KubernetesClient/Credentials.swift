internal import Platform
internal import Synchronization

/// Reads the files of credentials.
struct CredentialFiles: Sendable {
    let disk: any Disk

    /// - Returns: The text without white space around it.
    func text(_ path: String) throws(KubernetesError) -> String {
        guard let text = String(saved: try self.bytes(path)) else {
            throw KubernetesError(.unauthorized, "\(path) \(notSavedAsUTF8)")
        }
        return trimmed(text)
    }

    func bytes(_ path: String) throws(KubernetesError) -> [UInt8] {
        do throws(DiskError) {
            let file = try self.disk.open(path, .read)
            let bytes = try file.read(at: 0, count: 16 << 20)
            try file.close()
            return bytes
        } catch {
            throw KubernetesError(.unauthorized, "\(path) cannot be read: \(error)")
        }
    }

    func has(_ path: String) -> Bool { (try? self.disk.stat(path)) != nil }
}

/// Who we are to an API server: from texts, files or a program.
final class Credentials: Sendable {
    enum Source: Sendable, Hashable {
        case text(String)
        case file(String)
    }

    struct Sources: Sendable {
        var authorities: Source?
        var token: Source?
        var certificate: Source?
        var key: Source?
        var program: (@Sendable () throws(KubernetesError) -> [UInt8])?
    }

    private struct Known: Sendable {
        var token: String?
        var certificate: String?
        var key: String?
        /// When it is read again.
        var until = Timestamp(nanoseconds: .min)
    }

    private let sources: Sources
    private let files: CredentialFiles
    private let known = Mutex(Known())
    /// Held while credentials are read, so that a program asks people once.
    private let turn = Mutex(())
    /// What was last read from each file: it counts while the file cannot be read, as when it is being replaced.
    private let last = Mutex<[String: String]>([:])

    init(_ sources: Sources, _ files: CredentialFiles) {
        self.sources = sources
        self.files = files
    }

    var authorities: String? { self.sources.authorities.flatMap { try? self.read($0) } }

    var clientCertificate: (certificate: String, key: String)? {
        if let certificate = self.sources.certificate, let key = self.sources.key,
            let certificate = try? self.read(certificate), let key = try? self.read(key)
        {
            return (certificate, key)
        }
        return self.known.withLock { known in
            guard let certificate = known.certificate, let key = known.key else { return nil }
            return (certificate, key)
        }
    }

    func token(now: Timestamp) throws(KubernetesError) -> String? {
        if case .text(let token) = self.sources.token { return token }
        return try self.turn.withLock { _ throws(KubernetesError) in
            let known = self.known.withLock { $0 }
            guard now >= known.until else { return known.token }
            let new = try self.readAnew(now)
            self.known.withLock { $0 = new }
            return new.token
        }
    }

    func refuse() { self.known.withLock { $0.until = Timestamp(nanoseconds: .min) } }

    private func readAnew(_ now: Timestamp) throws(KubernetesError) -> Known {
        if let token = self.sources.token { return Known(token: try self.read(token), until: now + .seconds(60)) }
        guard let program = self.sources.program else { return Known(until: Timestamp(nanoseconds: .max)) }
        let printed = try program()
        guard let status = (try? Node.read(json: printed))?["status"] else {
            throw KubernetesError(.unauthorized, "the kubeconfig's program printed no ExecCredential with a status")
        }
        let end = status["expirationTimestamp"]?.string.flatMap { Timestamp(rfc3339: $0) }
        let known = Known(
            token: status["token"]?.string, certificate: status["clientCertificateData"]?.string,
            key: status["clientKeyData"]?.string, until: end ?? Timestamp(nanoseconds: .max))
        guard known.token != nil || known.certificate != nil && known.key != nil else {
            throw KubernetesError(.unauthorized, "the kubeconfig's program gave neither a token nor a certificate with its key")
        }
        return known
    }

    /// Reads all files once. A file of authorities that is missing must not mean that any authority will do.
    func check() throws(KubernetesError) {
        for source in [self.sources.authorities, self.sources.certificate, self.sources.key] {
            if let source { _ = try self.read(source) }
        }
    }

    private func read(_ source: Source) throws(KubernetesError) -> String {
        let path: String
        switch source {
        case .text(let text): return text
        case .file(let file): path = file
        }
        do throws(KubernetesError) {
            let text = try self.files.text(path)
            guard !text.isEmpty else { throw KubernetesError(.unauthorized, "\(path) is empty") }
            self.last.withLock { $0[path] = text }
            return text
        } catch {
            guard let text = self.last.withLock({ $0[path] }) else { throw error }
            return text
        }
    }
}
