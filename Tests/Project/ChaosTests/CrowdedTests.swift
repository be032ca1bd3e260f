import EtcdWire
import Glibc
import Network
import Platform
import TestSupport
import Testing

@Suite("A member with few files", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct CrowdedTests {
    @Test("More connections than it may have files keep none from its log and its database", .timeLimit(.minutes(5)))
    func files() async throws {
        // Without -S the limit cannot be raised again.
        let few = ["/bin/sh", "-c", "ulimit -n 256 && exec \"$0\" \"$@\""] + EtcdProcess.quorate
        let member = try await EtcdProcess.start(EtcdBinary.find(.v35), program: few)
        // The watch keeps this connection in use, so that it is not closed to make room.
        let client = try RawWatchStream(to: member.clientPort)
        try await onOwnThread {
            try client.watch(WatchCreateRequest(key: [1], rangeEnd: [9]))
            try client.read(created: 1, events: 0)
        }
        let crowd = try (0..<400).map { _ in try #require(Sockets.connect(to: member.clientPort)) }
        defer { for socket in crowd { close(socket) } }
        // An HTTP/2 client may be silent for hours.
        let hello = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + [0, 0, 0, 4, 0, 0, 0, 0, 0]
        for socket in crowd { _ = Sockets.send(hello[...], socket) }

        // Files are scarcest while the member still accepts the crowd. Defragmentation needs one for the new database.
        let (put, defragmented) = try await onOwnThread {
            let put = try client.call("/etcdserverpb.KV/Put", PutRequest(key: [1], value: [1]).encoded(), stream: 3)
            return (put, try client.call("/etcdserverpb.Maintenance/Defragment", [], stream: 5))
        }
        #expect(put != nil && defragmented != nil, "\(member.log)")

        try await waitUntil("all but 128 are closed") { crowd.count(where: { Self.isClosed($0) }) >= 400 - 128 }
        let connector = GRPCConnector()
        let newcomer = connector.connect(to: [member.clientURL], timeout: hangTimeout, as: nil)
        _ = try await newcomer.put(PutRequest(key: [2], value: [2]))
        #expect(try await newcomer.range(RangeRequest(key: [1], rangeEnd: [3])).kvs.count == 2)
        try await onOwnThread { try client.read(created: 1, events: 2) }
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
