import EtcdWire
import TestSupport
import Testing

/// An etcdctl that goes on until it is ended, and what it has said.
private struct Follower {
    let name: String
    let directory: TemporaryDirectory
    let process: ChildProcess

    init(_ arguments: [String], of cluster: ChaosCluster) throws {
        self.name = arguments.joined(separator: " ")
        self.directory = try TemporaryDirectory()
        let endpoints = cluster.members.map(\.clientURL).joined(separator: ",")
        self.process = try ChildProcess(
            EtcdBinary.find(.v35).etcdctl, ["--endpoints=\(endpoints)"] + arguments, output: "\(self.directory.path)/output")
    }

    var output: String { self.directory.read("output") }
    /// The key that it holds a lock or an office by.
    var key: [UInt8] { Array(self.output.prefix { $0 != "\n" }.utf8) }

    func says(_ text: String, after step: () async throws -> Void = {}) async throws {
        try await poll(every: .milliseconds(50), "\(self.name) says \(text), not: \(self.output)") {
            guard self.process.status == nil else { throw TestSupportError("\(self.name) gave up: \(self.output)") }
            try await step()
            return self.output.contains(text) ? () : nil
        }
    }
}

/// etcdctl 3.5.1 has etcd's Go client with a gRPC library that gives up a stream for good where others try again.
@Suite("Clients of members that are restarted in turn", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct RollingTests {
    @Test("Watches, locks and elections go on", .timeLimit(.minutes(5)))
    func rolling() async throws {
        let cluster = try await ChaosCluster([.ours, .ours, .ours])
        let connection = cluster.patientConnection(to: 0)
        func put(_ value: String) async throws {
            _ = try await connection.put(PutRequest(key: Array("w".utf8), value: Array(value.utf8)))
        }
        func waitForTwo(_ prefix: String) async throws {
            let range = RangeRequest(key: Array("\(prefix)/".utf8), rangeEnd: Array("\(prefix)0".utf8))
            try await poll("two want \(prefix)") {
                try await connection.range(range).count == 2 ? () : nil
            }
        }
        // Enough that some are with each member.
        let watches = try (0..<6).map { _ in try Follower(["watch", "w"], of: cluster) }
        for watch in watches { try await watch.says("before") { try await put("before") } }
        let holder = try Follower(["lock", "lock"], of: cluster)
        try await holder.says("lock/")
        let leader = try Follower(["elect", "office", "first"], of: cluster)
        try await leader.says("first")
        let observer = try Follower(["elect", "--listen", "office"], of: cluster)
        try await observer.says("first")
        let waiter = try Follower(["lock", "lock"], of: cluster)
        let candidate = try Follower(["elect", "office", "second"], of: cluster)
        for prefix in ["lock", "office"] { try await waitForTwo(prefix) }

        for member in cluster.members {
            try await member.stop()
            try member.start()
            try await member.waitUntilHealthy()
        }

        try await put("after")
        for watch in watches { try await watch.says("after") }
        for follower in [holder, leader] {
            #expect(follower.process.status == nil, "\(follower.name) gave up: \(follower.output)")
            _ = try await connection.deleteRange(DeleteRangeRequest(key: follower.key))
        }
        try await waiter.says("lock/")
        try await candidate.says("second")
        try await observer.says("second")
        await cluster.stop()
    }
}
