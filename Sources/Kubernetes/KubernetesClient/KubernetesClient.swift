package import Platform
internal import Synchronization

/// Reads and changes objects of an API server.
///
/// By default it sends at most 20 requests a second, and 30 at once after a rest. Leases are outside
/// of that, so that a busy start does not lose the lease. What is only read is asked again where no answer comes, and all
/// is when the server says after which time. A change without an answer throws `unavailable`: it may have been made, so
/// read, and decide anew.
package final class KubernetesClient: Sendable {
    let connection: any KubernetesConnection
    let clock: any WallClock
    private let rate: Mutex<RequestRate>

    package init(_ connection: any KubernetesConnection, clock: any WallClock) {
        self.connection = connection
        self.clock = clock
        self.rate = Mutex(RequestRate())
    }

    package convenience init(_ connection: any KubernetesConnection, requestsPerSecond: Int, clock: any WallClock) {
        self.init(connection, clock: clock)
        self.rate.withLock { $0 = RequestRate(perSecond: requestsPerSecond) }
    }

    /// - Returns: Nil where there is no such object. A kind that the server does not have is an error, `notFound`.
    package func get(_ kind: KubernetesKind, _ namespace: String?, _ name: String) async throws(KubernetesError) -> Node? {
        let response = try await self.send(kind, KubernetesRequest("GET", kind.path(namespace: namespace, name: name)))
        if response.status == 404, Self.isMissing(name, response) { return nil }
        return try Self.object(response)
    }

    /// All objects, page by page, as a quorum of the store has them.
    ///
    /// - Parameter labels: A selector, such as `quorate.dev/cluster=orders`.
    /// - Returns: Their version too, from which a watch goes on.
    package func list(
        _ kind: KubernetesKind, _ namespace: String?, labels: String? = nil
    ) async throws(KubernetesError) -> (items: [Node], version: String) {
        var request = KubernetesRequest("GET", kind.path(namespace: namespace))
        request.query["labelSelector"] = labels
        request.query["limit"] = "500"
        var items: [Node] = []
        while true {
            let page: Node
            do throws(KubernetesError) {
                page = try Self.object(try await self.send(kind, request))
            } catch {
                // The first page's version was compacted away before the last page: take all in one.
                guard error.code == .gone, request.query["continue"] != nil else { throw error }
                request.query["continue"] = nil
                request.query["limit"] = nil
                items = []
                continue
            }
            // Items of the server's own kinds do not say what they are.
            items += (page["items"]?.sequence ?? []).map { kind.named($0) }
            guard let next = page["metadata"]?["continue"]?.string, !next.isEmpty else {
                return (items, page["metadata"]?["resourceVersion"]?.string ?? "")
            }
            request.query["continue"] = next
        }
    }

    /// - Throws: `alreadyExists` where there is an object of that name.
    package func create(_ kind: KubernetesKind, _ object: Node) async throws(KubernetesError) -> Node {
        let path = kind.path(namespace: object["metadata"]?["namespace"]?.string)
        return try await self.write(kind, "POST", path, kind.named(object))
    }

    /// Has the server validate and admit an object, and store nothing.
    /// - Throws: `alreadyExists` only after the object was admitted.
    package func dryRunCreate(_ kind: KubernetesKind, _ object: Node) async throws(KubernetesError) {
        try await self.dryRunCreate(kind, object, isStrict: false)
    }

    /// - Parameter isStrict: Whether unknown fields are refused instead of dropped.
    package func dryRunCreate(_ kind: KubernetesKind, _ object: Node, isStrict: Bool) async throws(KubernetesError) {
        var query = ["dryRun": "All"]
        if isStrict { query["fieldValidation"] = "Strict" }
        let path = kind.path(namespace: object["metadata"]?["namespace"]?.string)
        _ = try await self.write(kind, "POST", path, kind.named(object), query: query)
    }

    /// Puts an object in the place of the one whose `resourceVersion` it has.
    ///
    /// - Throws: `conflict` where the object was changed since.
    package func replace(
        _ kind: KubernetesKind, _ object: Node, subresource: String? = nil
    ) async throws(KubernetesError) -> Node {
        let path = try kind.path(of: object, subresource: subresource)
        return try await self.write(kind, "PUT", path, kind.named(object))
    }

    /// Changes the fields that a patch has (RFC 7386). With `metadata.resourceVersion` in it, only that version.
    package func merge(
        _ kind: KubernetesKind, _ namespace: String?, _ name: String, _ patch: Node, subresource: String? = nil
    ) async throws(KubernetesError) -> Node {
        let path = kind.path(namespace: namespace, name: name, subresource: subresource)
        return try await self.write(kind, "PATCH", path, patch, contentType: "application/merge-patch+json")
    }

    /// Makes the fields of an object what they are here, and leaves other's fields alone. It makes an object that is not
    /// there, unless `metadata.uid` names the one that is meant: then it throws `conflict`.
    package func apply(_ kind: KubernetesKind, _ object: Node) async throws(KubernetesError) -> Node {
        let path = try kind.path(of: object)
        return try await self.write(
            kind, "PATCH", path, kind.named(object), contentType: "application/apply-patch+yaml", query: ["force": "true"])
    }

    /// Deletes that one object, not another that has its name by now. It is no error if it is gone.
    package func delete(
        _ kind: KubernetesKind, _ namespace: String?, _ name: String, uid: String
    ) async throws(KubernetesError) {
        try await self.delete(kind, namespace, name, uid: uid, gracePeriodSeconds: nil)
    }

    /// - Parameter gracePeriodSeconds: Nil for the object's own.
    package func delete(
        _ kind: KubernetesKind, _ namespace: String?, _ name: String, uid: String, gracePeriodSeconds: Int?
    ) async throws(KubernetesError) {
        guard !uid.isEmpty else {
            throw KubernetesError(
                .invalid, "\(kind.kind) \(name) is not deleted without its uid, since another object may have its name")
        }
        var options: Mapping = ["apiVersion": "v1", "kind": "DeleteOptions", "preconditions": .mapping(["uid": .string(uid)])]
        options["gracePeriodSeconds"] = gracePeriodSeconds.map { .int($0) }
        let body = Node.mapping(options).json()
        let request = KubernetesRequest("DELETE", kind.path(namespace: namespace, name: name), body: body)
        let response = try await self.send(kind, request)
        if response.status == 404, Self.isMissing(name, response) { return }
        do throws(KubernetesError) {
            _ = try Self.object(response)
        } catch {
            guard error.code == .conflict else { throw error }
            // Either another object has the name, or this one changed at the same moment.
            let found = try await self.get(kind, namespace, name)
            if found?["metadata"]?["uid"]?.string == uid { throw error }
        }
    }

    /// Whether the server has a kind, in that version.
    package func serves(_ kind: KubernetesKind) async throws(KubernetesError) -> Bool {
        let path = kind.group.isEmpty ? "/api/\(kind.version)" : "/apis/\(kind.group)/\(kind.version)"
        let response = try await self.send(kind, KubernetesRequest("GET", path))
        if response.status == 404 { return false }
        let resources = try Self.object(response)["resources"]?.sequence ?? []
        return resources.contains { $0["name"]?.string == kind.plural }
    }

    private func write(
        _ kind: KubernetesKind, _ method: String, _ path: String, _ object: Node, contentType: String = "application/json",
        query: [String: String] = [:]
    ) async throws(KubernetesError) -> Node {
        let query = query.merging(["fieldManager": "quorate"]) { given, _ in given }
        let request = KubernetesRequest(method, path, query: query, contentType: contentType, body: object.json())
        return try Self.object(try await self.send(kind, request))
    }

    /// Sends a request, again where that is safe and of use.
    private func send(
        _ kind: KubernetesKind, _ request: KubernetesRequest
    ) async throws(KubernetesError) -> KubernetesResponse {
        var request = request
        // Who holds a lease asks again himself, and has little time.
        if kind == .lease {
            request.timeout = .seconds(5)
            return try await self.connection.send(request)
        }
        var repeats = Repeats(isRead: request.method == "GET")
        while true {
            try await self.awaitTurn()
            let result: Result<KubernetesResponse, KubernetesError>
            do throws(KubernetesError) { result = .success(try await self.connection.send(request)) } catch {
                result = .failure(error)
            }
            guard let pause = repeats.pause(after: result) else { return try result.get() }
            try await self.pause(pause)
        }
    }

    /// Waits until one more request is within the limit.
    func awaitTurn() async throws(KubernetesError) {
        let wait = self.rate.withLock { $0.wait(now: self.clock.uptime()) }
        if wait > .zero { try await self.pause(wait) }
    }

    private func pause(_ duration: Duration) async throws(KubernetesError) {
        do { try await self.clock.sleep(for: duration) } catch {
            throw KubernetesError(.unavailable, "the request was cancelled before it was sent")
        }
    }

    /// The object of an answer.
    private static func object(_ response: KubernetesResponse) throws(KubernetesError) -> Node {
        guard (200..<300).contains(response.status) else { throw KubernetesError(response) }
        do { return try Node.read(json: response.body, limits: .kubernetes) } catch {
            throw KubernetesError(.other, "the API server's response is not JSON: \(error)")
        }
    }

    /// Whether an answer says that an object is not there, and not that its whole kind is not.
    private static func isMissing(_ name: String, _ response: KubernetesResponse) -> Bool {
        let status = try? Node.read(json: response.body, limits: .kubernetes)
        return status?["details"]?["name"]?.string == name
    }
}

extension Limits {
    /// Answers have up to 500 objects of up to some hundred kilobytes.
    static let kubernetes: Limits = {
        var limits = Limits()
        limits.size = 256 << 20
        limits.nodes = 20_000_000
        return limits
    }()
}

extension KubernetesKind {
    /// An object that says of which kind it is.
    func named(_ object: Node) -> Node {
        guard var mapping = object.mapping, mapping["kind"] == nil || mapping["apiVersion"] == nil else { return object }
        mapping["apiVersion"] = .string(self.apiVersion)
        mapping["kind"] = .string(self.kind)
        return .mapping(mapping)
    }

    func path(of object: Node, subresource: String? = nil) throws(KubernetesError) -> String {
        guard let name = object["metadata"]?["name"]?.string else {
            throw KubernetesError(.invalid, "a \(self.kind) without metadata.name cannot be changed")
        }
        return self.path(namespace: object["metadata"]?["namespace"]?.string, name: name, subresource: subresource)
    }
}
