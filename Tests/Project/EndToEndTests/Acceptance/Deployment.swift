internal import Resources

/// A controller and the runtime of its members, with the faults that the story injects there.
protocol Deployment: AnyObject {
    /// The command that reaches the controller, for ``Workspace/run(_:exitCode:)``.
    var cli: [String] { get }
    /// Nil if waits poll through ``cli``.
    var controllerAPI: ControllerAPI? { get }
    /// The command whose `apply -f` submits a manifest.
    var applier: [String] { get }
    /// The value of `spec.runtime`.
    var runtimeSpec: String { get }
    /// The value of `spec.tls`.
    var tlsSpec: String { get }

    /// Sets up an empty site, and starts its controller.
    func start() async throws
    func startController() async throws
    /// Stops the controller without warning.
    func killController() async throws
    /// Stops members without warning, and removes their data.
    func destroy(_ members: [MemberStatus]) async throws
    /// Stops everything without warning, so that the site's directory can be removed.
    func stop() async throws
    /// Changes ``runtimeSpec`` to another image. Returns false if there is none.
    func switchImage() -> Bool

    func makeBucket() async throws -> StoryBucket
    /// Returns a function that finds the client URLs at which this process reaches the cluster now.
    func makeResolver() -> @Sendable () async throws -> [String]
}

extension Deployment {
    var controllerAPI: ControllerAPI? { nil }
    var applier: [String] { self.cli }
    var tlsSpec: String { "{}" }

    func switchImage() -> Bool { false }
}

extension Workspace {
    /// The command that reaches a controller at ``socket``.
    var localCLI: [String] { ["QUORATE_SERVER=\(self.socket)", "quorate"] }

    /// The output of `quorate endpoints` for a controller at ``socket``.
    func localEndpoints() async throws -> [String] {
        let text = try await self.run(self.localCLI + ["endpoints", Self.cluster, "-n", Self.namespace])
        return text.split { $0 == "," || $0.isWhitespace }.filter { $0.hasPrefix("http") }.map(String.init)
    }
}
