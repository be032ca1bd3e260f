import ControllerTestSupport
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

@Suite("Spec files that are refused")
struct RefusedSpecFilesTests {
    @Test("Objects are told what is wrong with them and where, once of each content, and the others are followed")
    func tellsObjects() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 3") + "---\n" + spec("stock", "replicas: 1"))
        #expect(try await desk.objects.list(EtcdCluster.self).items.count == 2)
        #expect(try await desk.events("EtcdCluster/orders").isEmpty)

        let others = spec("stock", "replicas: 3") + "---\n" + spec("new", "replicas: 3")
        let bad = spec("orders", "replicas: 12") + "---\n" + others
        try await desk.write(bad)
        let events = try await desk.events("EtcdCluster/orders")
        #expect(events.count == 1 && events[0].count == 1 && events[0].type == .warning)
        #expect(events[0].message.hasPrefix("/specs/orders.yaml:4:18: spec.replicas: 12"), "\(events[0].message)")
        #expect(try await desk.note()?.problem?.message == events[0].message)
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.events("EtcdCluster/stock").isEmpty)
        #expect(try await desk.cluster("stock")?.spec.replicas == 3)
        #expect(try await desk.cluster("new") != nil)

        // The same errors again are no news, not after a restart either; other errors are.
        try await desk.write(bad + "\n# seen again\n")
        await desk.restart()
        #expect(try await desk.events("EtcdCluster/orders").map(\.count) == [1])
        try await desk.write(spec("orders", "replicas: 13"))
        #expect(try await desk.events("EtcdCluster/orders").count == 2)
        // Good, and bad again as before: news again, which counts once a minute.
        desk.clock.advance(by: .seconds(60))
        try await desk.write(spec("orders", "replicas: 5"))
        #expect(try await desk.note()?.problem == nil)
        try await desk.write(spec("orders", "replicas: 13"))
        #expect(try await desk.events("EtcdCluster/orders").map(\.count).sorted() == [1, 2])
        try await desk.store.close()
    }

    @Test("A file that cannot be read to its end is refused as a whole, and tells all that it held")
    func unreadable() async throws {
        let desk = try await SpecDesk()
        let good = spec("orders", "replicas: 3") + "---\n" + spec("stock", "replicas: 1")
        try await desk.write(good)
        try await desk.write(spec("orders", "replicas: 5") + "---\na: [\n")
        #expect(try await desk.cluster()?.spec.replicas == 3)
        for name in ["orders", "stock"] {
            let events = try await desk.events("EtcdCluster/\(name)")
            #expect(events.count == 1 && events[0].message.hasPrefix("/specs/orders.yaml:7:"), "\(events)")
        }
        // A document that does not say what it is about may be about any of them.
        try await desk.write(spec("orders", "replicas: 3") + "---\nkind: EtcdClutser\n")
        #expect(try await desk.note()?.problem == nil)
        #expect(try await desk.note("stock")?.problem?.message.contains("EtcdClutser") == true)
        try await desk.write(good)
        #expect(try await desk.note("stock")?.problem == nil)
        try await desk.store.close()
    }

    @Test("Many errors are told in part, with their number")
    func many() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 3"))
        let fields = (1...20).map { "wrong\($0): 1" }.joined(separator: ", ")
        try await desk.write(spec("orders", fields))
        let events = try await desk.events("EtcdCluster/orders")
        #expect(events.count == 1 && events[0].message.contains("; and 15 more. "), "\(events)")
        try await desk.store.close()
    }

    @Test("A change that is never possible is refused whole, told with its line, and not kept for a later cluster")
    func refusedChange() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"))
        var cluster = try #require(try await desk.cluster())
        cluster.status.clusterID = "1"
        _ = try await desk.objects.update(cluster)
        let text = spec("orders", "replicas: 3,\n  runtime: {process: {host: 127.0.0.2}}")
        try await desk.write(text)
        #expect(try await desk.cluster()?.spec.replicas == 1)
        let problem = try #require(try await desk.note()?.problem)
        #expect(problem.reason == "SpecRejected")
        #expect(problem.message.hasPrefix("/specs/orders.yaml:5: spec.runtime.process.host: cannot be changed"), "\(problem)")
        // What can be done is done once the rest is taken back.
        try await desk.write(spec("orders", "replicas: 3"))
        #expect(try await desk.cluster()?.spec.replicas == 3)
        try await desk.write(text)
        try await desk.delete()
        await desk.restart()
        #expect(try await desk.cluster() == nil)
        try await desk.store.close()
    }

    @Test("A finished restore that its file changes is neither done again nor kept for later")
    func refusedRestore() async throws {
        let desk = try await SpecDesk()
        try await desk.write(order())
        var restore = try #require(try await desk.restores().first)
        restore.status.phase = .succeeded
        restore = try await desk.objects.update(restore)
        try await desk.write(order("undo", "approved: true, target: {revision: 7}"))
        #expect(try await desk.events("EtcdRestore/undo").count == 1)
        restore = try #require(try await desk.restores().first)
        #expect(restore.spec.source.target == .latest)
        try await desk.objects.delete(restore)
        await desk.restart()
        #expect(try await desk.restores().isEmpty)
        try await desk.store.close()
    }

    // MARK: One object in two files

    @Test("Of two files that want different things neither is followed, until one is gone")
    func twoFiles() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"), to: "/specs/a.yaml")
        try await desk.write(spec("orders", "replicas: 3"), to: "/specs/b.yaml")
        try await desk.write(spec("orders", "replicas: 5"), to: "/specs/a.yaml")
        await desk.restart()
        #expect(try await desk.cluster()?.spec.replicas == 1)
        let problem = try #require(try await desk.note()?.problem)
        #expect(problem.reason == "Duplicate")
        #expect(problem.message.contains("/specs/a.yaml:3 and /specs/b.yaml:3") && problem.message.contains("Neither"))
        #expect(try await desk.events("EtcdCluster/orders", "Duplicate").count == 1)
        try desk.disk.remove("/specs/a.yaml")
        await desk.look()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.note()?.problem == nil)
        try await desk.store.close()
    }

    @Test("What stands twice from the start is not made", arguments: [true, false])
    func twiceFromTheStart(isOneFile: Bool) async throws {
        let desk = try await SpecDesk()
        let text = order()
        try desk.put(Array((text + (isOneFile ? "---\n" + text : "")).utf8), to: "/specs/a.yaml")
        if !isOneFile { try desk.put(Array(text.utf8), to: "/specs/b.yaml") }
        await desk.look()
        #expect(try await desk.restores().isEmpty)
        let places = "/specs/a.yaml:3 and \(isOneFile ? "/specs/a.yaml:8" : "/specs/b.yaml:3")"
        #expect(desk.log.all.contains { $0.contains(places) })
        try await desk.store.close()
    }

    @Test("A copy that was made before a change is told of, and does not count")
    func copy() async throws {
        let desk = try await SpecDesk()
        let old = spec("orders", "replicas: 1")
        try await desk.write(old, to: "/specs/c.yaml")
        try await desk.write(old, to: "/specs/c_2026-12-01.yaml")
        try await desk.write(spec("orders", "replicas: 3"), to: "/specs/c.yaml")
        await desk.restart()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        let problem = try #require(try await desk.note()?.problem)
        #expect(problem.reason == "Duplicate" && problem.message.contains("Only /specs/c.yaml is used"))
        #expect(problem.message.contains("/specs/c_2026-12-01.yaml:3"))
        try await desk.store.close()
    }

    // MARK: Files as people save them

    @Test("Forms of text, letters of the suffix and what editors leave make no difference")
    func forms() async throws {
        let text = spec("orders", "replicas: 1")
        let crlf = text.split(separator: "\n").joined(separator: "\r\n")
        let units = Array(text.utf16)
        let forms: [[UInt8]] = [
            [0xEF, 0xBB, 0xBF] + Array(text.utf8), Array(crlf.utf8),
            [0xFF, 0xFE] + units.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] },
            [0xFE, 0xFF] + units.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] },
            units.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] },
        ]
        let desk = try await SpecDesk()
        try desk.put(Array(text.utf8), to: "/specs/c.YAML")
        for name in ["c.yaml~", "#c.yaml#", ".c.yaml.swp", ".#c.yaml", "c.yaml.bak", "4913"] {
            try desk.put(Array(spec("orders", "replicas: 9").utf8), to: "/specs/\(name)")
        }
        await desk.look()
        let made = try #require(try await desk.cluster())
        #expect(made.spec.replicas == 1)
        for form in forms {
            try desk.put(form, to: "/specs/c.YAML")
            await desk.look()
            #expect(try await desk.cluster() == made, "\(form.prefix(4))")
        }
        try desk.put(Array(forms[2].dropLast(3)), to: "/specs/c.YAML")
        await desk.look()
        #expect(try await desk.note()?.problem?.message.contains("half written") == true)
        try await desk.store.close()
    }

    @Test("A file that is still being written is waited for")
    func halfWritten() throws {
        let disk = SimulatedDisk(seed: 1)
        var folder = SpecFolder(["/c.yaml"], isRecursive: false, writers: FakeWriters(), disk: disk, log: LogLines().logger)
        func write(_ text: String) throws -> Timestamp {
            let file = try disk.open("/c.yaml", .create)
            try file.truncate(to: 0)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
            return try #require(try disk.stat("/c.yaml")).modified
        }
        let whole = spec("orders", "replicas: 1")
        var looks: [Bool] = []
        var now = try write(String(whole.dropLast(20)))
        looks.append(folder.look(now: now, uptime: .zero))
        now = try write(whole)
        for scan in 0..<3 { looks.append(folder.look(now: now, uptime: SpecFiles.interval * scan)) }
        #expect(looks == [false, false, true, false])
        #expect(folder.documents.first?.resource != nil)
        // One that is old is read at once.
        now = try write(whole + "# more\n") + SpecFolder.settling
        let isRead = folder.look(now: now, uptime: .zero)
        #expect(isRead)
    }
}
