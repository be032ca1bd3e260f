internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import Testing

@testable import Client
@testable internal import Commands
@testable import Platform

@Suite("quorate compact, defragment and replace")
struct MaintenanceCommandTests {
    /// Expects that a command only reads the cluster, and says why it does no more.
    private func expectRefusal(
        of command: String, saying message: String, status: CommandStatus = .unsafe, _ change: (inout EtcdCluster) -> Void
    ) async throws {
        var cluster = Samples.cluster()
        change(&cluster)
        let response = cluster.json()
        try await FakeController.run { _ in
            .ok(response)
        } _: { controller, address in
            let recorder = Recorder()
            let arguments = command.split(separator: " ").map(String.init) + ["--approve"]
            #expect(await recorder.run(arguments, at: address) == status)
            #expect(recorder.notes.contains(message), "\(recorder.notes)")
            #expect(controller.requests.allSatisfy { $0.method == .GET })
        }
    }

    @Test(
        "A cluster that accepts no changes gets no request",
        arguments: ["compact orders", "defragment orders", "replace orders --member orders-2"])
    func refused(command: String) async throws {
        try await self.expectRefusal(of: command, saying: "quorate resume orders") { $0.spec.paused = true }
        try await self.expectRefusal(of: command, saying: "no quorum") { $0.status.conditions[0].status = .false }
        try await self.expectRefusal(of: command, saying: "being deleted") { $0.metadata.deletionTimestamp = Samples.now }
    }

    @Test("A compaction does not displace a pending defragmentation")
    func pending() async throws {
        try await self.expectRefusal(of: "compact orders", saying: "an earlier request is still in progress") {
            $0.metadata.annotations[MaintenanceRequest.annotation] = MaintenanceRequest(.defragment, at: Samples.now).text
        }
    }

    @Test("An unknown member is not replaced")
    func unknownMember() async throws {
        try await self.expectRefusal(of: "replace orders --member orders-9", saying: "has no member", status: .usage) { _ in }
    }
}
