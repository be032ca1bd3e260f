internal import Platform

/// A connection for a client whose permissions come from a RoleBinding in each of several namespaces.
///
/// A RoleBinding is deleted with its namespace, and the API server then responds 403 where a client with cluster-wide
/// permissions would learn that the objects are gone. This connection gives that client's response, once it has verified that
/// the namespace does not exist or, for a creation, is terminating. Any other 403 says nothing about the objects,
/// and is passed on.
package struct RoleBoundConnection: KubernetesConnection {
    private let base: any KubernetesConnection
    private let namespaces: Set<String>

    package init(_ base: any KubernetesConnection, namespaces: Set<String>) {
        self.base = base
        self.namespaces = namespaces
    }

    package func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse {
        let response = try await self.base.send(request)
        guard response.status == 403 else { return response }
        // The namespace, the resource, and any name and subresource.
        let parts = request.path.split(separator: "/").drop { $0 != "namespaces" }.dropFirst().map { String($0) }
        guard let namespace = parts.first, self.namespaces.contains(namespace) else { return response }
        let found = try await self.base.send(KubernetesRequest("GET", "/api/v1/namespaces/\(namespace)"))
        if request.method == "POST" {
            // Callers take a plain 403 to mean that the namespace stays, which is not known then.
            if found.status == 429 || found.status >= 500 { return found }
            if (try? Node.read(json: found.body))?["metadata"]?["deletionTimestamp"]?.string != nil {
                let status: Node = .mapping([
                    "kind": "Status", "reason": "Forbidden", "message": .string("namespace \(namespace) is being deleted"),
                    "details": .mapping(["causes": .sequence([.mapping(["reason": "NamespaceTerminating"])])]),
                ])
                return KubernetesResponse(status: 403, body: status.json())
            }
        }
        guard found.status == 404 else { return response }
        let name = parts.dropFirst(2).first
        if name == nil, request.method == "GET" {
            // A watch that follows a list without a resource version starts with the objects that exist by then.
            return KubernetesResponse(status: 200, body: Array(#"{"items":[]}"#.utf8))
        }
        let status: Node = .mapping([
            "reason": "NotFound", "message": .string("namespace \(namespace) does not exist"),
            "details": .mapping(["name": .string(name ?? namespace)]),
        ])
        return KubernetesResponse(status: 404, body: status.json())
    }

    package func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError) {
        try await self.base.stream(request, onLine: onLine)
    }
}
