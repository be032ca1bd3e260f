package import Platform
internal import Synchronization

/// Lists the objects of a kind, and then watches them: each change is told once, in order.
///
/// It lists again only where the server does not have the changes any more. A watch that ends is followed by one that
/// goes on where it ended.
package struct Reflector: Sendable {
    package enum Change: Sendable, Hashable {
        /// All that there is now. What was there before and is not among them is gone.
        case listed([Node])
        /// New, or not as it was.
        case changed(Node)
        /// As it was at last.
        case deleted(Node)
    }

    private let client: KubernetesClient
    private let kind: KubernetesKind
    private let namespace: String?
    private let labels: String?
    private let clock: any WallClock
    private let log: @Sendable (String) -> Void

    package init(
        _ client: KubernetesClient, _ kind: KubernetesKind, namespace: String?, labels: String? = nil, clock: any WallClock,
        log: @escaping @Sendable (String) -> Void
    ) {
        self.client = client
        self.kind = kind
        self.namespace = namespace
        self.labels = labels
        self.clock = clock
        self.log = log
    }

    /// Runs until its task is cancelled.
    package func run(_ onChange: @escaping @Sendable (Change) async -> Void) async {
        let course = Shared(ReflectorState(kind: self.kind, seed: UInt64(bitPattern: self.clock.now().nanoseconds)))
        while !Task.isCancelled {
            let started = self.clock.uptime()
            var failure: KubernetesError?
            do throws(KubernetesError) {
                if let request = course.value.withLock({ $0.request(self.namespace, self.labels) }) {
                    try await self.client.awaitTurn()
                    try await self.client.connection.stream(request) { line in
                        guard !Task.isCancelled, let change = course.value.withLock({ $0.take(line) }) else { return }
                        await onChange(change)
                    }
                } else {
                    let (items, version) = try await self.client.list(self.kind, self.namespace, labels: self.labels)
                    if Task.isCancelled { return }
                    await onChange(.listed(items))
                    course.value.withLock { $0.listed(version) }
                    continue
                }
            } catch { failure = error }
            if Task.isCancelled { return }
            let next = course.value.withLock { $0.ended(failure, after: self.clock.uptime() - started) }
            if let words = next.log { self.log("\(self.kind.plural): \(words)") }
            if next.pause > .zero { try? await self.clock.sleep(for: next.pause) }
        }
    }
}

/// State that closures share.
private final class Shared<Value: Sendable>: Sendable {
    let value: Mutex<Value>

    init(_ value: Value) { self.value = Mutex(value) }
}
