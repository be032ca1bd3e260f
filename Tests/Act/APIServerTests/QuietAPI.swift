import Logging
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

/// The API on a store of its own, without a socket.
struct QuietAPI: Sendable {
    let api: API
    let store: EmbeddedStore

    struct Reply {
        var code = 200
        var json = Node.null
        var warning: String?

        var message: String { self.json["message"]?.string ?? "" }
    }

    static let orders = "\(Server.clusters)/orders"
    static let merge = "application/merge-patch+json"
    static let json = "application/json-patch+json"

    static func run(_ body: (QuietAPI) async throws -> Void) async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1), configuration: .small)
        let api = API(
            store: store, clock: SystemClock(), metrics: MetricsRegistry(), planner: EchoPlanner(), readiness: { [] },
            version: "0", logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        try await body(QuietAPI(api: api, store: store))
        try await store.close()
    }

    private func answer(
        _ method: String, _ target: String, _ body: String, _ type: String
    ) async throws(StatusError) -> APIResponse {
        let request = try APIRequest(
            method: method, target: target, contentType: type, userAgent: "tests/1.0", body: Array(body.utf8))
        return await self.api.respond(to: request)
    }

    @discardableResult func send(
        _ method: String, _ target: String, _ body: String = "", type: String = "application/json"
    ) async throws -> Reply {
        let response: APIResponse
        do throws(StatusError) {
            response = try await self.answer(method, target, body, type)
        } catch {
            return Reply(code: error.code, json: error.document)
        }
        guard case .json(let code, let document, let warning) = response else { return Reply(code: 0) }
        return Reply(code: code, json: document, warning: warning)
    }

    /// Applies to `orders` on the server's side.
    /// - Parameter rest: The document's `spec`, and `metadata` beside the name, in YAML's flow style.
    @discardableResult func apply(
        _ manager: String, _ spec: String, metadata: String = "", force: Bool = false
    ) async throws -> Reply {
        let text = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders\(metadata)}
            spec: {\(spec)}
            """
        let path = "\(Self.orders)?fieldManager=\(manager)\(force ? "&force=true" : "")"
        return try await self.send("PATCH", path, text, type: "application/apply-patch+yaml")
    }

    func cluster() async throws -> EtcdCluster {
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: "orders")
        return try #require(try await ObjectStore(self.store).get(EtcdCluster.self, key: key))
    }

    /// The first lines of a watch: `ADDED orders`, each with its object.
    /// - Parameter next: What to do after so many lines; after 0 the watch is promised, and nothing read.
    func watch(
        _ query: String, lines count: Int, next: @escaping @Sendable (Int) async throws -> Void = { _ in }
    ) async throws -> [(line: String, object: Node)] {
        struct Enough: Error {}
        let answer = try await self.answer("GET", "\(Server.clusters)?watch=true\(query)", "", "")
        guard case .watch(let stream) = answer else {
            if case .json(_, let document, _) = answer { Issue.record("no watch: \(document)") }
            return []
        }
        try await next(0)
        let seen = Mutable<[(line: String, object: Node)]>([])
        do {
            try await stream.run { bytes in
                let line = try Node.read(json: bytes)
                let object = line["object"] ?? .null
                seen.value.append(
                    ("\(line["type"]?.string ?? "") \(object.text(at: ["metadata", "name"]) ?? "")", object))
                if seen.value.count == count { throw Enough() }
                try await next(seen.value.count)
            }
        } catch is Enough {}
        return seen.value
    }
}
