internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import TestSupport

/// Reads the story's cluster from a controller's API, so that a wait need not start a process for each attempt.
struct ControllerAPI: Sendable {
    let url: String
    /// The API key of an operator on Kubernetes.
    let key: String?

    /// - Parameter socket: As in `unix:/PATH`.
    static func local(_ socket: String) -> ControllerAPI {
        let path = String(socket.dropFirst("unix:".count))
        return ControllerAPI(url: "http+unix://" + PercentEncoding.component(path), key: nil)
    }

    func cluster() async throws -> EtcdCluster {
        let path = "/apis/quorate.dev/v1alpha1/namespaces/\(Workspace.namespace)/etcdclusters/\(Workspace.cluster)"
        var request = HTTPClientRequest(url: self.url + path)
        if let key = self.key { request.headers.add(name: "X-Quorate-Key", value: key) }
        // The story kills controllers, so a pooled connection could be dead.
        request.headers.add(name: "Connection", value: "close")
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(60))
        let body = try await response.body.collect(upTo: 16 << 20)
        guard response.status.code == 200 else { throw TestSupportError("GET \(path): \(String(buffer: body))") }
        return try EtcdCluster(json: Array(buffer: body))
    }
}
