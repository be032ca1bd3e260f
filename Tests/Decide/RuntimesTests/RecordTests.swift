internal import Platform
internal import Testing

@testable internal import Runtimes

/// What is kept beside members for a new controller; no engine runs here.
@Suite("Records beside members", .timeLimit(.minutes(5)))
struct RecordTests {
    private static func cluster(_ machine: Machine, uid: String = "u1", term: Int64? = nil) -> RuntimeConfiguration {
        var cluster = machine.cluster("orders")
        (cluster.uid, cluster.term) = (uid, term)
        return cluster
    }

    private static func record(_ cluster: RuntimeConfiguration, _ object: String = "{}") -> ClusterRecord {
        ClusterRecord(cluster: cluster.key, uid: cluster.uid, term: cluster.term ?? 0, object: object, authorities: "{\"a\":1}")
    }

    private static func file(_ cluster: RuntimeConfiguration) -> String { "\(cluster.dataDirectory)/cluster.json" }

    @Test("A record is kept once there is a member, and found again by the ports or the directory")
    func found() async throws {
        try await Machine.run { machine in
            let (runtime, cluster) = (machine.runtime(), Self.cluster(machine))
            try await runtime.keep(Self.record(cluster), of: cluster)
            #expect(try machine.disk.stat(cluster.dataDirectory) == nil)
            _ = try await runtime.provision("orders-1", of: cluster)
            try await runtime.keep(Self.record(cluster), of: cluster)
            try await runtime.keep(Self.record(cluster, "{\"b\": \"\\n\"}"), of: cluster)
            let expected = KeptRecord(
                record: Self.record(cluster, "{\"b\": \"\\n\"}"), path: Self.file(cluster), members: ["orders-1": false])
            #expect(try await machine.runtime().records(below: []) == [expected])
            // After a restart of the machine no ports are reserved.
            try machine.disk.removeTree("\(machine.root)/ports")
            #expect(try await machine.runtime().records(below: []).isEmpty)
            #expect(try await machine.runtime().records(below: [machine.root, "/nowhere"]) == [expected])
            #expect(try await machine.runtime().records(below: [cluster.dataDirectory]) == [expected])
            // It is no member's place.
            #expect(try await runtime.tend(cluster).map(\.place.name) == ["orders-1"])
        }
    }

    @Test("Once another controller took the cluster over, the first one changes nothing more")
    func takenOver() async throws {
        try await Machine.run { machine in
            let (old, new) = (Self.cluster(machine), Self.cluster(machine, term: 7))
            let runtime = machine.runtime()
            _ = try await runtime.provision("orders-1", of: old)
            try await runtime.keep(Self.record(old), of: old)
            try await runtime.keep(Self.record(new), of: new)
            let error = await fails(.refused) { try await runtime.tend(old) }
            #expect(error?.message.hasPrefix("another controller took over default/orders") == true)
            await fails(.refused) { try await runtime.keep(Self.record(old), of: old) }
            await fails(.refused) { try await runtime.provision("orders-2", of: old) }
            await fails(.refused) { try await runtime.stop("orders-1", of: old, grace: .zero) }
            await fails(.refused) { try await runtime.retire("orders-1", of: old, label: "x") }
            await fails(.refused) { try await runtime.clearRemoved([], of: old) }
            await fails(.refused) { try await runtime.deleteData(of: old) }
            await fails(.refused) { try await runtime.release(old) }
            #expect(try await runtime.tend(new).map(\.place.name) == ["orders-1"])
            _ = try await runtime.provision("orders-2", of: new)
            #expect(try await runtime.term(of: old) == 7)
        }
    }

    @Test("A deleted cluster leaves no record, and another cluster's is not replaced while it has members")
    func deleted() async throws {
        try await Machine.run { machine in
            let (first, second) = (Self.cluster(machine), Self.cluster(machine, uid: "u2"))
            let runtime = machine.runtime()
            _ = try await runtime.provision("orders-1", of: first)
            try await runtime.keep(Self.record(first), of: first)
            _ = try await runtime.provision("orders-2", of: second)
            try await runtime.keep(Self.record(second), of: second)
            #expect(try await runtime.records(below: []).map(\.record) == [Self.record(first)])
            // Its data stays, and the next cluster of the name takes it.
            try await runtime.release(first)
            #expect(try machine.disk.stat(Self.file(first)) == nil)
            try await runtime.keep(Self.record(second), of: second)
            #expect(try await runtime.tend(second).map(\.place.name) == ["orders-1", "orders-2"])
            try await runtime.deleteData(of: second)
            #expect(try machine.disk.stat(second.dataDirectory) == nil)
        }
    }

    @Test("A damaged record is passed over, and replaced")
    func damaged() async throws {
        try await Machine.run { machine in
            let (runtime, cluster) = (machine.runtime(), Self.cluster(machine))
            _ = try await runtime.provision("orders-1", of: cluster)
            var late = Self.record(cluster)
            late.term = .max
            for text in ["{", String(decoding: late.fileBytes, as: UTF8.self)] {
                try machine.write(text, to: Self.file(cluster))
                #expect(try await runtime.records(below: []).isEmpty)
                #expect(try await runtime.tend(cluster).count == 1)
            }
            try await runtime.keep(Self.record(cluster), of: cluster)
            #expect(try await runtime.records(below: []).map(\.record) == [Self.record(cluster)])
        }
    }
}
