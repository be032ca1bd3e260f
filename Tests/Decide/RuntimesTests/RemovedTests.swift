internal import Platform
internal import Testing

@testable internal import Runtimes

/// What was moved aside; no engine runs here.
@Suite("Data that was moved aside", .timeLimit(.minutes(5)))
struct RemovedTests {
    @Test("Names say for what and when it was moved aside")
    func names() throws {
        let name = try #require(RemovedName("orders-1-orders-20261218t051344z-20261218T051346Z", of: "orders-1"))
        #expect(name.label == "orders-20261218t051344z" && name.movedAt == Timestamp(rfc3339: "2026-12-18T05:13:46Z"))
        let second = RemovedName("orders-1-old-20261218T051346Z-2", of: "orders-1")
        #expect(second?.label == "old" && second?.movedAt == name.movedAt)
        let others = [
            "orders-1", "orders-1-old", "orders-1-20261218T051346Z", "orders-2-old-20261218T051346Z", "orders-1-old-Z",
        ]
        for other in others {
            #expect(RemovedName(other, of: "orders-1") == nil, "\(other)")
        }
    }

    @Test("It is listed with its size, and deleted when it is named; another cluster's and anything else stays")
    func cleared() async throws {
        try await Machine.run { machine in
            let cluster = machine.cluster("c")
            let runtime = machine.runtime()
            for member in ["c-1", "c-2"] {
                _ = try await runtime.provision(member, of: cluster)
                try machine.write("12345", to: "\(cluster.dataDirectory)/\(member)/data/member/snap/db")
                _ = try await runtime.retire(member, of: cluster, label: "r-1")
            }
            _ = try await runtime.provision("c-3", of: cluster)
            try machine.write("1234567", to: "\(cluster.dataDirectory)/c-3/data/member/snap/db")
            try machine.write("mine", to: "\(cluster.dataDirectory)/removed/notes/file")

            let listing = try #require(await runtime.removed(of: cluster))
            #expect(listing.data.map(\.member) == ["c-1", "c-2"] && listing.data.allSatisfy { $0.label == "r-1" })
            #expect(listing.data.allSatisfy { $0.bytes > 5 } && listing.liveBytes > 7)
            #expect(await machine.runtime().removed(of: cluster) == listing, "another controller sees the same")

            let outside = "\(cluster.dataDirectory)/c-3"
            try await runtime.clearRemoved(
                [listing.data[0].path, "\(cluster.dataDirectory)/removed/notes", outside], of: cluster)
            #expect(await runtime.removed(of: cluster)?.data == [listing.data[1]])
            #expect(try machine.text(of: "\(cluster.dataDirectory)/removed/notes/file") == "mine")
            #expect(try machine.text(of: "\(outside)/data/member/snap/db") == "1234567")
            // Done before, it is done.
            try await runtime.clearRemoved([listing.data[0].path], of: cluster)

            var other = cluster
            (other.uid, other.name) = ("another", "d")
            #expect(await runtime.removed(of: other)?.data == [])
        }
    }
}
