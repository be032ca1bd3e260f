internal import Glibc

/// Machines as network namespaces of this one, joined by a bridge in a namespace of its own. What runs in them ends with them.
/// Needs root and `ip` (Debian: iproute2).
package final class Machines: Sendable {
    package let names: [String]
    private let prefix: String
    private let network: String

    /// Whether this user can make network namespaces and bridges: tried, since containers may forbid it to root too.
    package static let arePossible: Bool = {
        let name = "q\(getpid())-try"
        func ip(_ words: String) -> Bool {
            (try? Command.runAndWait("/usr/sbin/ip", words.split(separator: " ").map(String.init)))?.status == 0
        }
        defer { _ = ip("netns del \(name)") }
        return ip("netns add \(name)") && ip("-n \(name) link add name br0 type bridge")
            && ip("-n \(name) link add va type veth peer name vb")
    }()

    /// - Parameter names: One letter or more each; unlike any other's.
    package init(_ names: [String]) throws {
        self.names = names
        // Two runs on one machine must not meet: the pid tells them apart.
        let own = Int(getpid())
        self.prefix = "q\(own % 100_000)"
        self.network = "10.\(200 + own % 50).\(own / 50 % 250)"
        try self.ip("netns add \(self.prefix)-net")
        try self.ip("-n \(self.prefix)-net link add name br0 type bridge")
        try self.ip("-n \(self.prefix)-net link set br0 up")
        for name in names {
            try self.ip("netns add \(self.prefix)-\(name)")
            try self.ip("link add v\(name) netns \(self.prefix)-net type veth peer name eth0 netns \(self.prefix)-\(name)")
            try self.ip("-n \(self.prefix)-net link set v\(name) master br0 up")
            try self.ip("-n \(self.prefix)-\(name) addr add \(self.address(of: name))/24 dev eth0")
            for device in ["eth0", "lo"] { try self.ip("-n \(self.prefix)-\(name) link set \(device) up") }
        }
        // This process stands at the same bridge.
        try self.ip("link add \(self.prefix)-own type veth peer name vown netns \(self.prefix)-net")
        try self.ip("-n \(self.prefix)-net link set vown master br0 up")
        try self.ip("addr add \(self.ownAddress)/24 dev \(self.prefix)-own")
        try self.ip("link set \(self.prefix)-own up")
    }

    /// Where machines reach this process.
    package var ownAddress: String { "\(self.network).1" }

    package func address(of name: String) -> String {
        "\(self.network).\(10 + (self.names.firstIndex(of: name) ?? 0))"
    }

    /// The arguments of `ip` that run a program on a machine.
    package func command(on name: String) -> [String] { ["netns", "exec", "\(self.prefix)-\(name)"] }

    /// Takes a machine off the network; what runs there goes on.
    package func cut(_ name: String) throws { try self.ip("-n \(self.prefix)-net link set v\(name) down") }
    package func mend(_ name: String) throws { try self.ip("-n \(self.prefix)-net link set v\(name) up") }

    /// Sends a signal to all that runs on a machine.
    package func signal(_ name: String, _ signal: Int32) throws {
        let pids = try Command.runAndWait("/usr/sbin/ip", ["netns", "pids", "\(self.prefix)-\(name)"]).text
        for pid in pids.split(whereSeparator: \.isWhitespace).compactMap({ Int32($0) }) { kill(pid, signal) }
    }

    package func end() {
        for name in self.names {
            try? self.signal(name, SIGKILL)
            try? self.ip("netns del \(self.prefix)-\(name)")
        }
        try? self.ip("link del \(self.prefix)-own")
        try? self.ip("netns del \(self.prefix)-net")
    }

    private func ip(_ words: String) throws {
        let output = try Command.runAndWait("/usr/sbin/ip", words.split(separator: " ").map(String.init))
        guard output.status == 0 else { throw TestSupportError("ip \(words): \(output.text)") }
    }
}
