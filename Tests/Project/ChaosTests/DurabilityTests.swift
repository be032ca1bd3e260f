import EtcdWire
import Network
import Platform
import TestSupport
import Testing

/// No put is answered before the sync that covers it has returned.
///
/// A sync that covers a put begins after the put came, and takes a known time at least: so each put that is answered sooner was
/// answered too soon. etcd 3.5.1 with one member answers before it syncs (etcd issue 14370), and must be found out.
@Suite("Durable before acknowledged", .enabled(if: SlowSync.isEnabled, "strace is missing, or may not trace"))
struct DurabilityTests {
    struct Case: CustomTestStringConvertible {
        var kinds: [ChaosMember.Kind]
        /// Members whose disks are slow. Of three there are two, so that every quorum has one.
        var slow: Set<Int>
        var answersTooSoon = false

        var testDescription: String { self.kinds.map(\.testDescription).joined(separator: ", ") }
    }

    static let cases: [Case] =
        [Case(kinds: [.ours], slow: [0]), Case(kinds: [.ours, .ours, .ours], slow: [0, 1])]
        + (EtcdVersion.v351.isEnabled ? [Case(kinds: [.etcd(.v351)], slow: [0], answersTooSoon: true)] : [])
        + (EtcdVersion.v34.isEnabled ? [Case(kinds: [.etcd(.v34)], slow: [0])] : [])

    @Test("Puts wait for the disk", .timeLimit(.minutes(5)), arguments: sampled(Self.cases, usual: 3))
    func putsWait(_ it: Case) async throws {
        let delay = 250
        let wrappers = Dictionary(uniqueKeysWithValues: it.slow.map { ($0, SlowSync.wrapper(delay)) })
        // Time enough for heartbeats that wait behind a sync.
        let cluster = try await ChaosCluster(it.kinds, wrappers: wrappers, electionTimeout: 3000)
        let connections = cluster.members.indices.map { cluster.patientConnection(to: $0) }
        var times: [Duration] = []
        for number in 0..<4 {
            // Once this is answered no sync is under way: a put that waited for another's would seem to wait for its own.
            _ = try await connections[number % connections.count].range(RangeRequest(key: [1]))
            times.append(try await Self.put(number, connections[number % connections.count]))
        }
        try await withThrowingTaskGroup(of: Duration.self) { group in
            for number in 4..<20 {
                group.addTask { try await Self.put(number, connections[number % connections.count]) }
            }
            for try await time in group { times.append(time) }
        }
        let early = times.filter { $0 < .milliseconds(delay) }
        if it.answersTooSoon {
            #expect(!early.isEmpty, "the slow disk is not noticed: \(times)")
        } else {
            #expect(early.isEmpty, "answered before a sync of \(delay) ms can have ended: \(times)")
        }
        await cluster.stop()
    }

    private static func put(_ number: Int, _ connection: any EtcdConnection) async throws -> Duration {
        let clock = ContinuousClock()
        return try await clock.measure {
            _ = try await connection.put(PutRequest(key: Array("k\(number)".utf8), value: [1]))
        }
    }

    @Test("One of three has a slow disk", .timeLimit(.minutes(5)))
    func slowDisk() async throws {
        let seed = Environment.seed
        var random = SeededRandom(seed: seed)
        let place = Int.random(in: 0..<3, using: &random)
        let milliseconds = Int.random(in: 20...120, using: &random)
        let cluster = try await ChaosCluster([.ours, .ours, .ours], wrappers: [place: SlowSync.wrapper(milliseconds)])
        let clients = ChaosClients(4, of: cluster.members, seed: seed)
        try await clients.waitForProgress(of: 60)
        try await cluster.isolate(place, .cut)
        try await clients.waitForProgress(of: 60)
        try await cluster.isolate(place, nil)
        try await clients.waitForProgress(of: 60)
        try await cluster.check(await clients.stop(), seed)
        await cluster.stop()
    }
}
