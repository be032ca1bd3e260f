internal import AsyncHTTPClient
package import Controller
package import EtcdWire
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import Network
internal import Platform

/// Reads `/metrics` and other paths of members over HTTP, as the credentials say where they speak TLS.
package struct HTTPMetricsReader: MetricsReader, HTTPProbe {
    /// Members of etcd have 200 KiB.
    private static let longest = 8 << 20

    private static let client = HTTPClient.make(retriesConnection: false)

    package init() {}

    package func metrics(at endpoint: String, as credentials: ClientCredentials?) async -> [UInt8]? {
        let base = SocketURL(endpoint).flatMap { $0.usesTLS ? nil : "http+unix://\(PercentEncoding.component($0.path))" }
        guard case .response(200, let body) = await self.get("\(base ?? endpoint)/metrics", as: credentials), !Task.isCancelled
        else { return nil }
        return body
    }

    package func get(_ url: String, as credentials: ClientCredentials?) async -> HTTPProbeResult {
        guard var request = try? HTTPClientRequest(url: HTTPClient.checked(url)) else { return .failed }
        if let credentials, url.hasPrefix("https:") {
            let configuration = try? TLSConfiguration.client(
                certificate: credentials.certificate, key: credentials.key, authorities: credentials.authorities)
            guard let configuration else { return .failed }
            request.tlsConfiguration = configuration
        }
        do {
            let response = try await Self.client.execute(request, timeout: .seconds(5))
            guard let body = try? await response.body.collect(upTo: Self.longest) else { return .timedOut }
            return .response(status: Int(response.status.code), body: Array(buffer: body))
        } catch let error as HTTPClientError where [.deadlineExceeded, .connectTimeout, .tlsHandshakeTimeout].contains(error) {
            return .timedOut
        } catch {
            if case .certificateRejected = TLSFailure(error) { return .certificateRejected }
            return .failed
        }
    }
}
