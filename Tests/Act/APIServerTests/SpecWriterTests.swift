import ControllerTestSupport
import Glibc
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

@Suite("A spec file is read only when its writer has finished")
struct SpecWriterTests {
    @Test("A half-written file changes nothing, and a stalled writer is reported once", arguments: [false, true])
    func halfWritten(restarts: Bool) async throws {
        let desk = try await SpecDesk()
        let whole = spec("orders", "replicas: 1, storage: {quota: 4Gi}")
        try await desk.write(whole)
        desk.writers.set(.open)
        try await desk.write(spec("orders", "replicas: 1"))
        if restarts { await desk.restart() }
        #expect(try #require(try await desk.note()).problem == nil)
        for _ in 0..<3 {
            desk.clock.advance(by: .seconds(3600))
            await desk.look()
        }
        #expect(try await desk.note()?.problem?.reason == "BeingWritten")
        #expect(desk.log.all.count { $0.contains("still being written") } == 1)
        #expect(try await desk.events("EtcdCluster/orders", "BeingWritten").count == 1)
        try await desk.write(spec("other", ""), to: "/specs/other.yaml")
        #expect(try await desk.cluster("other") != nil)

        try await desk.write(whole)
        desk.writers.set(.closed)
        await desk.look()
        #expect(try #require(try await desk.note()).problem == nil)
        #expect(try await desk.cluster()?.metadata.generation == 1)
    }

    @Test("An approved restore is created only with the target at the end of its file")
    func halfWrittenRestore() async throws {
        let desk = try await SpecDesk()
        desk.writers.set(.open)
        try await desk.write(order())
        #expect(try await desk.restores().isEmpty)
        desk.writers.set(.closed)
        try await desk.write(order("undo", "approved: true, target: {revision: 7}"))
        #expect(try await desk.restores().map(\.spec.source.target) == [.revision(7)])
    }

    @Test("After a refused edit, a file does not approve the restore that it described before")
    func approvalAfterRefusedEdit() async throws {
        let desk = try await SpecDesk()
        try await desk.write(order("r", "approved: false"))
        for isApproved in [false, true] {
            try await desk.write(order("r", "approved: \(isApproved)").replacing("orders", with: "staging"))
        }
        #expect(try await desk.restores().map(\.spec.approved) == [false])
    }

    @Test("A file whose writer cannot be seen must be unchanged for longer")
    func unknownWriter() async throws {
        let desk = try await SpecDesk()
        var folder = SpecFolder(["/specs"], isRecursive: false, writers: desk.writers, disk: desk.disk, log: desk.log.logger)
        desk.writers.set(.unknown)
        try desk.put(Array(spec("orders", "").utf8), to: "/specs/orders.yaml")
        let changes = [0, 9, 10].map { (seconds: Int) in folder.look(now: Timestamp(seconds: 0), uptime: .seconds(seconds)) }
        #expect(changes == [false, false, true])
    }

    @Test("Leases and inotify see a writer through a link, a reader and a rename", arguments: [false, true])
    func kernel(usesLease: Bool) async throws {
        let (directory, disk, writers) = (try TemporaryDirectory(), RealDisk(), KernelFileWriters())
        let (temporary, path, link) = ("\(directory.path)/.a", "\(directory.path)/a.yaml", "\(directory.path)/link.yaml")
        let state: @Sendable () -> WriterState? = {
            usesLease ? KernelFileWriters.leaseState(of: link) : writers.eventState(of: link)
        }
        writers.watch([directory.path])
        try disk.link(link, to: path)
        let file = try disk.open(temporary, .create)
        try file.write([1], at: 0)
        try disk.open(temporary, .read).close()
        try disk.rename(temporary, to: path)
        #expect(state() == .open)
        try file.close()
        // A process that another test is starting holds a copy of the descriptor until its exec.
        try await waitUntil("the file is closed") { state() == .closed }
        let result = unsafe truncate(path, 0)
        #expect(result == 0 && state() != .open, "no close follows a change by path")
        withExtendedLifetime(directory) {}
    }
}
