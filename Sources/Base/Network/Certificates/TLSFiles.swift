internal import NIOSSL
package import Platform
internal import SwiftASN1
internal import Synchronization
internal import X509

/// PEM files of one side of connections. The certificate and the key may be the same file.
package struct TLSFiles: Sendable, Hashable {
    /// The own certificate, and behind it those between it and the authority. Nil: none is shown.
    package var certificate: String?
    package var key: String?
    /// The authorities that the other side's certificate may be by.
    package var authorities: String?
    /// What those have revoked.
    package var revoked: String?

    package init(certificate: String?, key: String?, authorities: String?, revoked: String? = nil) {
        self.certificate = certificate
        self.key = key
        self.authorities = authorities
        self.revoked = revoked
    }

    /// What the files hold, checked: for clients whose connections others make.
    ///
    /// - Throws: ``CertificateError`` which names the file that cannot be used.
    package func texts(
        on disk: any Disk
    ) throws(CertificateError) -> (certificate: String?, key: String?, authorities: String?) {
        _ = try TLSMaterial(self, disk)
        func text(_ path: String?) throws(CertificateError) -> String? {
            guard let path else { return nil }
            return String(decoding: try Self.read(path, disk), as: UTF8.self)
        }
        return (try text(self.certificate), try text(self.key), try text(self.authorities))
    }

    static func read(_ path: String, _ disk: any Disk) throws(CertificateError) -> [UInt8] {
        do throws(DiskError) {
            let file = try disk.open(path, .read)
            defer { try? file.close() }
            return try file.read(at: 0, count: 16 << 20)
        } catch {
            throw CertificateError(error.description)
        }
    }
}

/// The files' contents, ready for use.
struct TLSMaterial: Sendable {
    var chain: [NIOSSLCertificate] = []
    var key: NIOSSLPrivateKey?
    var authorities: [Certificate]?
    var revoked: RevocationList?

    /// - Throws: ``CertificateError`` which names the file.
    init(_ files: TLSFiles, _ disk: any Disk) throws(CertificateError) {
        func text(_ path: String) throws(CertificateError) -> String {
            String(decoding: try TLSFiles.read(path, disk), as: UTF8.self)
        }
        if let path = files.certificate {
            guard let keyPath = files.key else { throw CertificateError("\(path): a certificate needs its key") }
            try self.use(certificate: try text(path), path, key: try text(keyPath), keyPath)
        }
        if let path = files.authorities { self.authorities = try PEM.certificates(try text(path), path) }
        if let path = files.revoked { self.revoked = try RevocationList(try TLSFiles.read(path, disk), path) }
    }

    /// The same from texts.
    init(certificate: String?, key: String?, authorities: String?) throws(CertificateError) {
        if let certificate, let key { try self.use(certificate: certificate, "the certificate", key: key, "the key") }
        self.authorities = try authorities.map { text throws(CertificateError) in
            try PEM.certificates(text, "the CAs")
        }
    }

    private mutating func use(
        certificate: String, _ path: String, key: String, _ keyPath: String
    ) throws(CertificateError) {
        let chain = try PEM.certificates(certificate, path)
        let block = try PEM.privateKey(key, keyPath)
        do {
            self.chain = try chain.map { try NIOSSLCertificate(bytes: try $0.serializeAsPEM().derBytes, format: .der) }
            self.key = try NIOSSLPrivateKey(bytes: Array(block.pemString.utf8), format: .pem)
        } catch {
            throw CertificateError("\(path), \(keyPath): \(error)")
        }
        guard let own = try? Certificate.PrivateKey(pemDocument: block), own.publicKey == chain[0].publicKey else {
            throw CertificateError("\(keyPath): is not the key of the certificate in \(path)")
        }
    }
}

/// What is made of files, made anew once they have changed: looked at once a second at most, when it is asked for.
package final class Reloading<Value: Sendable>: Sendable {
    private struct State {
        var value: Value
        var seen: [FileInfo?]
        var lookedAt: ContinuousClock.Instant
    }

    private let paths: [String]
    private let disk: any Disk
    private let make: @Sendable () throws(CertificateError) -> Value
    private let onFailure: @Sendable (CertificateError) -> Void
    private let state: Mutex<State>

    /// - Parameter onFailure: Told when changed files cannot be used. What was made before stays in use.
    package init(
        _ files: TLSFiles, _ disk: any Disk, onFailure: @escaping @Sendable (CertificateError) -> Void,
        make: @escaping @Sendable () throws(CertificateError) -> Value
    ) throws(CertificateError) {
        self.paths = [files.certificate, files.key, files.authorities, files.revoked].compactMap(\.self)
        self.disk = disk
        self.make = make
        self.onFailure = onFailure
        // Looked at first: a change in between is seen the next time.
        let seen = Self.look(self.paths, disk)
        self.state = Mutex(State(value: try make(), seen: seen, lookedAt: .now))
    }

    package var current: Value {
        self.state.withLock { state in
            guard .now - state.lookedAt >= .seconds(1) else { return state.value }
            state.lookedAt = .now
            let seen = Self.look(self.paths, self.disk)
            guard seen != state.seen else { return state.value }
            do throws(CertificateError) {
                state.value = try self.make()
            } catch {
                self.onFailure(error)
            }
            state.seen = seen
            return state.value
        }
    }

    private static func look(_ paths: [String], _ disk: any Disk) -> [FileInfo?] {
        paths.map { try? disk.stat($0) }
    }
}
