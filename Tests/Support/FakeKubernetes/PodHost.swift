package import Platform

/// What runs in pods: a model of it, or processes of this machine.
package protocol PodHost: Sendable {
    /// Whether it takes its time, as processes do. Then no request waits for it: pods start and end beside each other.
    var isSlow: Bool { get }
    /// The containers of a pod start on its node, `spec.nodeName`; claims and Secrets are there. Called again when they are to
    /// start again. Later news go to ``FakeKubernetes/report(_:_:_:)``.
    func start(_ pod: Node) async -> PodState
    /// `SIGTERM`, and what follows. Returns when nothing of the pod runs any more.
    func stop(_ pod: Node) async
}

extension PodHost {
    package var isSlow: Bool { false }
}

/// How far the containers of a pod are.
package enum PodState: Sendable, Hashable {
    /// They cannot start yet: `ImagePullBackOff`.
    case waiting(String)
    case running(isReady: Bool)
    /// One ended. Its node starts it again, the first time at once, then after pauses that grow.
    case ended(code: Int)
    /// All is over and nobody starts it again: its node was shut down, or had no room left (`Evicted`).
    case finished(isGood: Bool, reason: String)
}

/// Pods that are ready at once and end at once.
package struct ReadyPods: PodHost {
    package init() {}

    package func start(_ pod: Node) async -> PodState { .running(isReady: true) }
    package func stop(_ pod: Node) async {}
}
