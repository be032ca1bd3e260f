import Platform
import TestSupport
import Testing

@testable import Member
@testable import MemberCore

@Suite("The log of a member that runs")
struct LogOfMemberTests {
    @Test("Says who cannot be reached and that there is no leader, and when both are over", .timeLimit(.minutes(5)))
    func lonely() async throws {
        let ports = try Loopback.freePorts(4)
        let directory = try TemporaryDirectory()
        let settings = (0..<2).map { number in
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
        let log = MemberLog()
        /// Waits for a line with all of these words.
        func wait(for words: String...) async throws {
            try await poll("the log says \(words):\n\(log.text)") {
                log.text.split(separator: "\n").contains { line in words.allSatisfy { line.contains($0) } } ? () : nil
            }
        }
        let first = try await MemberServer.start(settings[0], log: { log.write($0) }) { Issue.record("it ended: \($0)") }
        try await wait(for: "starting the member m0", "starts the cluster")
        try await wait(for: "peer became inactive", "127.0.0.1:\(ports[3])", "refused")
        try await wait(for: "no leader for", "2 are needed", "cannot reach")
        let second = try await MemberServer.start(settings[1]) { Issue.record("the second ended: \($0)") }
        try await wait(for: "peer became active")
        try await wait(for: "leader", "at term", "there was no leader for")
        try await second.stop()
        try await first.stop()
    }
}
