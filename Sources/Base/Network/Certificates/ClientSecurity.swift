package import NIOCore
internal import NIOSSL
package import Platform
internal import Synchronization

/// TLS for the connections that a client opens: who it is, and which servers it believes.
package final class ClientSecurity: Sendable {
    private struct Loaded: Sendable {
        var context: NIOSSLContext
        var material: TLSMaterial
    }

    private let loaded: @Sendable () -> Loaded
    private let refusal = Mutex<CertificateError?>(nil)
    private let allowedNames: [String]
    private let allowedHosts: [String]
    private let verifies: Bool

    /// From files, which are used anew for new connections once they have changed.
    ///
    /// - Parameters:
    ///   - protocols: What is offered (ALPN): `h2` for gRPC.
    ///   - allowedNames: The common names that servers may have; empty for any. And the hosts, as between peers.
    ///   - verifies: Whether servers must show a certificate that is good; where not, any will do, and only listeners are kept
    ///     out.
    ///   - log: Told which changed files cannot be used.
    package init(
        files: TLSFiles, disk: any Disk, protocols: [String] = [], allowedNames: [String] = [], allowedHosts: [String] = [],
        verifies: Bool = true, log: @escaping @Sendable (String) -> Void
    ) throws(CertificateError) {
        let reloading = try Reloading(files, disk, onFailure: { log("\($0); the previous certificates stay in use") }) {
            () throws(CertificateError) in
            let material = try TLSMaterial(files, disk)
            return Loaded(context: try Self.context(material, protocols, verifies: verifies), material: material)
        }
        self.loaded = { reloading.current }
        self.allowedNames = allowedNames
        self.allowedHosts = allowedHosts
        self.verifies = verifies
    }

    /// From PEM texts.
    ///
    /// - Parameters:
    ///   - certificate: Nil: none is shown.
    ///   - authorities: Nil for those that the system trusts.
    package init(
        certificate: String?, key: String?, authorities: String?, protocols: [String] = []
    ) throws(CertificateError) {
        let material = try TLSMaterial(certificate: certificate, key: key, authorities: authorities)
        let loaded = Loaded(context: try Self.context(material, protocols, verifies: true), material: material)
        self.loaded = { loaded }
        self.allowedNames = []
        self.allowedHosts = []
        self.verifies = true
    }

    /// Why the last server that was refused was: the handshake's own error does not say.
    var lastRefusal: CertificateError? { self.refusal.withLock(\.self) }

    /// For a new connection; it goes first in its pipeline.
    ///
    /// - Parameter host: The name or address that was called. The server's certificate must be for it.
    /// - Parameter onRefusal: Told why the server is refused. On any thread, possibly after the event loop has shut down.
    func makeHandler(
        for channel: any Channel, to host: String, onRefusal: @escaping @Sendable (CertificateError) -> Void = { _ in }
    ) throws(CertificateError) -> NIOSSLClientHandler {
        let loaded = self.loaded()
        let name = IPAddressBytes(host) == nil ? host : nil
        let rules = PeerRules(
            authorities: loaded.material.authorities, use: .server(host: host), allowedNames: self.allowedNames,
            allowedHosts: self.allowedHosts, revoked: loaded.material.revoked)
        do {
            guard self.verifies else { return try NIOSSLClientHandler(context: loaded.context, serverHostname: name) }
            return try NIOSSLClientHandler(
                context: loaded.context, serverHostname: name,
                customVerificationCallbackWithMetadata: verification(rules, on: channel) { refusal in
                    self.refusal.withLock { $0 = refusal }
                    onRefusal(refusal)
                })
        } catch {
            throw CertificateError("\(host): \(error)")
        }
    }

    /// Puts TLS in front of all that stands in the pipeline of a connection that was just made. On its event loop.
    ///
    /// - Returns: Done once the server is believed. Fails with a ``CertificateError`` where one of the two is not, or with what
    ///   happened to the connection.
    package func secure(_ channel: any Channel, to host: String, timeout: TimeAmount) throws -> EventLoopFuture<Void> {
        let promise = channel.eventLoop.makePromise(of: Void.self)
        let refused = Refusal()
        do {
            let handler = try self.makeHandler(for: channel, to: host) { reason in refused.reason.withLock { $0 = reason } }
            let first = ChannelPipeline.SynchronousOperations.Position.first
            try channel.pipeline.syncOperations.addHandlers(
                [handler, ClientHandshake(promise, timeout: timeout)], position: first)
        } catch {
            promise.fail(error)
            throw error
        }
        return promise.futureResult.flatMapErrorThrowing { error in throw refused.reason.withLock(\.self) ?? error }
    }

    /// Why one connection's server was refused. The handshake then fails with an error that does not say.
    private final class Refusal: Sendable {
        let reason = Mutex<CertificateError?>(nil)
    }

    private static func context(
        _ material: TLSMaterial, _ protocols: [String], verifies: Bool
    ) throws(CertificateError) -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.applicationProtocols = protocols
        // Send `close_notify` without waiting for the server's (RFC 8446, 6.1). A server that hangs sends none, and neither
        // does one with NIO's HTTP/1 pipeline, which stops reading while a response is open.
        configuration.shutdownTimeout = .nanoseconds(0)
        configuration.certificateChain = material.chain.map { .certificate($0) }
        configuration.privateKey = material.key.map { .privateKey($0) }
        // Every certificate goes to our own rules; the authorities are theirs.
        configuration.certificateVerification = verifies ? .noHostnameVerification : .none
        configuration.trustRoots = .certificates([])
        return try made(configuration)
    }
}
