package import KubernetesClient

/// Answers requests that the server passes on to a service. Their paths begin behind `/proxy`.
package typealias ServedRequests = @Sendable (KubernetesRequest) async -> KubernetesResponse

/// `/api/v1/namespaces/quorate-system/services/https:quorate:7300/proxy/livez`: a request to a service.
struct ProxiedRequest {
    /// `quorate-system/quorate`
    var service: String
    var request: KubernetesRequest

    init?(_ request: KubernetesRequest) {
        let parts = request.path.split(separator: "/", maxSplits: 7, omittingEmptySubsequences: true)
        guard parts.count >= 7, parts[0] == "api", parts[4] == "services", parts[6] == "proxy" else { return nil }
        let name = parts[5].split(separator: ":", omittingEmptySubsequences: false)
        self.service = "\(parts[3])/\(name.count == 3 ? name[1] : name[0])"
        self.request = request
        self.request.path = "/" + (parts.count > 7 ? parts[7] : "")
    }
}
