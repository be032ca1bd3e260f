package import KubernetesClient
package import Platform
internal import Synchronization

/// An API server in memory, for tests, with nodes on which pods run. The same requests, clock and seed make the same answers.
///
/// It is as strict as a real one, and stricter where real ones drop what is misspelt. Its controllers and nodes work at once,
/// before a request's answer arrives. What waits for the clock happens with the next request, or with ``settle()``.
package final class FakeKubernetes: KubernetesConnection {
    struct State {
        var server: APIServer
        var requests: [KubernetesRequest] = []
        var counts: [String: Int] = [:]
        /// Nil allows everything.
        var roles: [Node]?
        /// Rights that requests needed, and those of them that roles did not give.
        var needed: Set<String> = []
        var missing: Set<String> = []
        var fault: (@Sendable (Int, KubernetesRequest) -> RequestFault?)?
        var isCut = false
        var services: [String: ServedRequests] = [:]
        /// Watches that have nothing to tell now, by number.
        var waiting: [Int: CheckedContinuation<Void, Never>] = [:]
        var nextWatch = 0
        /// Grows whenever watches have to look again.
        var pulse = 0
        /// Grows when all watches end.
        var breaks = 0
    }

    let clock: any WallClock
    let host: any PodHost
    let state: Mutex<State>

    /// - Parameters:
    ///   - namespaces: Those that are there at the start.
    ///   - nodes: How many there are: `node-1`, `node-2` and so on, each in a zone of its own.
    ///   - isOld: Whether it is like 1.20, where disruption budgets are of `policy/v1beta1` alone.
    package init(
        clock: any WallClock, seed: UInt64 = 1, namespaces: [String] = ["default", "quorate-system"], nodes: Int = 3,
        isOld: Bool = false, pods host: any PodHost = ReadyPods()
    ) {
        self.clock = clock
        self.host = host
        self.state = Mutex(State(server: APIServer(seed: seed, now: clock.now(), isOld: isOld)))
        for name in namespaces { self.create(Self.namespace, .mapping(["metadata": .mapping(["name": .string(name)])])) }
        for number in 0..<nodes { self.addNode("node-\(number + 1)", zone: "zone-\(number + 1)") }
        self.addStorageClass("standard")
    }

    package func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse {
        let fault = self.note(request)
        if let refusal = fault?.refusal { return refusal.answer }
        if fault == .unreachable { throw RequestFault.silence }
        let response: KubernetesResponse
        if let proxied = ProxiedRequest(request) {
            response = await self.pass(proxied)
        } else {
            response = self.withServer { $0.answer(request) }
            await self.settle()
        }
        if fault != nil { throw RequestFault.silence }
        return response
    }

    package func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError) {
        if let fault = self.note(request) { throw fault.refusal?.error ?? RequestFault.silence }
        if let proxied = ProxiedRequest(request) {
            for line in await self.pass(proxied).body.split(separator: UInt8(ascii: "\n")) { await onLine(Array(line)) }
            return
        }
        let begun = self.withServer { server -> Result<Watching, Refusal> in
            guard let route = Route(request.path, server.kinds), route.name == nil else { return .failure(.unknownPath) }
            return Result { () throws(Refusal) in try Watching(route, request.query, server) }
        }
        switch begun {
        case .success(let watching): await self.follow(watching, onLine)
        // Real servers say this in a watch that began well.
        case .failure(let refusal) where refusal.status == 410: await onLine(Watching.line("ERROR", refusal.document))
        case .failure(let refusal): throw refusal.error
        }
    }

    private func follow(_ begun: Watching, _ onLine: @Sendable ([UInt8]) async -> Void) async {
        var watching = begun
        let breaks = self.state.withLock { $0.breaks }
        while !Task.isCancelled {
            let now = self.clock.now()
            let (lines, pulse, isBroken) = self.state.withLock { state in
                state.breaks == breaks
                    ? (watching.lines(state.server.table, now: now), state.pulse, false) : ([], state.pulse, true)
            }
            for line in lines { await onLine(line) }
            if isBroken || watching.isOver { return }
            if lines.isEmpty { await self.wait(after: pulse) }
        }
    }

    /// Counts a request, and says what happens to it; nil for nothing special.
    private func note(_ request: KubernetesRequest) -> RequestFault? {
        let (noted, refusal) = self.state.withLock { state -> (State, RequestFault?) in
            state.requests.append(request)
            let rights = NeededRight.all(for: request, state.server)
            state.counts[rights.first?.text ?? "\(request.method.lowercased()) \(request.path)", default: 0] += 1
            let missing = state.roles.flatMap { roles in rights.first { !$0.isGiven(by: roles) } }
            state.needed.formUnion(rights.map(\.text))
            if let missing { state.missing.insert(missing.text) }
            return (state, missing?.refusal)
        }
        if noted.isCut { return .unreachable }
        // Without the lock: a test may look at the server to decide.
        guard let fault = noted.fault?(noted.requests.count - 1, request) else { return refusal }
        if fault == .last {
            self.wake { state in
                state.isCut = true
                state.breaks += 1
            }
        }
        return fault
    }

    private func pass(_ proxied: ProxiedRequest) async -> KubernetesResponse {
        guard let service = self.state.withLock({ $0.services[proxied.service] }) else {
            return Refusal(503, "ServiceUnavailable", "no endpoints available for service \"\(proxied.service)\"").answer
        }
        return await service(proxied.request)
    }
}
