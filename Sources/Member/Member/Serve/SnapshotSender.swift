internal import Codecs
internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Store

/// One client's snapshot stream: the database as it stood when asked for, in parts, and its SHA-256 at the end. It is read
/// and sent by a thread of its own, no faster than the client takes it.
final class SnapshotSender: StreamHandler {
    private enum Signal { case writable, gone }

    /// Bytes of a part, as in etcd.
    private static let partBytes = 32 << 10

    private let call: StreamCall
    private let mailbox: Mailbox<MemberMessage>
    private let signals = Mailbox<Signal>()

    init(_ call: StreamCall, _ mailbox: Mailbox<MemberMessage>) {
        self.call = call
        self.mailbox = mailbox
    }

    func received(_ message: RawSpan) -> StreamDemand {
        self.mailbox.send(.snapshot(self.call, self))
        return .more
    }

    func receivedEnd() {}
    func becameWritable() { self.signals.send(.writable) }
    func closed(_ end: StreamEnd) { self.signals.send(.gone) }

    /// Sends it all.
    ///
    /// - Parameter version: The release whose rows the database has, as each part says from 3.6 on.
    func run(_ snapshot: BoltReadTransaction, version: String, _ server: HTTPServer, _ meter: PeerMeter) {
        let begin = SystemClock().uptime()
        startThread(named: "snapshot") {
            defer {
                snapshot.close()
                meter.closedSnapshot(after: SystemClock().uptime() - begin)
            }
            let total = snapshot.imageBytes
            var hash = SHA256()
            var offset: Int64 = 0
            while offset < total {
                guard self.waitUntilWritable() else { return }
                guard let bytes = try? snapshot.image(at: offset, count: Self.partBytes) else {
                    return self.end(GRPCStatus(.stopped), server)
                }
                offset += Int64(bytes.count)
                hash.update(bytes)
                self.send(SnapshotResponse(remainingBytes: UInt64(total - offset), blob: bytes, version: version), server)
            }
            var last = ReplyBatch()
            last.message(self.call, SnapshotResponse(blob: hash.finalize(), version: version).encoded())
            last.finish(self.call.id, .ok)
            server.send(last)
        }
    }

    private func end(_ status: GRPCStatus, _ server: HTTPServer) {
        var last = ReplyBatch()
        last.finish(self.call.id, status)
        server.send(last)
    }

    private func send(_ response: SnapshotResponse, _ server: HTTPServer) {
        var batch = ReplyBatch()
        batch.message(self.call, response.encoded())
        server.send(batch)
    }

    /// False when the client is gone.
    private func waitUntilWritable() -> Bool {
        while true {
            let signals = self.signals.receive(blocking: !self.call.canWrite) ?? []
            if signals.contains(.gone) { return false }
            if self.call.canWrite { return true }
        }
    }
}
