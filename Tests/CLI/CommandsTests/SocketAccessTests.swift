@testable import APIClient
internal import Glibc
internal import NIOCore
internal import Testing

@testable internal import Commands

@Suite struct SocketAccessTests {
    @Test("The system service's inaccessible socket is reported unless the user has a controller")
    func choice() {
        let socket = StandardSocket(runtimeDirectory: "/own", serviceDirectory: nil, user: 7, run: "/system")
        #expect(socket.toAsk { $0.hasPrefix("/system") ? EACCES : ENOENT } == "unix:/system/quorate/quorate.sock")
        #expect(socket.toAsk { $0.hasPrefix("/system") ? EACCES : 0 } == "unix:/own/quorate.sock")
        #expect(socket.toAsk { _ in ENOENT } == "unix:/own/quorate.sock")
    }

    @Test(
        "Starting a controller is advised only if none listens",
        arguments: [(EACCES, "with sudo"), (ENOENT, "quorate run"), (ECONNREFUSED, "quorate run"), (EAGAIN, "log")])
    func remedy(code: Int32, advice: String) throws {
        let address = try ServerAddress("unix:/own/quorate.sock")
        #expect(ControllerClient.remedy(for: IOError(errnoCode: code, reason: "connect"), at: address).contains(advice))
    }
}
