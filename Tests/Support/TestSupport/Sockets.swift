internal import Glibc

/// Blocking sockets on 127.0.0.1.
package enum Sockets {
    /// A port that was free and is now listened on.
    package static func listen() throws -> (socket: Int32, port: Int) {
        let (socket, port) = try Self.bind()
        guard Glibc.listen(socket, 128) == 0 else {
            Glibc.close(socket)
            throw TestSupportError("listen: errno \(errno)")
        }
        return (socket, port)
    }

    /// A port that was free.
    fileprivate static func bind() throws -> (socket: Int32, port: Int) {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { throw TestSupportError("socket: errno \(errno)") }
        var reuse: Int32 = 1
        unsafe setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = Self.address(0)
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = unsafe withUnsafeMutablePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe Glibc.bind(socket, pointer, length) == 0 ? unsafe getsockname(socket, pointer, &length) : -1
            }
        }
        guard result == 0 else {
            Glibc.close(socket)
            throw TestSupportError("bind: errno \(errno)")
        }
        return (socket, Int(UInt16(bigEndian: address.sin_port)))
    }

    package static func connect(to port: Int) -> Int32? {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return nil }
        var address = Self.address(port)
        let result = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe Glibc.connect(socket, pointer, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard result == 0 else {
            Glibc.close(socket)
            return nil
        }
        return socket
    }

    package static func send(_ bytes: ArraySlice<UInt8>, _ socket: Int32) -> Bool {
        var rest = bytes
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes { bytes in
                unsafe Glibc.send(socket, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }

    /// The next connection to a port that is listened on; nil once that has ended.
    package static func accept(_ listener: Int32) -> Int32? {
        while true {
            let socket = Glibc.accept(listener, nil, nil)
            if socket >= 0 { return socket }
            guard errno == EINTR || errno == ECONNABORTED else { return nil }
        }
    }

    /// What came next; nil at the end.
    package static func receive(_ socket: Int32) -> [UInt8]? {
        var part = [UInt8](repeating: 0, count: 65_536)
        let count = unsafe recv(socket, &part, part.count, 0)
        return count > 0 ? Array(part[..<count]) : nil
    }

    /// Ends a connection in both directions, or a port's listening. Whoever waits for it is woken.
    package static func end(_ socket: Int32) { shutdown(socket, Int32(SHUT_RDWR)) }

    package static func close(_ socket: Int32) { Glibc.close(socket) }

    private static func address(_ port: Int) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return address
    }
}

/// A port that is kept for a member, whether or not it runs: it may listen there, since it reuses addresses as this does, but
/// nobody's connection is given it.
package final class KeptPort: Sendable {
    package let number: Int
    private let socket: Int32

    package init() throws {
        (self.socket, self.number) = try Sockets.bind()
    }

    deinit {
        close(self.socket)
    }
}
