internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

@testable internal import Commands
@testable import Platform

@Suite("release")
struct ReleaseCommandTests {

    /// Runs a command line against a controller that releases what it is told to, or does not know how.
    private static func run(
        _ words: [String], _ change: (inout EtcdCluster) -> Void = { _ in }, isIgnored: Bool = false
    ) async throws -> (status: CommandStatus, notes: String, out: String, patches: [String]) {
        var cluster = Samples.cluster()
        cluster.metadata.uid = "u1"
        change(&cluster)
        let stored = Mutex<EtcdCluster?>(cluster)
        let recorder = Recorder(waits: 1000)
        let directory = try TemporaryDirectory()
        var (status, patches) = (CommandStatus.failed, [String]())
        try await FakeController.run { request in
            stored.withLock { stored in
                guard let seen = stored else { return .status(404, "NotFound", "there is no etcdcluster orders") }
                if request.method == .PATCH, !isIgnored { stored = nil }
                return .ok(seen.json())
            }
        } _: { controller, address in
            status = await recorder.run(["release", "orders", "--directory", directory.path] + words, at: address)
            patches = controller.requests.filter { $0.method == .PATCH }.map(\.text)
        }
        return (status, recorder.notes, recorder.out, patches)
    }

    @Test("Without --approve it says what ends, and changes nothing")
    func proposal() async throws {
        let run = try await Self.run([])
        #expect(run.status == .unsafe && run.patches.isEmpty, "\(run.notes)")
        #expect(run.out.contains("orders-1") && run.out.contains("take snapshots"))
    }

    @Test("Members without a unit keep the cluster from being released")
    func elsewhere() async throws {
        let run = try await Self.run(["--approve"])
        #expect(run.status == .unsafe && run.patches.isEmpty && run.notes.contains("--elsewhere-done"), "\(run.notes)")
    }

    @Test("The controller is told which cluster is meant, by its uid")
    func order() async throws {
        let run = try await Self.run(["--approve", "--elsewhere-done"])
        #expect(run.status == .done && run.out.contains("etcdcluster/orders released"), "\(run.notes)")
        #expect(run.patches == [#"{"metadata":{"annotations":{"requests.quorate.dev/release":"u1"}}}"#])
        #expect(run.notes.contains("/orders.yaml"))
    }

    @Test("An order that the controller does not carry out is taken back")
    func ignoredOrder() async throws {
        let run = try await Self.run(["--approve", "--elsewhere-done"], isIgnored: true)
        #expect(run.status == .failed && run.notes.contains("was withdrawn"), "\(run.notes)")
        #expect(run.patches.last == #"{"metadata":{"annotations":{"requests.quorate.dev/release":null}}}"#)
    }

    @Test("A cluster that is not whole is not released")
    func refused() async throws {
        #expect(try await Self.run([]) { $0.status.members[1].state = .unhealthy }.notes.contains("orders-2 is not ready"))
        #expect(try await Self.run([]) { $0.status.members = [] }.notes.contains("it has no members"))
        #expect(try await Self.run([]) { $0.metadata.deletionTimestamp = Samples.now }.notes.contains("being deleted"))
    }
}
