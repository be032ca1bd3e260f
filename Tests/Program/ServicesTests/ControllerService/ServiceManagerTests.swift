internal import Glibc
internal import TestSupport
internal import Testing

@testable import Platform
@testable internal import Services

/// Hears what a service manager hears.
private final class Listener: Sendable {
    private let descriptor: Int32

    /// - Parameter name: As in NOTIFY_SOCKET.
    init(_ name: String) throws {
        var bytes = Array(name.utf8)
        if bytes[0] == UInt8(ascii: "@") { bytes[0] = 0 }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: bytes) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + bytes.count)
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let result = unsafe withUnsafePointer(to: &address) { address in
            unsafe address.withMemoryRebound(to: sockaddr.self, capacity: 1) { unsafe bind(descriptor, $0, length) }
        }
        guard result == 0 else { throw CommandError(.failed, "bind \(name): error \(errno)") }
        self.descriptor = descriptor
    }

    deinit { close(self.descriptor) }

    /// The next message that has come; nil where there is none.
    func next() -> String? {
        var bytes = [UInt8](repeating: 0, count: 256)
        let count = unsafe recv(self.descriptor, &bytes, bytes.count, Int32(MSG_DONTWAIT))
        return count < 0 ? nil : String(decoding: bytes.prefix(count), as: UTF8.self)
    }
}

@Suite("The service manager")
struct ServiceManagerTests {
    @Test("hears news on a socket with a file and on one without", arguments: [true, false])
    func tells(hasFile: Bool) throws {
        let directory = try TemporaryDirectory()
        let name = hasFile ? "\(directory.path)/notify" : "@quorate-test-\(getpid())-\(UInt32.random(in: 0 ... .max))"
        let listener = try Listener(name)
        for news in [ServiceManager.News.ready, .stopping] {
            ServiceManager(socket: name).tell(news) { Issue.record("\($0)") }
            #expect(listener.next() == news.rawValue)
        }
        #expect(listener.next() == nil)
    }

    @Test("that cannot be told is a warning with its address", arguments: ["/nowhere/notify", "relative", "vsock:2:1"])
    func warns(socket: String) {
        var warnings: [String] = []
        ServiceManager(socket: socket).tell(.ready) { warnings.append($0) }
        #expect(warnings.count == 1)
        #expect(warnings.first?.contains(socket) == true)
    }

    @Test("is no business of a program that none started", arguments: [nil, ""])
    func silence(socket: String?) {
        ServiceManager(socket: socket).tell(.ready) { Issue.record("\($0)") }
    }

    @Test("hears of a controller once all its servers run")
    func counts() throws {
        let directory = try TemporaryDirectory()
        let listener = try Listener("\(directory.path)/notify")
        let news = ServiceNotifier(ServiceManager(socket: "\(directory.path)/notify"), servers: 2) { Issue.record("\($0)") }
        news.serverRuns()
        #expect(listener.next() == nil)
        news.serverRuns()
        #expect(listener.next() == "READY=1")
    }

    @Test("hears of a member when it serves, and when it ends")
    func member() async throws {
        let directory = try TemporaryDirectory()
        let listener = try Listener("\(directory.path)/notify")
        let ports = try Loopback.freePorts(2)
        let (clients, peers) = ("http://127.0.0.1:\(ports[0])", "http://127.0.0.1:\(ports[1])")
        let child = try ChildProcess(
            "/usr/bin/env",
            [
                "NOTIFY_SOCKET=\(directory.path)/notify", QuorateBinary.path, "member", "--name", "a",
                "--data-dir", "\(directory.path)/a", "--listen-client-urls", clients, "--advertise-client-urls", clients,
                "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "a=\(peers)",
            ], output: "\(directory.path)/log")
        #expect(try await poll("the member serves") { listener.next() } == "READY=1")
        child.signal(SIGTERM)
        #expect(try await poll("the member ends") { child.status } == 0)
        #expect(listener.next() == "STOPPING=1")
    }
}
