import EtcdAPI
import EtcdClient
import EtcdWire
import Glibc
import Platform
import TestSupport
import Testing

@Suite("A member with few files", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct CrowdedTests {
    @Test("More connections than it may have files keep none from its log and its database", .timeLimit(.minutes(1)))
    func files() async throws {
        // Without -S the limit cannot be raised again.
        let few = ["/bin/sh", "-c", "ulimit -n 256 && exec \"$0\" \"$@\""] + EtcdProcess.quorate
        let member = try await EtcdProcess.start(EtcdBinary.find(.v35), program: few)
        let connector = GRPCConnector()
        let connection = connector.connect(to: [member.clientURL], timeout: .seconds(10), as: nil)
        _ = try await connection.put(PutRequest(key: [1], value: [1]))
        // A watch has a connection of its own, which is in use and must stay.
        let (responses, sender) = AsyncStream.makeStream(of: WatchResponse.self)
        let watch = Task {
            defer { sender.finish() }
            try await connection.watch(WatchCreateRequest(key: [2])) { sender.yield($0) }
        }
        defer { watch.cancel() }
        var told = responses.makeAsyncIterator()
        #expect(await told.next()?.created == true)
        let crowd = try (0..<400).map { _ in try #require(Sockets.connect(to: member.clientPort)) }
        defer { for socket in crowd { close(socket) } }
        // As who speaks HTTP/2 may be silent for hours.
        let hello = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + [0, 0, 0, 4, 0, 0, 0, 0, 0]
        for socket in crowd { _ = Sockets.send(hello[...], socket) }
        // Who has no place is told so at once.
        try await poll(within: .seconds(5), "all but 128 are closed") {
            crowd.count(where: { Self.isClosed($0) }) >= 400 - 128 ? () : nil
        }
        // The connection of the first put was idle for longest and has made room. A write over it would race with its end.
        let newcomer = GRPCConnector()
        let late = newcomer.connect(to: [member.clientURL], timeout: .seconds(10), as: nil)
        _ = try await late.put(PutRequest(key: [2], value: [2]))
        #expect(await told.next()?.events.map(\.kv.value) == [[2]])
        // Writes a new database beside the old one.
        _ = try await late.defragment()
        #expect(try await late.range(RangeRequest(key: [1], rangeEnd: [3])).kvs.count == 2)
        watch.cancel()
        await newcomer.close()
        await connector.close()
        try await member.stop()
    }

    private static func isClosed(_ socket: Int32) -> Bool {
        // What it was told before it was closed comes first.
        var bytes = [UInt8](repeating: 0, count: 4096)
        while true {
            let count = unsafe recv(socket, &bytes, bytes.count, Int32(MSG_DONTWAIT))
            if count <= 0 { return count == 0 || errno != EAGAIN }
        }
    }
}
