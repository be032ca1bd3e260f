import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("The expiry of clients' certificates")
struct ClientCertificateTests {
    private static let day = Duration.seconds(86_400)
    private var play = Play(replicas: 1) { $0.tls = TLSSpec() }

    init() { _ = self.play.run { $0.isSettled } }

    private func certificate(_ id: String, daysLeft: Int) -> IssuedClientCertificate {
        let ends = self.play.now + Self.day * daysLeft
        return IssuedClientCertificate(id: id, name: "app", issuedAt: ends - Self.day * 90, ends: ends)
    }

    private func condition(_ clients: [IssuedClientCertificate]?) throws -> Condition {
        var input = self.play.input
        input.observed.clientCertificates = clients
        return try #require(decide(input).status.conditions.first { $0.type == "CertificateExpiry" })
    }

    @Test(
        "It is announced in the last sixth of the lifetime", arguments: [(16, "Valid"), (14, "ExpiresSoon"), (-1, "Expired")])
    func announced(daysLeft: Int, reason: String) throws {
        let first = self.certificate("aa11", daysLeft: daysLeft)
        let condition = try self.condition([first, self.certificate("bb22", daysLeft: 80)])
        #expect(condition.reason.rawValue == reason && condition.status == (reason == "Valid" ? .false : .true))
        #expect(condition.message.contains("\(first.ends)") && !condition.message.contains("bb22"))
        #expect(condition.message.hasSuffix("quorate certificates forget orders aa11") == (reason != "Valid"))
        #expect(!condition.message.contains("status.blocked"), "the members' certificates are valid")
    }

    @Test("An unreadable record is not a valid one")
    func unreadable() throws { #expect(try self.condition(nil).status == .unknown) }
}
