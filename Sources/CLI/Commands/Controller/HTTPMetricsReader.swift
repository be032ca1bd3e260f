internal import AsyncHTTPClient
internal import Certificates
internal import EtcdAPI
internal import HTTPClients
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import Operator

/// Reads `/metrics` of members over HTTP, as the credentials say where they speak TLS.
struct HTTPMetricsReader: MetricsReader {
    /// Members of etcd have 200 KiB.
    private static let longest = 8 << 20

    /// Whoever answers at a member's address cannot send the controller elsewhere.
    private static let client = HTTPClient.make(retriesConnection: false, followsRedirects: false)

    func metrics(at endpoint: String, as credentials: ClientCredentials?) async -> [UInt8]? {
        var request = HTTPClientRequest(url: "\(endpoint)/metrics")
        if let credentials, endpoint.hasPrefix("https:") {
            let configuration = try? TLSConfiguration.client(
                certificate: credentials.certificate, key: credentials.key, authorities: credentials.authorities)
            guard let configuration else { return nil }
            request.tlsConfiguration = configuration
        }
        guard let response = try? await Self.client.execute(request, timeout: .seconds(5)), response.status == .ok,
            let body = try? await response.body.collect(upTo: Self.longest), !Task.isCancelled
        else { return nil }
        return Array(buffer: body)
    }
}
