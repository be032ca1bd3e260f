import MemberCore
import NIOCore
import NIOHTTP1
import NIOPosix
import Network
import Platform
import TestSupport

@testable import Member

/// An authority, what it has issued, and the files of it in a directory of their own.
struct TestCertificates {
    let directory: TemporaryDirectory
    let authority: Authority
    let now = SystemClock().now()

    private static let day = Duration.seconds(86_400)

    init() throws {
        self.directory = try TemporaryDirectory()
        let now = SystemClock().now()
        self.authority = try Authority(name: "tests", now: now - Self.day * 30, ends: now + Self.day * 30)
        try self.write("ca.pem", self.authority.certificate)
        try self.issue("server", isServer: true)
        try self.issue("client")
    }

    func path(_ name: String) -> String { "\(self.directory.path)/\(name)" }

    /// A new file in one step, as those who renew certificates write it.
    func write(_ name: String, _ bytes: some Collection<UInt8>) throws {
        let disk = RealDisk()
        let file = try disk.open(self.path(name) + ".new", .create)
        try file.truncate(to: 0)
        try file.write(Array(bytes), at: 0)
        try file.close()
        try disk.rename(self.path(name) + ".new", to: self.path(name))
    }

    func write(_ name: String, _ text: String) throws { try self.write(name, text.utf8) }

    /// Writes `NAME.pem`, the certificate and its key.
    @discardableResult
    func issue(
        _ name: String, by other: Authority? = nil, hosts: [String] = ["127.0.0.1", "localhost"], isServer: Bool = false,
        days: ClosedRange<Int> = 0...10
    ) throws -> String {
        let request = Authority.Request(
            name: name, hosts: hosts, isServer: isServer, ends: self.now + Self.day * days.upperBound)
        let text = try (other ?? self.authority).issue(request, now: self.now + Self.day * days.lowerBound)
        try self.write("\(name).pem", text)
        return text
    }

    /// Flags of etcd's for both kinds of URLs.
    func flags(_ prefix: String = "") -> [String] {
        [
            "--\(prefix)cert-file=\(self.path("server.pem"))", "--\(prefix)key-file=\(self.path("server.pem"))",
            "--\(prefix)trusted-ca-file=\(self.path("ca.pem"))",
        ]
    }

    /// Whether who shows a certificate is answered at a URL. Only servers by the authority are believed.
    ///
    /// - Parameter name: Nil to show none.
    func isAnswered(_ url: String, showing name: String?, believing authority: Authority? = nil) async throws -> Bool {
        let own = name.map { TemporaryDirectory.readText(self.path("\($0).pem")) }
        let security = try ClientSecurity(
            certificate: own, key: own, authorities: (authority ?? self.authority).certificate)
        let dialer = PeerDialer(security: security, refusals: RefusalLog { _ in })
        let client = PeerClient(dialer: dialer, group: .singletonMultiThreadedEventLoopGroup)
        return (try? await client.send(.GET, url, "/version").get().status) == 200
    }

    /// How etcdctl shows a certificate; none without a name.
    func show(_ name: String?) -> [String] {
        let own = name.map { ["--cert=\(self.path("\($0).pem"))", "--key=\(self.path("\($0).pem"))"] } ?? []
        return ["--cacert=\(self.path("ca.pem"))"] + own
    }
}

/// A cluster of one, of etcd or of ours, with settings of its own.
final class SecureMember {
    let etcdctl: String
    let port: Int
    let peerPort: Int
    let directory: TemporaryDirectory
    private let child: ChildProcess?
    private var member: MemberServer?
    /// Of one of ours.
    private var configuration = MemberConfiguration()
    /// What one of ours has said in its log.
    let log = MemberLog()

    /// - Parameters:
    ///   - urls: The client URLs, in which `PORT` is the port.
    ///   - peers: The scheme of the peer URL.
    init(
        _ kind: Seat.Kind, _ binary: EtcdBinary, urls: String = "https://127.0.0.1:PORT", peers: String = "http",
        _ flags: [String]
    ) async throws {
        let ports = try Loopback.freePorts(2)
        (self.etcdctl, self.port, self.peerPort) = (binary.etcdctl, ports[0], ports[1])
        self.directory = try TemporaryDirectory()
        let clients = urls.replacing("PORT", with: "\(ports[0])")
        let all =
            [
                "--name=m", "--data-dir=\(self.directory.path)/data", "--listen-client-urls=\(clients)",
                "--advertise-client-urls=\(clients)", "--listen-peer-urls=\(peers)://127.0.0.1:\(ports[1])",
                "--initial-advertise-peer-urls=\(peers)://127.0.0.1:\(ports[1])",
                "--initial-cluster=m=\(peers)://127.0.0.1:\(ports[1])",
            ] + flags
        switch kind {
        case .etcd:
            let child = try ChildProcess(binary.etcd, all, output: "\(self.directory.path)/log")
            (self.child, self.member) = (child, nil)
            let log = self.directory
            _ = try await poll("etcd serves; its log:\n\(log.read("log"))") { () -> Bool? in
                if child.status != nil { throw TestSupportError("etcd ended; its log:\n\(log.read("log"))") }
                return log.read("log").contains("serving client traffic") || log.read("log").contains("serving client requests")
                    ? true : nil
            }
        case .ours:
            self.child = nil
            let settings = try MemberSettings(arguments: all, environment: [:]) { (_) throws(DiskError) in [] }
            self.configuration = settings.configuration
            try await self.start()
        }
    }

    /// Starts one of ours again that was stopped.
    func start() async throws {
        let log = self.log
        self.member = try await MemberServer.start(self.configuration, log: { log.write($0) }, onEnd: { _ in })
    }

    /// What etcdctl makes of it: its output, or nil where it is refused.
    func run(
        _ arguments: [String], scheme: String = "https", _ command: String...
    ) async throws -> String? {
        let endpoint = "--endpoints=\(scheme)://127.0.0.1:\(self.port)"
        let timeouts = ["--dial-timeout=5s", "--command-timeout=10s"]
        let output = try await Command.run(self.etcdctl, [endpoint] + timeouts + arguments + command)
        return output.status == 0 ? output.text : nil
    }

    func stop() async throws {
        self.child?.killAndWait()
        try await self.member?.stop()
        self.member = nil
    }
}
