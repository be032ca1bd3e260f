package import AsyncHTTPClient
internal import NIOHTTP1
package import Platform

/// The kubeconfig and namespace of an operator, from the command line.
package struct OperatorLocation: Sendable, Hashable {
    /// Where `manifests/install.yaml` puts it.
    package static let standardNamespace = "quorate-system"
    /// The name of the Lease that another operator of the same namespace waits for.
    package static let lease = "quorate"

    package var kubeconfig: KubeconfigChoice
    package var namespace: String

    package init(kubeconfig: KubeconfigChoice, namespace: String) {
        self.kubeconfig = kubeconfig
        self.namespace = namespace
    }
}

/// Reaches the operator's API through the API server's service proxy, which authenticates and authorizes the user.
package final class ServiceProxyClient: Sendable {
    /// The console's service, and its port, for those who may not list services.
    static let service = "quorate:7300"
    static let keyHeader = "X-Quorate-Key"

    /// What a controller's paths are put after.
    package let base: String
    private let server: HTTPKubernetesConnection
    private let key: OperatorAPIKey
    private let operatorNamespace: String

    init(_ server: HTTPKubernetesConnection, namespace: String, service: String, key: OperatorAPIKey) {
        let service = KubernetesKind.service.path(namespace: namespace, name: service, subresource: "proxy")
        self.server = server
        self.base = server.base + service
        self.key = key
        self.operatorNamespace = namespace
    }

    package var http: HTTPClient { self.server.http }

    package static func open(_ place: OperatorLocation) async throws(CommandError) -> ServiceProxyClient {
        let server = HTTPKubernetesConnection(try place.kubeconfig.access().access)
        let path = KubernetesKind.secret.path(namespace: place.namespace, name: OperatorAPIKey.secret)
        do throws(KubernetesError) {
            let response = try await server.send(
                KubernetesRequest("GET", path, timeout: .seconds(10)))
            guard response.status == 200 else { throw KubernetesError(response) }
            guard let secret = try? Node.read(json: response.body), let key = OperatorAPIKey(in: secret) else {
                throw KubernetesError(.notFound, "the Secret \(OperatorAPIKey.secret) has no key")
            }
            let service = await Self.findService(in: place.namespace, server) ?? Self.service
            return ServiceProxyClient(server, namespace: place.namespace, service: service, key: key)
        } catch {
            throw Self.explained(error, place, server)
        }
    }

    /// Finds the operator's service by its label: kustomize and Helm may have given it another name.
    private static func findService(in namespace: String, _ server: HTTPKubernetesConnection) async -> String? {
        var request = KubernetesRequest("GET", KubernetesKind.service.path(namespace: namespace), timeout: .seconds(10))
        request.query["labelSelector"] = "app.kubernetes.io/name=quorate"
        guard let response = try? await server.send(request), let list = try? Node.read(json: response.body) else { return nil }
        for service in list["items"]?.sequence ?? [] {
            let console = service["spec"]?["ports"]?.sequence?.first { $0["name"]?.string == "console" }
            if let name = service["metadata"]?["name"]?.string, let port = console?["port"]?.int { return "\(name):\(port)" }
        }
        return nil
    }

    private static func explained(
        _ error: KubernetesError, _ place: OperatorLocation, _ server: HTTPKubernetesConnection
    ) -> CommandError {
        switch error.code {
        case .notFound:
            CommandError(
                .failed,
                """
                there is no operator in namespace \(place.namespace) of \(server.access.server): \(error.message)
                  Is it installed?                 kubectl apply -f manifests/install.yaml, after manifests/setup/setup.yaml
                  Does it run somewhere else?      --operator-namespace NAME, or --context NAME
                """)
        case .forbidden:
            CommandError(
                .unsafe,
                """
                \(error.message)
                  In namespace \(place.namespace), commands need to get the Secret \(OperatorAPIKey.secret), and to use \
                services/proxy of \(Self.service)
                """)
        case .unauthorized:
            CommandError(.failed, "no valid credentials for \(server.access.server): \(error.message)")
        default: CommandError(.failed, error.message)
        }
    }

    /// The kubeconfig's.
    package var namespace: String { self.server.access.namespace }

    /// After credentials were refused.
    package func renew(_ request: inout HTTPClientRequest) throws(CommandError) {
        self.server.access.refuseToken()
        try self.prepare(&request)
    }

    package func prepare(_ request: inout HTTPClientRequest) throws(CommandError) {
        do throws(KubernetesError) { try self.server.sign(&request) } catch {
            throw CommandError(.failed, error.message)
        }
        request.headers.replaceOrAdd(name: Self.keyHeader, value: self.key.text)
    }

    /// The error for a request that the API server could not pass to an operator.
    /// - Parameter cause: The API server's message.
    package func operatorOutage(_ cause: String) async -> CommandError {
        let path = KubernetesKind.lease.path(namespace: self.operatorNamespace, name: OperatorLocation.lease)
        let response = try? await self.server.send(KubernetesRequest("GET", path, timeout: .seconds(5)))
        let lease = response.flatMap { try? Node.read(json: $0.body) }
        let renewal = lease?["spec"]?["renewTime"]?.string.flatMap { Timestamp(rfc3339: $0) }
        let last = renewal.map { " The operator's Lease was last renewed at \(Timestamp(seconds: $0.seconds))." } ?? ""
        return CommandError(
            .failed,
            """
            no operator responds in namespace \(self.operatorNamespace): \(cause).\(last)
              While none runs, every status is stale, also in kubectl. Members are neither backed up nor repaired.
              To find the cause:      kubectl -n \(self.operatorNamespace) describe pods -l app.kubernetes.io/name=quorate
            """)
    }

    package func unreachable(_ error: any Error) -> CommandError {
        CommandError(.failed, self.server.silence(error).message)
    }
}
