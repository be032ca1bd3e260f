internal import Platform
internal import Runtimes
internal import Synchronization
internal import TestSupport
internal import Testing

@testable internal import Agents

@Suite("One controller at a time")
struct TermGateTests {
    private static func gate(_ disk: SimulatedDisk) throws -> TermGate {
        try disk.makeDirectory("/agent")
        return try TermGate(path: "/agent/term", disk: disk)
    }

    @Test("An older controller is refused once a newer one has called, after a restart of the agent too")
    func refusal() async throws {
        let disk = SimulatedDisk(seed: 1)
        let gate = try Self.gate(disk)
        #expect(try await gate.pass(7) { () throws(RuntimeError) in 1 } == 1)
        #expect(try await gate.pass(7) { () throws(RuntimeError) in 2 } == 2)
        #expect(try await gate.pass(9) { () throws(RuntimeError) in 3 } == 3)
        for gate in [gate, try Self.gate(disk)] {
            let error = await #expect(throws: RuntimeError.self) { try await gate.pass(7) { () throws(RuntimeError) in 4 } }
            #expect(error?.code == .refused && error?.message.contains("another controller has taken over") == true)
        }
    }

    @Test("Terms of controllers by another authority begin anew, after a restart of the agent too")
    func anew() async throws {
        let disk = SimulatedDisk(seed: 1)
        let gate = try Self.gate(disk)
        #expect(try await gate.pass(7) { () throws(RuntimeError) in 1 } == 1)
        try await gate.begin()
        for gate in [gate, try Self.gate(disk)] { #expect(try await gate.pass(2) { () throws(RuntimeError) in 2 } == 2) }
    }

    @Test("So they do where the machine joined others while the agent ran, which removes the file")
    func joined() async throws {
        let disk = SimulatedDisk(seed: 1)
        let gate = try Self.gate(disk)
        #expect(try await gate.pass(7) { () throws(RuntimeError) in 1 } == 1)
        try disk.remove("/agent/term")
        #expect(try await gate.pass(2) { () throws(RuntimeError) in 2 } == 2)
        await #expect(throws: RuntimeError.self) { try await gate.refuse(olderThan: 1) }
    }

    @Test("A newer controller waits until what the older one began is over")
    func handover() async throws {
        let gate = try Self.gate(SimulatedDisk(seed: 1))
        let order = Notes()
        let (began, begin) = AsyncStream.makeStream(of: Void.self)
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        async let old: Void = gate.pass(1) { () throws(RuntimeError) in
            begin.finish()
            for await _ in released {}
            order.add("old")
        }
        for await _ in began {}
        async let new: Void = gate.pass(2) { () throws(RuntimeError) in order.add("new") }
        // The older one has lost its right by now, whatever it still has under way.
        try await waitUntil("the old term is refused") { (try? await gate.pass(1) { () throws(RuntimeError) in }) == nil }
        release.finish()
        _ = try await (old, new)
        #expect(order.all == ["old", "new"])
    }

    @Test("A file that holds no term is not taken for none")
    func damage() throws {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/agent")
        try disk.replace("/agent/term", with: Array("x".utf8))
        #expect(throws: RuntimeError.self) { try TermGate(path: "/agent/term", disk: disk) }
    }
}

/// What happened, in order.
private final class Notes: Sendable {
    private let notes = Mutex<[String]>([])

    var all: [String] { self.notes.withLock(\.self) }
    func add(_ note: String) { self.notes.withLock { $0.append(note) } }
}

@Suite("Paths on other machines")
struct HostPathTests {
    @Test(arguments: [
        ("b:/var/lib/quorate/clusters/default.orders/orders-2/data", "b", "default.orders"), ("c-1:/x", "c-1", nil),
        ("b:/srv/clusters/quorate/clusters/default.orders/orders-2/data", "b", "default.orders"),
    ])
    func read(text: String, host: String, cluster: String?) {
        let path = HostPath(text)
        #expect(path?.host == host && path?.cluster == cluster && path?.description == text)
    }

    @Test(arguments: ["/var/lib/a:/b", "relative/path", ""]) func own(text: String) {
        #expect(HostPath(text) == nil)
    }
}
