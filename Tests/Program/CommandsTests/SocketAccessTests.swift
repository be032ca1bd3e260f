internal import Glibc
internal import NIOCore
internal import Platform
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands

@Suite struct SocketAccessTests {
    @Test("The system service's inaccessible socket is reported unless the user has a controller, even a killed one")
    func choice() throws {
        let socket = StandardSocket(runtimeDirectory: "/own", serviceDirectory: nil, user: 7, run: "/system")
        #expect(try socket.toAsk { $0.hasPrefix("/system") ? EACCES : ENOENT } == "unix:/system/quorate/quorate.sock")
        #expect(try socket.toAsk { $0.hasPrefix("/system") ? EACCES : 0 } == "unix:/own/quorate.sock")
        #expect(try socket.toAsk { $0.hasPrefix("/system") ? EACCES : ECONNREFUSED } == "unix:/own/quorate.sock")
        #expect(try socket.toAsk { _ in ENOENT } == "unix:/own/quorate.sock")
    }

    /// Makes `quorate.sock` in a new directory, and returns its listening descriptor.
    private static func listen(in directory: String, mode: mode_t = 0o700) throws -> Int32 {
        try RealDisk().makeDirectory(directory)
        unsafe chmod(directory, mode)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: "\(directory)/quorate.sock".utf8) }
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let result = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        try #require(result == 0 && Glibc.listen(descriptor, 16) == 0)
        return descriptor
    }

    private static func underCron(in root: TemporaryDirectory) -> StandardSocket {
        StandardSocket(runtimeDirectory: nil, serviceDirectory: nil, user: getuid(), run: root.path, temporary: root.path)
    }

    @Test(
        "Under cron, the controller of a login shell or of the service is found, also behind a socket that was left over",
        arguments: [("user/\(getuid())", "quorate"), ("quorate", "user/\(getuid())")])
    func cron(live: String, stale: String) throws {
        let root = try TemporaryDirectory()
        let descriptor = try Self.listen(in: "\(root.path)/\(live)", mode: 0o755)
        defer { close(descriptor) }
        #expect(try Self.underCron(in: root).toAsk() == "unix:\(root.path)/\(live)/quorate.sock")
        let left = try Self.listen(in: "\(root.path)/\(stale)")
        // A child that another test is starting may hold the descriptor for a moment.
        shutdown(left, Int32(SHUT_RDWR))
        close(left)
        #expect(try Self.underCron(in: root).toAsk() == "unix:\(root.path)/\(live)/quorate.sock")
    }

    @Test(
        "A socket in a directory that others can write to is refused", arguments: ["user/\(getuid())", "quorate-\(getuid())"])
    func untrusted(directory: String) throws {
        let root = try TemporaryDirectory()
        let descriptor = try Self.listen(in: "\(root.path)/\(directory)", mode: 0o777)
        defer { close(descriptor) }
        let error = #expect(throws: CommandError.self) { try Self.underCron(in: root).toAsk() }
        #expect(error?.message.hasPrefix("\(root.path)/\(directory)/quorate.sock is not used") == true)
    }

    @Test(
        "Starting a controller is advised only if none listens",
        arguments: [(EACCES, "with sudo"), (ENOENT, "quorate run"), (ECONNREFUSED, "quorate run"), (EAGAIN, "log")])
    func remedy(code: Int32, advice: String) throws {
        let address = try ServerAddress("unix:/own/quorate.sock")
        #expect(ControllerClient.remedy(for: IOError(errnoCode: code, reason: "connect"), at: address).contains(advice))
    }
}
