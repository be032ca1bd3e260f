internal import EtcdWire
internal import Foundation
internal import Platform
internal import Synchronization

/// Connections with `Watch` calls: counts the events that come, and looks no further, so that what is measured is the server.
final class WatchReader: Sendable {
    private let state = Mutex<(count: Int, awaited: Int, failure: (any Error)?)>((0, .max, nil))
    private let signal = DispatchSemaphore(value: 0)

    /// Opens a connection, which lasts as long as the server does.
    ///
    /// - Parameter streams: The watches of each of its calls.
    func connect(port: Int, streams: [[WatchCreateRequest]]) {
        startThread(named: "watcher") {
            do {
                let connection = try RawConnection(port: port, method: "Watch/Watch")
                for watches in streams { try connection.open(watches.map { WatchRequest.create($0).encoded() }, ends: false) }
                var counters = streams.map { _ in EventCounter() }
                var count = 0
                while try connection.read({ count += counters[$0 / 2].count(in: $1) }) {
                    self.add(count)
                    count = 0
                }
                throw Failure("the server ended a watch stream")
            } catch {
                self.state.withLock { $0.failure = error }
                self.signal.signal()
            }
        }
    }

    /// Blocks until exactly so many more events have come, or so many watches were created.
    func wait(for count: Int, timeout: Double = 300) throws {
        self.state.withLock { $0.awaited = count }
        self.add(0)
        guard self.signal.wait(timeout: .now() + timeout) == .success else {
            throw Failure("only \(self.state.withLock { $0.count }) of \(count) events arrived in \(timeout) s")
        }
        try self.state.withLock { state in
            if let failure = state.failure { throw failure }
            guard state.count == count else { throw Failure("\(state.count) events came, not \(count)") }
            state.count = 0
        }
    }

    private func add(_ count: Int) {
        self.state.withLock { state in
            state.count += count
            guard state.count >= state.awaited else { return }
            state.awaited = .max
            self.signal.signal()
        }
    }
}

/// Goes over a stream of `WatchResponse` that comes in any parts: field 3 says that a watch was created, field 11 is an event.
private struct EventCounter {
    /// Bytes to come of the gRPC prefix, of the message, and of a field that is passed over.
    private var (prefix, message, skip) = (5, 0, 0)
    /// The field whose number or length is being read.
    private var (tag, value, shift) = (0, 0, 0)

    mutating func count(in bytes: Span<UInt8>) -> Int {
        var (at, count) = (0, 0)
        while at < bytes.count {
            let (byte, step) = (Int(bytes[at]), max(1, min(self.skip, bytes.count - at)))
            at += step
            if self.prefix > 0 {
                self.prefix -= 1
                self.message = self.message << 8 | byte
                continue
            }
            if self.skip > 0 {
                self.skip -= step
            } else if self.tag == 0 {
                self.tag = byte
                if byte == 0x18 || byte == 0x5A { count += 1 }
            } else {
                self.read(varint: byte)
            }
            self.message -= step
            if self.message == 0 { self.prefix = 5 }
        }
        return count
    }

    private mutating func read(varint byte: Int) {
        self.value |= (byte & 0x7F) << self.shift
        self.shift += 7
        guard byte < 0x80 else { return }
        if self.tag & 7 == 2 { self.skip = self.value }
        self.tag = 0
        self.value = 0
        self.shift = 0
    }
}
