internal import ArgumentParser
internal import Client
internal import Drills
internal import Glibc
internal import Platform
internal import Resources
internal import Services

/// `quorate drill`.
struct DrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drill",
        abstract: "Run a failure drill on a temporary cluster, and measure the recovery.",
        discussion: """
            The temporary cluster has the named cluster's spec, and starts from its newest snapshot. While clients write, read \
            and watch, the drill injects a failure or a change, and waits for the cluster to recover. It measures how long \
            writes and reads were unavailable, checks that every acknowledged write survived, and writes an HTML report. The \
            temporary cluster and its data are then removed.

            Exits with 0 if the drill met its objectives, and with 1 otherwise. By default the cluster must recover within 30 \
            s, no write or read may wait longer than 2 s (30 s in scenarios that refuse writes until the recovery), and no \
            acknowledged write may be lost. An EtcdDrill can set other objectives, several steps and a schedule.

            Examples:
              quorate drill --list
              quorate drill scale-up -f examples/orders.yaml
              quorate drill leader-loss quorum-loss orders
              quorate drill -f examples/drill.yaml
              quorate drill scale-up restore orders --runtime cluster
              quorate drill scale-up scale-down leader-loss orders --live
            """)

    @Argument(
        help: ArgumentHelp("One or more scenarios, followed by the name of a cluster.", valueName: "scenario"),
        completion: .names(.scenariosAndClusters))
    var words: [String] = []

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("A file with the cluster's spec, an EtcdDrill, or both.", valueName: "file"), completion: .file())
    var files: [String] = []

    @OptionGroup var directories: SpecDirectoryOptions

    @Flag(name: .long, help: "List and explain the scenarios.")
    var list = false

    @Flag(name: .long, help: "Run on the cluster itself, not on a temporary one. Refused if data or quorum could be lost.")
    var live = false

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Where the temporary cluster runs: on the cluster's own runtime, or as processes on this host.",
            discussion: "The default is cluster for pods, and otherwise local.", valueName: "cluster|local"),
        completion: .list(["cluster", "local"]),
        transform: { text in
            guard let runtime = DrillRuntime.allCases.first(where: { $0.rawValue.lowercased() == text.lowercased() }) else {
                throw ValidationError("use cluster or local")
            }
            return runtime
        })
    var runtime: DrillRuntime?

    @Flag(name: .approveOrYes, help: "Do not ask for confirmation before a live drill.")
    var yes = false

    @OptionGroup var document: DocumentOptions

    @Option(
        name: .long,
        help: ArgumentHelp("Where to write the HTML report. The default is a new file in ./drills.", valueName: "file"),
        completion: .file())
    var report: String?

    /// A drill with a schedule, which the controller holds in a process of its own.
    @Option(name: .long, help: .hidden)
    var scheduled: String?

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard !self.live || self.runtime == nil else {
            throw ValidationError("--live creates no temporary cluster: remove --runtime.")
        }
        guard !self.list, self.scheduled == nil else { return }
        guard !self.words.isEmpty || !self.files.isEmpty else {
            throw ValidationError(
                "Name a scenario and a cluster: quorate drill scale-up orders. --list explains the scenarios.")
        }
    }

    mutating func run() async throws {
        let output = Output.standard()
        if self.list { return output.print(DrillView.scenarios()) }
        var order = try await self.order()
        order.spec.runtime = self.runtime ?? order.spec.runtime
        self.server.namespace = self.server.namespace ?? order.namespace
        let cluster = try await self.cluster(of: order)
        do throws(DrillError) { try order.spec.check(on: cluster, isLive: self.live) } catch { throw CommandError(error) }
        if self.live { try self.confirm(order.spec, cluster) }
        let result =
            order.spec.needsController(for: cluster, isLive: self.live)
            ? try await self.runOnController(order.spec) : try await self.runHere(order, on: cluster, output.terminal.style)
        let summary = result.outcome.summary
        let lines = Array(summary.dropLast()) + ["\(summary.last ?? "") Report: \(result.path)"]
        output.print(lines, or: result.outcome.document, as: self.document.format)
        if !result.outcome.isPassed { throw CommandError.quietly(.failed) }
    }
}

extension DrillCommand {
    private func order() async throws -> DrillRequest {
        guard let scheduled else {
            var order = try DrillRequest.read(
                words: self.words.map(clusterName), files: self.files, isRecursive: self.directories.isRecursive)
            // A cluster in a file needs no controller.
            if order.cluster != nil, order.spec.runtime == nil { order.spec.runtime = .local }
            return order
        }
        let drill = try await ControllerClient.with(self.server.address()) { client in
            try await client.get(EtcdDrill.self, scheduled)
        }
        return DrillRequest(spec: drill.spec)
    }

    private func cluster(of order: DrillRequest) async throws -> EtcdCluster {
        if let cluster = order.cluster, !self.live, order.spec.runtime == .local { return cluster }
        return try await ControllerClient.with(self.server.address()) { client in
            try await client.get(EtcdCluster.self, order.spec.clusterRef)
        }
    }

    /// Runs the drill in this process, and records it with the controller, if one knows the cluster.
    /// - Returns: The outcome, and the path of its HTML report.
    private func runHere(
        _ order: DrillRequest, on cluster: EtcdCluster, _ style: Style
    ) async throws -> (outcome: DrillOutcome, path: String) {
        let (address, clock) = (try self.server.address(), SystemClock())
        let record = try? await DrillRecord.create(
            order.spec, template: self.scheduled, target: nil, server: address, at: clock.now())
        try? await record?.begin(at: clock.now())
        let note: @Sendable (String) -> Void = { Terminal.write($0, to: STDERR_FILENO) }
        do {
            let report =
                self.live
                ? try await self.runLive(order.spec, on: cluster, note)
                : try await DrillCopy.hold(order, on: cluster, disk: RealDisk(), note: note) {
                    try await Controller.run($0, LogOptions(format: .json, level: "info", usesFile: true))
                }
            let outcome = DrillOutcome(report, style: style)
            let path = try outcome.write(to: self.report, or: "drills")
            await record?.end(report, page: absolutePath(path), at: clock.now())
            return (outcome, path)
        } catch {
            let failure: any Error = (error as? DrillError).map { CommandError($0) } ?? error
            if (failure as? CommandError)?.status == .unsafe {
                await record?.remove("\(failure)", at: clock.now())
            } else {
                await record?.fail("\(failure)", at: clock.now())
            }
            throw failure
        }
    }
}

extension CommandError {
    fileprivate init(_ error: DrillError) {
        self.init(error.code == .refused ? .unsafe : .failed, error.message)
    }
}
