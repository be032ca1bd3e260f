import Platform
import TestSupport
import Testing

@testable import Member
@testable import MemberCore

/// A member started again under its old id, though nothing is left on its disk: what it acknowledged and whom it voted for.
@Suite("An emptied disk")
struct LostDataTests {
    @Test("Others who know the member keep it from starting", arguments: [true, false])
    func atTheStart(isNew: Bool) async throws {
        let ports = try Loopback.freePorts(4)
        let directory = try TemporaryDirectory()
        var settings = (0..<2).map { number in
            var settings = MemberConfiguration()
            (settings.name, settings.dataDirectory) = ("m\(number)", "\(directory.path)/m\(number)")
            settings.listenClientURLs = ["http://127.0.0.1:\(ports[number])"]
            settings.advertiseClientURLs = settings.listenClientURLs
            settings.listenPeerURLs = ["http://127.0.0.1:\(ports[2 + number])"]
            settings.initialAdvertisePeerURLs = settings.listenPeerURLs
            settings.initialCluster = (0..<2).map {
                .init(name: "m\($0)", peerURLs: ["http://127.0.0.1:\(ports[2 + $0])"])
            }
            return settings
        }
        let first = try await MemberServer.start(settings[0]) { Issue.record("the first ended: \($0)") }
        let second = try await MemberServer.start(settings[1]) { Issue.record("the second ended: \($0)") }
        try await poll("the first knows that the second has started") {
            let members = try Loopback.exchange("GET", "/members", port: ports[2]).body
            return members.contains("127.0.0.1:\(ports[1])") ? () : nil
        }
        try await second.stop()
        settings[1].dataDirectory += "-emptied"
        settings[1].initialClusterState = isNew ? .new : .existing
        let again = settings[1]
        let error = await #expect(throws: MemberError.self) {
            try await MemberServer.start(again) { _ in }.stop()
        }
        #expect(error?.code == .corrupt && error?.message.contains("etcdctl member remove") == true)
        try await first.stop()
    }
}
