import Backups
import EtcdWire
import Platform
import Synchronization
import TestSupport
import Testing

@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("The watches that read an external cluster's revisions", .timeLimit(.minutes(5)))
struct RevisionWatchTests {
    private static let header = ResponseHeader(clusterID: 7, memberID: 1, revision: 2)
    private static let created = WatchResponse(header: Self.header, created: true)
    private static let deletion = WatchResponse(
        header: Self.header, events: [WatchEvent(type: .delete, kv: KeyValue(key: [1], modRevision: 2))])

    private final class Requests: Sendable {
        /// For each watch, whether it allowed fragments.
        let fragments = Mutex<[Bool]>([])
    }

    /// A member whose revision 2 deletes keys.
    private static func member(deleting keys: Int64, isOversized: Bool, _ requests: Requests) -> FakeConnector {
        var connector = FakeConnector { request in
            requests.fragments.withLock { $0.append(request.fragment) }
            return isOversized && !request.fragment ? [Self.created] : [Self.created, Self.deletion]
        }
        connector.watchFailure = { isOversized && !$0.fragment ? EtcdError(.internal, "Failed to decode message") : nil }
        connector.range = { RangeResponse(header: Self.header, count: $0.countOnly && $0.revision == 1 ? keys : 0) }
        return connector
    }

    private static func read(
        _ reader: inout RevisionReader, from connector: FakeConnector, _ clock: TestClock = TestClock()
    ) async throws -> RevisionBatch {
        try await reader.read(
            WatchedCluster(clusterID: 7, timelineID: 1), after: RevisionTail(revision: 1), at: ["a", "b", "c"], clock: clock
        ) { connector.connect(to: [$0], timeout: $1) }
    }

    @Test("Fragments are requested only for a response that is too large", arguments: [false, true])
    func fragments(isOversized: Bool) async throws {
        var (reader, requests) = (RevisionReader(), Requests())
        let batch = try await Self.read(&reader, from: Self.member(deleting: 1, isOversized: isOversized, requests))
        #expect(batch.records.map(\.revision) == [2])
        #expect(requests.fragments.withLock { $0 } == (isOversized ? [false, true] : [false]))
    }

    @Test("A deletion that is too large for one response ends the timeline, and is never requested in fragments")
    func hugeDeletion() async throws {
        var (reader, requests) = (RevisionReader(), Requests())
        let end = await #expect(throws: TimelineEnd.self) {
            try await Self.read(&reader, from: Self.member(deleting: 2_000_000, isOversized: true, requests))
        }
        #expect(end?.isRollback == false && requests.fragments.withLock { $0 } == [false])
    }

    @Test("A member that has accepted a watch gets two more minutes to deliver it")
    func slowDelivery() async throws {
        var connector = Self.member(deleting: 1, isOversized: false, Requests())
        connector.tell = { _ in [Self.created] }
        let (clock, requests) = (TestClock(), Requests())
        // This is asked once the responses have been delivered.
        connector.watchFailure = { request in
            requests.fragments.withLock { $0.append(request.fragment) }
            return nil
        }
        let start = clock.uptime()
        let reading = Task { [connector] in
            var reader = RevisionReader()
            await #expect(throws: ArchiveError.self) { try await Self.read(&reader, from: connector, clock) }
            return clock.uptime()
        }
        try await clock.waitForSleepers(1)
        try await waitUntil("the watch is accepted") { requests.fragments.withLock { !$0.isEmpty } }
        clock.advance(by: .seconds(2))
        try await clock.waitForSleepers(1)
        clock.advance(by: .seconds(120))
        #expect(await reading.value - start >= .seconds(122))
    }

    @Test("A member that lacks the archived history shows a rollback only if no other member has it", arguments: [1, 3])
    func rollback(lacking: Int) async throws {
        let healthy = Self.member(deleting: 1, isOversized: false, Requests())
        var behind = healthy
        behind.range = { _ in RangeResponse(header: ResponseHeader(clusterID: 7, memberID: 2, revision: 0)) }
        var reader = RevisionReader()
        let endpoints = ["a", "b", "c"]
        do {
            let batch = try await reader.read(
                WatchedCluster(clusterID: 7, timelineID: 1), after: RevisionTail(revision: 1), at: endpoints, clock: TestClock()
            ) { (endpoints.prefix(lacking).contains($0) ? behind : healthy).connect(to: [$0], timeout: $1) }
            #expect(lacking == 1 && batch.records.count == 1)
        } catch let end as TimelineEnd {
            #expect(lacking == 3 && end.isRollback)
        }
    }

    @Test("Watches that keep failing back off, until one succeeds")
    func backoff() async throws {
        var (reader, delays) = (RevisionReader(), [Duration]())
        let healthy = Self.member(deleting: 1, isOversized: false, Requests())
        var failing = healthy
        failing.tell = { _ in [] }
        failing.watchFailure = { _ in EtcdError(.unavailable, "the connection was reset") }
        for _ in 0..<9 {
            await #expect(throws: ArchiveError.self) { try await Self.read(&reader, from: failing) }
            delays.append(reader.retryDelay)
        }
        #expect(delays == [0, 1, 2, 4, 8, 16, 32, 60, 60].map { .seconds($0) })
        _ = try await Self.read(&reader, from: healthy)
        #expect(reader.retryDelay == .zero && reader.sources?.lastReads.keys.contains(1) == true)
    }
}
