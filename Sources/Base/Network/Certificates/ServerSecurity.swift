package import NIOCore
package import NIOSSL
package import Platform
internal import SwiftASN1
internal import Synchronization
internal import X509

/// TLS for the connections that a server accepts: who it is, and which clients it lets in. Files that change on disk are used
/// for new connections.
package final class ServerSecurity: Sendable {
    /// What etcd's settings say of one kind of listener.
    package struct Rules: Sendable, Hashable {
        package var files: TLSFiles
        /// Whether a client must show a certificate by one of the authorities; where none are named, by one that the system
        /// trusts.
        package var requiresCertificate: Bool
        /// The common names that clients may have, and the hosts that their certificates may be for. Empty for any.
        package var allowedNames: [String] = []
        package var allowedHosts: [String] = []
        /// Whether a certificate that names hosts must name the one that the client comes from, as between peers.
        package var comparesAddress = false
        /// Names as in Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Empty for the defaults. TLS 1.3 has its own.
        package var cipherSuites: [String] = []
        package var minimumVersion = TLSVersion.tlsv12
        package var maximumVersion: TLSVersion?
        /// What the client may speak (ALPN), the one that the server likes best first: its order counts, not the client's. By
        /// default who can speak HTTP/1 does, and gRPC offers nothing but h2.
        package var protocols = ["http/1.1", "h2"]
        /// How long a connection that the server closes waits for the client's `close_notify`.
        package var closeTimeoutSeconds: Int64 = 5

        package init(files: TLSFiles, requiresCertificate: Bool) {
            self.files = files
            self.requiresCertificate = requiresCertificate
        }
    }

    private struct Loaded: Sendable {
        var context: NIOSSLContext
        var material: TLSMaterial
    }

    private let rules: Rules
    private let loaded: Reloading<Loaded>
    private let refusals: RefusalLog

    /// - Parameter log: Told why a client is refused, and which changed files cannot be used.
    /// - Throws: ``CertificateError`` which names the file that cannot be used.
    package init(_ rules: Rules, disk: any Disk, log: @escaping @Sendable (String) -> Void) throws(CertificateError) {
        self.rules = rules
        self.refusals = RefusalLog(log)
        self.loaded = try Reloading(
            rules.files, disk, onFailure: { log("\($0); the previous certificates stay in use") }
        ) { () throws(CertificateError) in
            let material = try TLSMaterial(rules.files, disk)
            return Loaded(context: try Self.context(rules, material), material: material)
        }
    }

    /// For a connection that was accepted; it goes first in its pipeline.
    func makeHandler(for channel: any Channel) -> NIOSSLServerHandler {
        let loaded = self.loaded.current
        guard self.rules.requiresCertificate else { return NIOSSLServerHandler(context: loaded.context) }
        let address = channel.remoteAddress?.ipAddress
        let rules = PeerRules(
            authorities: loaded.material.authorities, use: .client, allowedNames: self.rules.allowedNames,
            allowedHosts: self.rules.allowedHosts, address: self.rules.comparesAddress ? address : nil,
            revoked: loaded.material.revoked)
        return NIOSSLServerHandler(
            context: loaded.context,
            customVerificationCallbackWithMetadata: verification(rules, on: channel) { self.refuse(address, $0) })
    }

    /// Puts TLS in front of what stands at the end of a connection's pipeline: whatever is added behind sees clear text.
    ///
    /// - Parameters:
    ///   - after: The handler that it goes behind; nil for the end.
    ///   - timeout: How long the client may take to make itself known.
    ///   - onEnd: Told once, when the handshake is over, however it went.
    package func secure(
        _ channel: any Channel, after handler: (any ChannelHandler)? = nil, timeout: TimeAmount, onEnd: @escaping () -> Void
    ) throws {
        let handlers: [any ChannelHandler] = [
            self.makeHandler(for: channel), ServerHandshake(self, timeout: timeout, onEnd: onEnd),
        ]
        let position: ChannelPipeline.SynchronousOperations.Position = handler.map { .after($0) } ?? .last
        try channel.pipeline.syncOperations.addHandlers(handlers, position: position)
    }

    /// Says in the log why a client is not served.
    package func refuse(_ address: String?, _ reason: CertificateError) {
        self.refusals.write("refused a client from \(address ?? "a socket"): \(reason)")
    }

    /// What must be looked at again where the client has shown its certificate on an earlier connection.
    func refusal(ofResumed certificate: NIOSSLCertificate?) -> CertificateError? {
        guard self.rules.requiresCertificate else { return nil }
        guard let bytes = try? certificate?.toDERBytes(), let certificate = try? Certificate(derEncoded: bytes) else {
            return CertificateError("it presented no certificate")
        }
        return PeerRules.refusal(ofResumed: certificate)
    }

    private static func context(_ rules: Rules, _ material: TLSMaterial) throws(CertificateError) -> NIOSSLContext {
        guard let key = material.key else { throw CertificateError("a server needs a certificate and its key") }
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: material.chain.map { .certificate($0) }, privateKey: .privateKey(key))
        configuration.minimumTLSVersion = rules.minimumVersion
        configuration.maximumTLSVersion = rules.maximumVersion
        if !rules.cipherSuites.isEmpty { configuration.cipherSuiteValues = try CipherSuites.values(rules.cipherSuites) }
        configuration.applicationProtocols = rules.protocols
        configuration.shutdownTimeout = .seconds(rules.closeTimeoutSeconds)
        if rules.requiresCertificate {
            configuration.certificateVerification = .noHostnameVerification
            configuration.trustRoots = .certificates(Self.named(material.authorities ?? []))
            configuration.sendCANameList = true
        }
        return try made(configuration)
    }

    private static func named(_ authorities: [Certificate]) -> [NIOSSLCertificate] {
        authorities.compactMap { authority in
            (try? authority.serializeAsPEM().derBytes).flatMap { try? NIOSSLCertificate(bytes: $0, format: .der) }
        }
    }
}

extension NIOSSLServerHandler {
    /// The common name in the certificate that the client showed and that was accepted: with etcd's auth, its user.
    package var clientName: String? {
        guard let bytes = try? self.peerCertificate?.toDERBytes() else { return nil }
        return try? Certificate(derEncoded: bytes).subject.commonName
    }
}

func made(_ configuration: TLSConfiguration) throws(CertificateError) -> NIOSSLContext {
    var configuration = configuration
    configuration.verifySignatureAlgorithms = TLSConfiguration.acceptedSignatures
    do { return try NIOSSLContext(configuration: configuration) } catch {
        throw CertificateError("the certificate, its key or the cipher suites cannot be used: \(error)")
    }
}

/// Decides on the event loop's behalf, elsewhere: a slow check holds up no other connection.
func verification(
    _ rules: PeerRules, on channel: any Channel, onRefusal: @escaping @Sendable (CertificateError) -> Void
) -> NIOSSLCustomVerificationCallbackWithMetadata {
    { [closed = channel.closeFuture] shown, verdict in
        // The event loop may shut down once the connection is closed, and must not get the verdict then.
        let pending = PendingVerdict(verdict)
        closed.whenComplete { _ in pending.give(.failed) }
        Task {
            let chain = shown.compactMap { certificate in
                (try? certificate.toDERBytes()).flatMap { try? Certificate(derEncoded: $0) }
            }
            let refusal =
                chain.count == shown.count ? await rules.refusal(of: chain) : CertificateError("unreadable certificate")
            if let refusal { onRefusal(refusal) }
            pending.give(refusal == nil ? .certificateVerified(VerificationMetadata(nil)) : .failed)
        }
    }
}

/// The promise of a certificate check, which takes the first verdict and ignores later ones.
private final class PendingVerdict: Sendable {
    private let promise: Mutex<EventLoopPromise<NIOSSLVerificationResultWithMetadata>?>

    init(_ promise: EventLoopPromise<NIOSSLVerificationResultWithMetadata>) { self.promise = Mutex(promise) }

    func give(_ verdict: NIOSSLVerificationResultWithMetadata) {
        // Handed to the loop under the lock, so that the loop cannot get past the connection's end meanwhile.
        self.promise.withLock { promise in
            guard let promise = promise.take() else { return }
            promise.futureResult.eventLoop.execute { promise.succeed(verdict) }
        }
    }
}
