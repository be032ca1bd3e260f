internal import Glibc
internal import Platform
internal import Testing

@testable internal import Runtimes

/// Clusters that meet in one directory; no engine runs here.
@Suite("Whose a place is", .timeLimit(.minutes(5)))
struct OwnershipTests {
    /// A cluster in the one directory that all of these share.
    private static func cluster(
        _ machine: Machine, _ name: String, _ uid: String, in namespace: String = "default"
    ) -> RuntimeConfiguration {
        var cluster = machine.cluster("shared")
        (cluster.name, cluster.namespace, cluster.uid) = (name, namespace, uid)
        return cluster
    }

    /// A runtime to which the text of a database says whose it is.
    private static func runtime(_ machine: Machine) -> ProcessRuntime {
        let disk = machine.disk
        return machine.runtime { settings in
            settings.clusterID = { data in
                (try? disk.contents(of: data + "/member/snap/db")).map { String(decoding: $0, as: UTF8.self) }
            }
        }
    }

    /// A member's place as it was written before there were marks.
    private static func write(_ machine: Machine, _ member: String, ports: Int, of clusterID: String?) throws {
        let path = "\(machine.root)/shared/\(member)"
        try machine.write(
            """
            {
              "clientPort" : \(ports),
              "created" : "2026-12-01T10:00:00Z",
              "engineVersion" : "3.5.1",
              "host" : "127.0.0.1",
              "name" : "\(member)",
              "peerPort" : \(ports + 1),
              "ran" : \(clusterID != nil),
              "stopped" : false
            }

            """, to: "\(path)/place.json")
        guard let clusterID else { return }
        try machine.write(clusterID, to: "\(path)/data/member/snap/db")
        try machine.write("", to: "\(path)/data/member/wal/0000000000000000-0000000000000000.wal")
    }

    @Test("Two clusters with one directory keep their own members, and touch no other's")
    func shared() async throws {
        try await Machine.run { machine in
            let runtime = Self.runtime(machine)
            let (orders, bills) = (Self.cluster(machine, "orders", "u1"), Self.cluster(machine, "bills", "u2"))
            for cluster in [orders, bills] { _ = try await runtime.provision("\(cluster.name)-1", of: cluster) }
            #expect(try await runtime.members(of: orders).map(\.place.name) == ["orders-1"])
            #expect(try await runtime.members(of: bills).map(\.place.name) == ["bills-1"])
            await fails(.refused) { try await runtime.retire("bills-1", of: orders, label: "x") }
            await fails(.refused) { try await runtime.stop("bills-1", of: orders, grace: .zero) }
            await fails(.refused) { try await runtime.provision("bills-1", of: orders) }

            _ = try await runtime.retire("bills-1", of: bills, label: "x")
            _ = try await runtime.provision("bills-1", of: bills)
            try await runtime.deleteData(of: orders)
            #expect(try machine.disk.list(orders.dataDirectory) == ["bills-1", "removed"])
            #expect(try machine.disk.list(orders.dataDirectory + "/removed").count == 1)
            try await runtime.deleteData(of: bills)
            #expect(try machine.disk.stat(orders.dataDirectory) == nil)
        }
    }

    @Test("The restore history stays with retained data, and the next cluster of that name does not erase it")
    func restoreHistory() async throws {
        try await Machine.run { machine in
            let runtime = Self.runtime(machine)
            var first = Self.cluster(machine, "orders", "u1")
            _ = try await runtime.provision("orders-1", of: first)
            first.completedRestores = ["a1", "b2"]
            _ = try await runtime.tend(first)
            try await runtime.release(first)
            let second = Self.cluster(machine, "orders", "u2")
            #expect(try await runtime.tend(second).map(\.completedRestores) == [["a1", "b2"]])
            #expect(try await Self.runtime(machine).members(of: second).map(\.completedRestores) == [["a1", "b2"]])
        }
    }

    @Test("Clusters of one name in two namespaces share no member, and the second says whose it is")
    func namespaces() async throws {
        try await Machine.run { machine in
            let runtime = Self.runtime(machine)
            let (first, second) = (
                Self.cluster(machine, "orders", "u1", in: "a"), Self.cluster(machine, "orders", "u2", in: "b")
            )
            _ = try await runtime.provision("orders-1", of: first)
            #expect(try await runtime.members(of: second).isEmpty)
            let error = await fails(.refused) { try await runtime.provision("orders-1", of: second) }
            #expect(error?.message.hasSuffix("/shared/orders-1 belongs to cluster a/orders") == true)
            #expect(try await runtime.strangers(of: second) == [error?.message ?? ""])
            #expect(try await runtime.strangers(of: first) == [])
        }
    }

    @Test("Members from before there were marks are found by the cluster's id, and marked once and for all")
    func upgrade() async throws {
        try await Machine.run { machine in
            for number in 1...3 { try Self.write(machine, "orders-\(number)", ports: 20_000 + 2 * number, of: "abc") }
            try Self.write(machine, "orders-4", ports: 20_010, of: nil)
            try Self.write(machine, "orders-5", ports: 20_012, of: "def")
            try Self.write(machine, "bills-1", ports: 20_014, of: "123")
            var cluster = Self.cluster(machine, "orders", "u1")
            cluster.clusterID = "abc"
            let found = ["orders-1", "orders-2", "orders-3", "orders-4"]
            let runtime = Self.runtime(machine)
            #expect(try await runtime.members(of: cluster).map(\.place.name) == found)
            #expect(
                try machine.text(of: cluster.dataDirectory + "/orders-1/place.json").contains("owner") == false, "only seen")
            #expect(try await runtime.tend(cluster).map(\.place.name) == found)
            #expect(try await runtime.strangers(of: cluster).count == 1, "orders-5 belongs to another cluster")
            await fails(.refused) { try await runtime.retire("orders-5", of: cluster, label: "x") }

            // After a restore the cluster has another id.
            cluster.clusterID = "fed"
            #expect(try await Self.runtime(machine).members(of: cluster).map(\.place.name) == found)
            let other = Self.cluster(machine, "orders", "u2", in: "b")
            #expect(try await runtime.members(of: other).isEmpty)
        }
    }

    @Test("Ports that others could have noted are not believed, and a note that names no place reserves nothing")
    func ports() async throws {
        try await Machine.run(ports: try freePorts(2)) { machine in
            let cluster = Self.cluster(machine, "orders", "u1")
            let registry = machine.root + "/ports"
            try machine.write("somewhere", to: "\(registry)/\(machine.ports.lowerBound)")
            #expect(unsafe chmod(registry, 0o777) == 0)
            let error = await fails(.refused) { try await machine.runtime().provision("orders-1", of: cluster) }
            #expect(error?.message.contains(registry) == true)
            #expect(unsafe chmod(registry, 0o700) == 0)
            #expect(unsafe rename(registry, registry + "-else") == 0)
            #expect(unsafe symlink(registry + "-else", registry) == 0)
            await fails(.refused) { try await machine.runtime().provision("orders-1", of: cluster) }
            #expect(unsafe unlink(registry) == 0)
            #expect(unsafe rename(registry + "-else", registry) == 0)
            let place = try await machine.runtime().provision("orders-1", of: cluster)
            #expect(try machine.text(of: "\(registry)/\(machine.ports.lowerBound)") == "\(cluster.dataDirectory)/orders-1\nu1")
            #expect(try await machine.runtime().members(of: cluster).map(\.place) == [place])
        }
    }

    @Test("What a deleted cluster left goes to the next of its name, and to no other")
    func released() async throws {
        try await Machine.run { machine in
            let runtime = Self.runtime(machine)
            let first = Self.cluster(machine, "orders", "u1")
            let place = try await runtime.provision("orders-1", of: first)
            try machine.write("abc", to: place.dataDirectory + "/member/snap/db")
            try machine.write("", to: place.dataDirectory + "/member/wal/0000000000000000-0000000000000000.wal")
            try await runtime.release(first)
            #expect(try await runtime.members(of: Self.cluster(machine, "orders", "u2", in: "b")).isEmpty)
            let next = Self.cluster(machine, "orders", "u3")
            #expect(try await runtime.members(of: next).map(\.place) == [place])
            #expect(try await runtime.members(of: first).map(\.place) == [place], "looking marks nothing")
            #expect(try await runtime.tend(next).map(\.place) == [place])
            #expect(try await runtime.members(of: first).isEmpty)
        }
    }
}
