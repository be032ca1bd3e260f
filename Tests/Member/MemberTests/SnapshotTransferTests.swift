import EtcdFiles
import EtcdWire
import NIOCore
import NIOPosix
import Platform
import Store
import Synchronization
import TestSupport
import Testing

@testable import Member
@testable import MemberCore
@testable import Network

/// A peer transport without a member: records what it would tell the member's thread.
private final class TransportBench: Sendable {
    struct Seen {
        var sendFailures: [String] = []
        var receiveFailures: [String] = []
        /// What Raft was told about transfers.
        var reports: [Bool] = []
        var delivered = 0
    }

    let transport: PeerTransport
    let directory: String
    let port: Int
    private let recorded = Mutex(Seen())

    /// Member `id` of two, 1 and 2.
    init(
        _ id: UInt64, _ settings: [MemberConfiguration], _ disk: any Disk, _ timeouts: SnapshotTimeouts, clusterID: UInt64
    ) async throws {
        let own = settings[Int(id) - 1]
        self.directory = own.dataDirectory + "/member/snap"
        self.port = own.listenPeerURLs[0].split(separator: ":").last.flatMap { Int($0) } ?? 0
        try disk.makeDirectory(self.directory)
        self.transport = PeerTransport(
            own, MemberIdentity(memberID: id, clusterID: clusterID),
            remotes: settings.enumerated().map { ClusterMember(id: UInt64($0 + 1), peerURLs: $1.listenPeerURLs) }, disk: disk,
            group: MultiThreadedEventLoopGroup.singleton, scheduler: MemberScheduler(),
            security: try ServingSecurity(own, disk, SystemClock()) { _ in }, meter: PeerMeter(heartbeatInterval: .seconds(1)),
            snapshotTimeouts: timeouts)
        try await self.transport.start(own.listenPeerURLs)
    }

    var seen: Seen {
        self.recorded.withLock { seen in
            for message in self.transport.mailbox.receive(blocking: false) ?? [] {
                switch message {
                case .noted(.snapshotSendFailed(_, let reason)): seen.sendFailures.append(reason)
                case .noted(.snapshotReceiveFailed(_, let reason)): seen.receiveFailures.append(reason)
                case .snapshotSent(_, let succeeded): seen.reports.append(succeeded)
                case .peer(let messages): seen.delivered += messages.count { $0.kind == .snapshot }
                default: break
                }
            }
            return seen
        }
    }

    var files: [String] { get throws { try RealDisk().list(self.directory) } }
}

/// Collects the bytes that a connection receives.
private final class RawResponse: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let received = Mutex("")

    var text: String { self.received.withLock(\.self) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let text = String(buffer: self.unwrapInboundIn(data))
        self.received.withLock { $0 += text }
    }
}

@Suite("Snapshot transfers", .serialized)
struct SnapshotTransferTests {
    /// Checks for progress often, and does not give up within a test.
    private static let patient = SnapshotTimeouts(checkInterval: .milliseconds(10), idleChecks: 360_000, firstRetryDelay: .zero)
    private static let impatient = SnapshotTimeouts(checkInterval: .milliseconds(10), idleChecks: 100, firstRetryDelay: .zero)

    private static var message: RaftMessage {
        var message = RaftMessage(.snapshot, to: 2, from: 1, term: 1)
        message.snapshot = RaftSnapshot(data: [], metadata: RaftSnapshotMetadata(confState: ConfState(), index: 8, term: 1))
        return message
    }

    /// - Parameter body: Gets the sender, the receiver, and a function that starts a transfer.
    private func withTransports(
        _ disk: SnapshotFaultDisk = SnapshotFaultDisk(nil), sender: SnapshotTimeouts = Self.patient,
        receiver: SnapshotTimeouts = Self.patient, receiverCluster: UInt64 = 7, megabytes: Int = 24,
        _ body: (TransportBench, TransportBench, () throws -> Void) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory()
        let settings = try MemberConfiguration.cluster(of: 2, in: directory.path)
        let backend = try BoltBackend(BoltDatabase.open(directory.path + "/db", disk: RealDisk()))
        try backend.put(Array("consistent_index".utf8), [0, 0, 0, 0, 0, 0, 0, 8], in: .meta)
        // By default more than the receiver and the sockets buffer.
        try backend.put([1], [UInt8](repeating: 1, count: megabytes << 20), in: .meta)
        try backend.commit()
        try backend.close()
        let database = try BoltDatabase.open(directory.path + "/db", disk: RealDisk())
        let second = try await TransportBench(2, settings, disk, receiver, clusterID: receiverCluster)
        let first = try await TransportBench(1, settings, RealDisk(), sender, clusterID: 7)
        do {
            try await body(first, second) {
                first.transport.send(SnapshotTransfer(message: Self.message, database: try database.snapshot()))
            }
        } catch {
            Issue.record(error)
        }
        disk.repair()
        await first.transport.shutdown()
        await second.transport.shutdown()
        withExtendedLifetime((directory, database)) {}
    }

    /// Starts a request by hand, and sends the first byte of the database.
    private func post(
        to receiver: TransportBench, length: Int64 = 1_000_000, headers: String = "", _ response: RawResponse = RawResponse()
    ) async throws -> any Channel {
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelInitializer { $0.pipeline.addHandler(response) }.connect(host: "127.0.0.1", port: receiver.port).get()
        let fields = PeerHeaders(clusterID: 7, from: 1, to: nil, serverVersion: "3.5.0", peerURLs: []).fields
        let head =
            "POST /raft/snapshot HTTP/1.1\r\nHost: peer\r\nContent-Length: \(length)\r\n"
            + fields.map { "\($0.name): \($0.value)\r\n" }.joined() + headers + "\r\n"
        try await channel.writeAndFlush(ByteBuffer(bytes: Array(head.utf8) + SnapshotBody.head(Self.message) + [0]))
        return channel
    }

    @Test("A full disk fails the transfer without a timeout, both sides know why, and the next one succeeds")
    func fullDisk() async throws {
        let disk = SnapshotFaultDisk(.full)
        try await self.withTransports(disk) { sender, receiver, send in
            try send()
            try await waitUntil("Raft is told") { sender.seen.reports == [false] }
            #expect(sender.seen.sendFailures.map { $0.contains("No space left on device") } == [true])
            #expect(receiver.seen.receiveFailures.map { $0.contains("No space left on device") } == [true])
            #expect(try receiver.files == [])
            disk.repair()
            try send()
            try await waitUntil("Raft is told") { sender.seen.reports.count == 2 }
            #expect(sender.seen.reports == [false, true] && receiver.seen.delivered == 1)
            #expect(try receiver.files == ["0000000000000008.snap.db"])
        }
    }

    @Test("Raft learns of a failure only after the retry delay")
    func retryDelay() async throws {
        let disk = SnapshotFaultDisk(.full)
        var timeouts = Self.patient
        timeouts.firstRetryDelay = .hours(1)
        try await self.withTransports(disk, sender: timeouts, megabytes: 2) { sender, _, send in
            try send()
            try await waitUntil("the failure is logged") { !sender.seen.sendFailures.isEmpty }
            disk.repair()
            try send()
            try await waitUntil("Raft is told") { !sender.seen.reports.isEmpty }
            #expect(sender.seen.reports == [true])
        }
    }

    @Test("Either side detects a stalled disk, and the file is removed when the disk responds", arguments: [false, true])
    func stalledDisk(isDetectedBySender: Bool) async throws {
        let disk = SnapshotFaultDisk(.stalled)
        let (first, second) = isDetectedBySender ? (Self.impatient, Self.patient) : (Self.patient, Self.impatient)
        try await self.withTransports(disk, sender: first, receiver: second) { sender, receiver, send in
            try send()
            try await waitUntil("Raft is told") { sender.seen.reports == [false] }
            #expect(sender.seen.sendFailures.map { $0.contains("the transfer stalled") } == [true])
            disk.repair()
            try await waitUntil("the receiver gives up") { try !receiver.seen.receiveFailures.isEmpty && receiver.files == [] }
        }
    }

    @Test("The receiver gives up on a sender that stalls or disconnects", arguments: [false, true])
    func lostSender(disconnects: Bool) async throws {
        try await self.withTransports(receiver: disconnects ? Self.patient : Self.impatient, megabytes: 0) { _, receiver, _ in
            let channel = try await self.post(to: receiver)
            defer { channel.close(promise: nil) }
            if disconnects {
                try await waitUntil("the file is created") { try receiver.files.count == 1 }
                channel.close(promise: nil)
            }
            try await waitUntil("the receiver gives up") { try !receiver.seen.receiveFailures.isEmpty && receiver.files == [] }
            let cause = disconnects ? "the connection was closed" : "the transfer stalled"
            #expect(receiver.seen.receiveFailures.map { $0.contains(cause) } == [true])
        }
    }

    @Test("A database that cannot fit is refused before it is sent")
    func tooLarge() async throws {
        try await self.withTransports(megabytes: 0) { _, receiver, _ in
            let response = RawResponse()
            let channel = try await self.post(to: receiver, length: 1 << 60, response)
            defer { channel.close(promise: nil) }
            try await waitUntil("the receiver responds") { response.text.contains("not enough space") }
            #expect(response.text.hasPrefix("HTTP/1.1 500"))
            #expect(try receiver.files == [])
        }
    }

    @Test("A request that is refused for its headers is told why")
    func otherCluster() async throws {
        try await self.withTransports(receiverCluster: 8) { sender, _, send in
            try send()
            try await waitUntil("Raft is told") { sender.seen.reports == [false] }
            #expect(sender.seen.sendFailures.map { $0.contains("cluster ID mismatch") } == [true])
        }
    }

    @Test("Progress is reported only to a sender that asks, and the number of concurrent uploads is limited")
    func progressReports() async throws {
        try await self.withTransports(megabytes: 0) { _, receiver, _ in
            let (plain, asking, surplus) = (RawResponse(), RawResponse(), RawResponse())
            var channels = [try await self.post(to: receiver, plain)]
            defer { for channel in channels { channel.close(promise: nil) } }
            for _ in 1..<PeerTransport.maximumUploads {
                channels.append(try await self.post(to: receiver, headers: "Prefer: processing\r\n", asking))
            }
            try await waitUntil("progress is reported") {
                try asking.text.hasPrefix("HTTP/1.1 102") && receiver.files.count == PeerTransport.maximumUploads
            }
            channels.append(try await self.post(to: receiver, surplus))
            try await waitUntil("one more is refused") { surplus.text.contains("still being written") }
            #expect(plain.text == "")
        }
    }

    @Test("Any progress keeps a transfer alive, and a large database gets more time for its final sync")
    func stallDetector() {
        var detector = StallDetector(SnapshotTimeouts())
        for _ in 0..<1000 {
            detector.recordProgress()
            #expect((0..<30).map { _ in detector.check() } == [.progressed] + Array(repeating: .idle, count: 29))
        }
        #expect(detector.check() == .stalled)
        detector.recordEnd(ofBytes: 2_000_000_000)
        #expect((0..<1000).first { _ in detector.check() == .stalled } == 230)
    }

    @Test("The retry delay doubles, and grows with what a repeated attempt wasted")
    func retryDelays() {
        func seconds(_ failures: Int, _ bytes: Int64) -> Int64 {
            SnapshotTimeouts().retryDelay(afterFailures: failures, sentBytes: bytes).nanoseconds / 1_000_000_000
        }
        #expect([1, 2, 3, 4, 5, 6, 1000].map { seconds($0, 1 << 20) } == [1, 2, 4, 8, 16, 30, 30])
        #expect([seconds(1, 2_000_000_000), seconds(2, 2_000_000_000), seconds(2, 8_000_000_000)] == [1, 200, 300])
    }

    @Test("Repeated failures are logged at once, then ever more rarely, and again at once after a success")
    func logLines() {
        var log = MemberEventLog(
            MemberIdentity(memberID: 1, clusterID: 7), electionTimeout: .seconds(1), heartbeatInterval: .milliseconds(100),
            members: [], uptime: .zero)
        func attempt(at second: Int) -> [String] {
            let events: [MemberEventLog.Event] = [
                .snapshotBegan(2, bytes: 1), .snapshotSendFailed(2, reason: "full"),
                .snapshotReceiveFailed(from: 3, reason: "full"),
            ]
            return events.flatMap { log.take($0, at: .seconds(second)) }.map(\.message)
        }
        #expect(attempt(at: 0).map { $0.contains("full") } == [false, true, true])
        #expect(stride(from: 10, to: 890, by: 10).filter { !attempt(at: $0).isEmpty } == [60, 180, 420])
        #expect(attempt(at: 900).map { $0.contains("90 attempts in a row") } == [true, true])
        _ = log.take(.snapshotSent(2), at: .seconds(901))
        _ = log.take(.snapshotReceived(from: 3, bytes: 1, took: .zero), at: .seconds(901))
        #expect(attempt(at: 902).count == 3)
    }

    @Test("A follower whose disk fills during a transfer catches up when space is freed")
    func followerCatchesUp() async throws {
        let directory = try TemporaryDirectory()
        var settings = try MemberConfiguration.cluster(of: 3, in: directory.path)
        for number in settings.indices {
            settings[number].snapshotCount = 5
            settings[number].snapshotCatchUpEntries = 2
        }
        let (leaderLog, followerLog, disk) = (MemberLog(), MemberLog(), SnapshotFaultDisk(.full))
        var members: [MemberServer] = []
        for own in settings.prefix(2) {
            members.append(try await MemberServer.start(own, log: { leaderLog.write($0) }) { Issue.record("it ended: \($0)") })
        }
        let (writer, reader) = (
            try RemoteMember(settings[0].listenClientURLs[0]), try RemoteMember(settings[2].listenClientURLs[0])
        )
        var revision: Int64 = 0
        for key in 1...30 as ClosedRange<UInt8> {
            let request = PutRequest(key: [key], value: [UInt8](repeating: key, count: 100_000))
            revision = try await writer.call(Methods.put, request).header.revision
        }
        members.append(
            try await MemberServer.start(settings[2], disk: disk, log: { followerLog.write($0) }) {
                Issue.record("the follower ended: \($0)")
            })
        for (log, text) in [
            (leaderLog, "failed to send database snapshot"), (followerLog, "failed to receive database snapshot"),
        ] {
            try await waitUntil("the cause is logged:\n\(log.text)") {
                log.text.split(separator: "\n").contains { $0.contains(text) && $0.contains("No space left on device") }
            }
        }
        disk.repair()
        try await waitUntil("the follower catches up") {
            (try? await reader.call(Methods.range, RangeRequest(key: [1])).header.revision) == revision
        }
        #expect(try disk.list(settings[2].dataDirectory + "/member/snap").allSatisfy { !$0.hasSuffix(".part") })
        await writer.close()
        await reader.close()
        for member in members.reversed() { try await member.stop() }
    }
}
