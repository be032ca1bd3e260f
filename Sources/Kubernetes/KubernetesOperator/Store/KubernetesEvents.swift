internal import KubernetesClient
internal import Logging
internal import Platform
internal import Resources
internal import Synchronization

/// The controller's events on their way to Kubernetes. No work waits for them. Of an event that was repeated, Kubernetes has
/// one, with its count.
final class KubernetesEvents: Sendable {
    private struct Waiting {
        var namespace: String
        var document: Node
    }

    private struct State {
        /// In the order in which they happened first, by name.
        var waiting: [(name: String, event: Waiting)] = []
        /// When those that Kubernetes has were sent last.
        var sent: [String: Timestamp] = [:]
    }

    /// More are dropped, the oldest first: they would come too late to be of use.
    private static let limit = 500
    private static let messageLimit = 1024
    private static let lifetime: Duration = .seconds(3600)

    private let client: KubernetesClient
    private let clock: any WallClock
    private let log: Logger
    private let state = Mutex(State())

    init(_ client: KubernetesClient, clock: any WallClock, log: Logger) {
        self.client = client
        self.clock = clock
        self.log = log
    }

    /// - Parameters:
    ///   - series: The same for an event and its repeats.
    ///   - uid: Of the object that it is about, where the event does not say.
    func add(_ event: Event, namespace: String, series: String, uid: String?) {
        let parts = event.regarding.split(separator: "/").map(String.init)
        let uid = event.uid.isEmpty ? uid ?? "" : event.uid
        guard parts.count == 2, KubernetesObjects.types.contains(where: { $0.kind == parts[0] }) else { return }
        let name = "\(parts[1]).\(String(FNV1a.checksum("\(series) \(uid)".utf8), radix: 16))"
        let document = Self.document(event, about: parts[0], parts[1], namespace, uid: uid, name: name)
        self.state.withLock { state in
            if let index = state.waiting.firstIndex(where: { $0.name == name }) {
                state.waiting[index].event.document = document
                return
            }
            if state.waiting.count >= Self.limit { state.waiting.removeFirst() }
            state.waiting.append((name, Waiting(namespace: namespace, document: document)))
        }
    }

    private static func document(
        _ event: Event, about kind: String, _ object: String, _ namespace: String, uid: String, name: String
    ) -> Node {
        let isLong = event.message.count > self.messageLimit
        let message = isLong ? "\(event.message.prefix(self.messageLimit - 1))…" : event.message
        return .mapping([
            "metadata": .mapping([
                "name": .string(name), "namespace": .string(namespace),
                "labels": .mapping(["app.kubernetes.io/managed-by": "quorate"]),
            ]),
            "involvedObject": .mapping([
                "apiVersion": .string(apiVersion), "kind": .string(kind), "name": .string(object),
                "namespace": .string(namespace), "uid": .string(uid),
            ]),
            "reason": .string(event.reason), "message": .string(message), "type": .string(event.type.rawValue),
            "firstTimestamp": .string(Timestamp(seconds: event.firstSeen.seconds).rfc3339),
            "lastTimestamp": .string(Timestamp(seconds: event.lastSeen.seconds).rfc3339),
            "count": .int(event.count), "source": .mapping(["component": "quorate"]),
        ])
    }

    /// Sends what waits. What Kubernetes does not take is dropped, unless it did not answer.
    func send() async {
        while let (name, event) = self.state.withLock({ $0.waiting.isEmpty ? nil : $0.waiting.removeFirst() }) {
            do throws(KubernetesError) {
                try await self.send(name, event)
                let now = self.clock.now()
                self.state.withLock { state in
                    state.sent[name] = now
                    if state.sent.count > Self.limit { state.sent = state.sent.filter { now - $0.value < Self.lifetime } }
                }
            } catch {
                guard error.code == .unavailable || error.code == .tooMany || error.code == .unauthorized else {
                    self.log.debug("Kubernetes rejected an event in \(event.namespace): \(error)")
                    continue
                }
                self.state.withLock { state in
                    // A repeat that came meanwhile says more.
                    guard !state.waiting.contains(where: { $0.name == name }) else { return }
                    state.waiting.insert((name, event), at: 0)
                }
                return
            }
        }
    }

    private func send(_ name: String, _ event: Waiting) async throws(KubernetesError) {
        var isThere = self.state.withLock { $0.sent[name] != nil }
        for _ in 0..<2 {
            do {
                if isThere {
                    var repeated = Mapping()
                    for key in ["count", "lastTimestamp", "message"] { repeated[key] = event.document[key] }
                    _ = try await self.client.merge(.event, event.namespace, name, .mapping(repeated))
                } else {
                    _ = try await self.client.create(.event, event.document)
                }
                return
            } catch {
                // Made before a restart, or dropped after its hour.
                guard error.code == (isThere ? .notFound : .alreadyExists) else { throw error }
                isThere.toggle()
            }
        }
    }
}
