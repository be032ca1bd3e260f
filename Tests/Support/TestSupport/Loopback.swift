package import Glibc

/// Ports and plain HTTP on 127.0.0.1.
package enum Loopback {
    /// Ports that nobody listens on, and that no other test gets while this process lives, whichever process it runs in.
    ///
    /// They lie below those that the system gives to clients, so that no connection takes one before its server does.
    package static func freePorts(_ count: Int) throws -> [Int] {
        var ports: [Int] = []
        for port in Self.range.shuffled() where ports.count < count {
            // A child that is being made may have the socket that asks for a moment longer: its port can be taken all the same.
            if Self.claim(port), (try? DeadPort(port, isLent: true)) != nil { ports.append(port) }
        }
        guard ports.count == count else { throw TestSupportError("no \(count) free ports in \(Self.range)") }
        return ports
    }

    private static let range = 14_000..<20_000

    /// Takes a name of the system's that one process can have at a time, and that ends with it: of a socket nobody talks to.
    private static func claim(_ port: Int) -> Bool {
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return false }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        // A name that begins with a zero byte is in no directory.
        let name = [0] + Array("quorate-test-port-\(port)".utf8)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: name) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        let result = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { unsafe bind(socket, $0, length) }
        }
        if result != 0 { close(socket) }
        return result == 0
    }

    /// The status code of a GET, or nil when nobody answers within a second.
    package static func get(_ path: String, port: Int) -> Int? {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return nil }
        defer { Glibc.close(socket) }
        var limit = timeval(tv_sec: 1, tv_usec: 0)
        unsafe setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var address = Self.address(port: port)
        let connected = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe Glibc.connect(socket, pointer, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard connected == 0 else { return nil }
        let request = Array("GET \(path) HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n".utf8)
        guard unsafe send(socket, request, request.count, Int32(MSG_NOSIGNAL)) == request.count else { return nil }
        var reply = [UInt8](repeating: 0, count: 64)
        let count = unsafe recv(socket, &reply, reply.count, Int32(MSG_WAITALL))
        guard count > 0 else { return nil }
        let words = String(decoding: reply.prefix(count), as: UTF8.self).split(separator: " ")
        return words.count > 1 ? Int(words[1]) : nil
    }

    /// A module that also imports SwiftNIO may see the fields of `sockaddr_in` as that library's, so it uses this function
    /// and ``address(port:)``.
    package static func port(of address: sockaddr_in) -> Int { Int(UInt16(bigEndian: address.sin_port)) }

    package static func address(port: Int) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return address
    }
}

/// A port that refuses connections, and that nobody else gets while this is there.
package final class DeadPort: Sendable {
    package let port: Int
    private let socket: Int32

    package var url: String { "http://127.0.0.1:\(self.port)" }

    /// - Parameters:
    ///   - port: Any free one, if 0.
    ///   - isLent: Whether a server may have it all the same, if it reuses addresses.
    package init(_ port: Int = 0, isLent: Bool = false) throws {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { throw TestSupportError("socket: errno \(errno)") }
        self.socket = socket
        var reuse: Int32 = isLent ? 1 : 0
        unsafe setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = Loopback.address(port: port)
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = unsafe withUnsafeMutablePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe bind(socket, pointer, length) == 0 ? unsafe getsockname(socket, pointer, &length) : -1
            }
        }
        self.port = Loopback.port(of: address)
        guard result == 0 else { throw TestSupportError("bind: errno \(errno)") }
    }

    deinit {
        close(self.socket)
    }
}
