import KubernetesClient
import Platform
import Synchronization

/// An API server that says what a test wrote down, in order, and is silent afterwards.
final class ScriptedServer: KubernetesConnection {
    typealias Answer = Result<KubernetesResponse, KubernetesError>
    /// The lines of a watch, and how it ends.
    typealias Watch = (lines: [String], end: KubernetesError?)

    private let state: Mutex<(answers: [Answer], watches: [Watch], requests: [KubernetesRequest])>

    init(_ responses: [Answer], watches: [Watch] = []) {
        self.state = Mutex((responses, watches, []))
    }

    var requests: [KubernetesRequest] { self.state.withLock { $0.requests } }

    func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse {
        let answer = self.state.withLock { state -> Answer? in
            state.requests.append(request)
            return state.answers.isEmpty ? nil : state.answers.removeFirst()
        }
        guard let answer else { throw KubernetesError(.other, "the script has no more answers") }
        return try answer.get()
    }

    func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError) {
        let watch = self.state.withLock { state -> Watch? in
            state.requests.append(request)
            return state.watches.isEmpty ? nil : state.watches.removeFirst()
        }
        guard let watch else {
            try? await Task.sleep(for: .seconds(3600))
            return
        }
        for line in watch.lines { await onLine(Array(line.utf8)) }
        if let end = watch.end { throw end }
    }
}

func answer(_ status: Int, _ body: String = "{}", retryAfter: Duration? = nil) -> ScriptedServer.Answer {
    .success(KubernetesResponse(status: status, body: Array(body.utf8), retryAfter: retryAfter))
}

/// An object with a name, such as fits any kind.
func named(_ name: String, _ namespace: String? = "default") -> Node {
    var metadata: Mapping = ["name": .string(name)]
    metadata["namespace"] = namespace.map { .string($0) }
    return .mapping(["metadata": .mapping(metadata)])
}

/// What was told, in order; a test waits for the next.
struct Told<Element: Sendable>: Sendable {
    let stream: AsyncStream<Element>
    let tell: AsyncStream<Element>.Continuation

    init() { (self.stream, self.tell) = AsyncStream.makeStream() }
}
