internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Network
internal import Platform

/// Sends the requests of heartbeats.
enum HeartbeatClient {
    /// A redirect is a failure, because it could lead to an address that is not allowed.
    /// - Returns: Why the request failed, without the URL; nil if it succeeded.
    static func request(_ url: String) async -> String? {
        let names = ["HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"]
        let environment = Dictionary(uniqueKeysWithValues: names.map { ($0, ProcessEnvironment.variable($0) ?? "") })
        let proxy: HTTPProxy?
        do { proxy = try HTTPProxy.chosen(for: url, environment: environment) } catch { return error.description }
        let client = HTTPClient.make(connectTimeout: .seconds(10), retriesConnection: false) {
            $0.proxy = proxy?.configuration
        }
        let failure: String?
        do {
            let request = HTTPClientRequest(url: try HTTPClient.checked(url))
            let status = try await client.execute(request, timeout: .seconds(10)).status.code
            failure = (200..<300).contains(status) ? nil : "the server responded with status \(status)"
        } catch {
            failure = ConnectionFailure.reason(error) ?? "the server is unreachable, or did not respond within 10 s"
        }
        try? await client.shutdown()
        return failure
    }
}
