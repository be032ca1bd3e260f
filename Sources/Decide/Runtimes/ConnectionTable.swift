internal import Platform

/// The connections of this machine, as `/proc/net/tcp` and `/proc/net/tcp6` tell of them (proc(5)).
struct ConnectionTable: Sendable {
    typealias End = HostAndPort

    private struct Connection {
        var here: End
        var there: End
        /// The number of the socket at this end, by which its process is known.
        var socket: UInt64
    }

    private var connections: [Connection] = []

    /// - Parameter tables: The texts of such files.
    init(_ tables: [String]) {
        for line in tables.flatMap({ $0.split(separator: "\n").dropFirst() }) {
            let fields = line.split(separator: " ")
            // 01 is an established connection.
            guard fields.count > 9, fields[3] == "01", let here = Self.end(fields[1]), let there = Self.end(fields[2]),
                let socket = UInt64(fields[9])
            else { continue }
            self.connections.append(Connection(here: here, there: there, socket: socket))
        }
    }

    /// As it is now; without connections where the tables cannot be read.
    static var current: ConnectionTable {
        ConnectionTable(
            ["/proc/net/tcp", "/proc/net/tcp6"].map { path in
                String(decoding: (try? readFile(path, limit: 16 << 20)) ?? [], as: UTF8.self)
            })
    }

    /// Who is connected to ports of this machine: `ADDRESS:PORT` each, sorted.
    /// - Parameters:
    ///   - ignored: The sockets of those on this machine that are no clients. Nil where they are not known: then everybody on
    ///     this machine is left out, since etcd's JSON gateway connects to its own member.
    ///   - address: What others call this machine, for clients that come from it by a loopback address.
    func clients(of ports: Set<Int>, besides ignored: Set<UInt64>?, at address: String?) -> [String] {
        var sockets: [[End]: UInt64] = [:]
        for connection in self.connections { sockets[[connection.here, connection.there]] = connection.socket }
        var found: Set<String> = []
        for connection in self.connections where ports.contains(connection.here.port) {
            var client = connection.there
            // Both ends of a connection within this machine are in its tables.
            let socket = sockets[[connection.there, connection.here]]
            if socket != nil || isLoopbackHost(client.host) || client.host == connection.here.host {
                guard let ignored, let socket, !ignored.contains(socket) else { continue }
            }
            if isLoopbackHost(client.host), let address { client.host = address }
            found.insert(client.description)
        }
        return found.sorted()
    }

    /// This machine's ends of the connections that some sockets have.
    func ends(of sockets: Set<UInt64>) -> Set<String> {
        Set(self.connections.filter { sockets.contains($0.socket) }.map(\.here.description))
    }

    /// `0500000A:094B`: 32-bit words in this machine's order, then the port.
    private static func end(_ text: Substring) -> End? {
        let parts = text.split(separator: ":")
        guard parts.count == 2, let port = Int(parts[1], radix: 16), [8, 32].contains(parts[0].utf8.count) else { return nil }
        var (bytes, rest): ([UInt8], Substring) = ([], parts[0])
        while !rest.isEmpty {
            guard let word = UInt32(rest.prefix(8), radix: 16) else { return nil }
            bytes += (0..<4).map { UInt8(truncatingIfNeeded: word >> (8 * $0)) }
            rest = rest.dropFirst(8)
        }
        // An IPv4 address on a socket of IPv6.
        if bytes.count == 16, bytes.starts(with: [UInt8](repeating: 0, count: 10) + [255, 255]) { bytes = Array(bytes[12...]) }
        let address = bytes.count == 4 ? bytes.map { String($0) }.joined(separator: ".") : Self.text(ofIPv6: bytes)
        return End(host: address, port: port)
    }

    /// The longest run of zero groups as `::` (RFC 5952).
    private static func text(ofIPv6 bytes: [UInt8]) -> String {
        let groups = (0..<8).map { UInt16(bytes[2 * $0]) << 8 | UInt16(bytes[2 * $0 + 1]) }
        var (best, start) = (0..<0, 0)
        while start < 8 {
            var end = start
            while end < 8, groups[end] == 0 { end += 1 }
            if end - start > max(best.count, 1) { best = start..<end }
            start = max(end, start + 1)
        }
        func text(_ part: ArraySlice<UInt16>) -> String { part.map { String($0, radix: 16) }.joined(separator: ":") }
        return best.isEmpty ? text(groups[...]) : "\(text(groups[..<best.lowerBound]))::\(text(groups[best.upperBound...]))"
    }
}
