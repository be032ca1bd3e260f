internal import ArgumentParser
internal import Domain
internal import Drills
internal import Glibc
internal import Pages
internal import Platform
internal import Rendering
internal import Resources
internal import YAML

/// `quorate drill`.
struct DrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drill",
        abstract: "Run a failure drill on a copy of a cluster, and measure the recovery.",
        discussion: """
            The copy has the cluster's spec, and starts from its newest snapshot. While clients write, read and watch, the \
            drill injects a failure or a change, and waits for the cluster to recover. It measures how long writes and reads \
            were unavailable, checks that every acknowledged write survived, and writes an HTML report. The copy and its data \
            are then removed.

            Exits with 0 if the drill met its objectives, and with 1 otherwise. By default the cluster must recover within 30 \
            s, no write or read may wait longer than 2 s (30 s in scenarios that refuse writes until the recovery), and no \
            acknowledged write may be lost. An EtcdDrill can set other objectives, several steps and a schedule.

            Examples:
              quorate drill --list
              quorate drill scale-up -f examples/orders.yaml
              quorate drill leader-loss quorum-loss orders
              quorate drill -f examples/drill.yaml
              quorate drill leader-loss orders --live
            """)

    @Argument(
        help: ArgumentHelp("One or more scenarios, followed by the name of a cluster.", valueName: "scenario"),
        completion: .names(.scenariosAndClusters))
    var words: [String] = []

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("A file with the cluster's spec, an EtcdDrill, or both.", valueName: "file"), completion: .file())
    var files: [String] = []

    @Flag(name: .long, help: "List and explain the scenarios.")
    var list = false

    @Flag(name: .long, help: "Run on the cluster itself, not on a copy. Refused if data or quorum could be lost.")
    var live = false

    @Flag(name: [.short, .long], help: "Do not ask for confirmation before a live drill.")
    var yes = false

    @Flag(name: .long, help: "Print the report as JSON on standard output.")
    var json = false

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
        guard !self.list, self.scheduled == nil else { return }
        guard !self.words.isEmpty || !self.files.isEmpty else {
            throw ValidationError(
                "Name a scenario and a cluster: quorate drill scale-up orders. --list explains the scenarios.")
        }
    }

    func run() async throws {
        let output = Output.standard()
        if self.list { return output.print(DrillView.scenarios()) }
        let order = try await self.order()
        let (disk, clock) = (RealDisk(), SystemClock())
        let record = await DrillRecord.begin(
            order.spec, template: self.scheduled, server: try self.server.address(), at: clock.now())
        let note: @Sendable (String) -> Void = { Terminal.write($0, to: STDERR_FILENO) }
        let report: DrillReport
        do {
            report =
                self.live
                ? try await self.holdLive(order, note)
                : try await DrillCopy.hold(order, server: self.server, disk: disk, note: note)
        } catch {
            let drill = (error as? DrillError).map { CommandError($0.code == .refused ? .unsafe : .failed, $0.message) }
            if (drill ?? error as? CommandError)?.status == .unsafe {
                await record?.remove("\(drill ?? error)", at: clock.now())
            } else {
                await record?.fail("\(error)", at: clock.now())
            }
            throw drill ?? error
        }
        let path: String
        do {
            path = try self.write(report, disk)
        } catch {
            let reason = "\(report.sentence) Its report could not be written: \(error)"
            await record?.fail(reason, at: clock.now())
            throw CommandError(.failed, reason)
        }
        await record?.end(report, page: absolutePath(path), at: clock.now())
        if self.json {
            output.print(report.document)
        } else {
            output.print(DrillView.result(report, page: path, style: output.terminal.style))
        }
        if !report.isPassed { throw CommandError.quietly(.failed) }
    }
}

extension DrillCommand {
    private func order() async throws -> DrillRequest {
        guard let scheduled else { return try DrillRequest.read(words: self.words, files: self.files) }
        let drill = try await ControllerClient.with(self.server.address()) { client in
            try await client.get(EtcdDrill.self, scheduled)
        }
        return DrillRequest(spec: drill.spec)
    }

    /// Writes the page.
    /// - Returns: Its path.
    private func write(_ report: DrillReport, _ disk: RealDisk) throws -> String {
        let steps = report.steps.map(\.scenario.rawValue).joined(separator: "-")
        let path = self.report ?? "drills/\(report.cluster)-\(steps.prefix(60))-\(report.startedAt.namePart).html"
        if self.report == nil { try disk.makeDirectory("drills") }
        let file = try disk.open(path, .create)
        try file.truncate(to: 0)
        try file.write(Pages.report(json: report.document.json()), at: 0)
        try file.close()
        return path
    }
}
