internal import Client
internal import Glibc
internal import Platform
internal import Resources
internal import Services

extension DrillCommand {
    /// Has the controller run the drill, and prints its progress. Ctrl-C deletes the request, which cancels the drill.
    /// - Returns: The outcome, and the path of its HTML report on this host.
    func runOnController(_ spec: EtcdDrillSpec) async throws -> (outcome: DrillOutcome, path: String) {
        let (address, clock) = (try self.server.address(), SystemClock())
        let record = try await DrillRecord.create(
            spec, template: nil, target: self.live ? .live : .copy, server: address, at: clock.now())
        Terminal.write(
            "Requested the drill \(record.name). The controller runs one drill at a time, even if this command loses "
                + "its connection. To cancel it, press Ctrl-C, or delete that EtcdDrill.\n", to: STDERR_FILENO)
        let outcome = try await RequestCancellation.untilSignal(
            or: "the drill was interrupted; the controller undoes what it has done"
        ) {
            do {
                return try await ControllerClient.with(address) { try await Self.follow(record.name, $0, clock) }
            } catch {
                if Task.isCancelled { await Task { await record.remove("It was interrupted.", at: clock.now()) }.value }
                throw error
            }
        }
        return (outcome, try outcome.write(to: self.report, or: "drills"))
    }

    private static func follow(_ name: String, _ client: ControllerClient, _ clock: SystemClock) async throws -> DrillOutcome {
        var printed = 0
        while true {
            // The status is written last, so the output that is read after it is complete.
            let status = try await client.get(EtcdDrill.self, name).status
            let output = try await client.output(ofDrill: name)
            for line in output.progress.dropFirst(printed) { Terminal.write(line, to: STDERR_FILENO) }
            printed = max(printed, output.progress.count)
            if status.completedAt != nil {
                guard let outcome = output.outcome else { throw CommandError(.failed, status.message) }
                return outcome
            }
            try await clock.sleep(for: .milliseconds(500))
        }
    }
}
