import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable internal import Controller
@testable import Planning
@testable import PlanningTestSupport
@testable internal import Workers

@Suite("Clients keep working through an adoption")
struct AdoptionCompatibilityTests {
    private struct FixedProbe: HTTPProbe {
        var result: HTTPProbeResult

        func get(_ url: String, as credentials: ClientCredentials?) async -> HTTPProbeResult { self.result }
    }

    /// Why the adoption does not begin; empty if it does.
    private func refusal(
        v2: V2Store? = nil, acceptsNewPeers: Bool? = nil, _ change: (inout EtcdClusterSpec) -> Void = { _ in }
    ) -> String {
        var input = Play.adopting(3, change).input
        input.observed.adopted?.members[1].v2Store = v2
        input.observed.adopted?.members[1].acceptsNewPeers = acceptsNewPeers
        let decision = decide(input)
        #expect(decision.action == nil && decision.blocked.isEmpty == (decision.status.adoption != nil))
        return decision.blocked.map(\.reason).joined()
    }

    private func isWaiting(_ play: Play) -> Bool { play.status.conditions.contains { $0.reason == "WaitingForClients" } }

    @Test("v2 keys are refused unless the new members serve them")
    func v2Keys() {
        #expect(self.refusal(v2: .inUse).contains("etcd-2 serves v2 keys"))
        #expect(self.refusal(v2: .unknown).contains("could not be checked"))
        #expect(self.refusal(v2: .empty).isEmpty && self.refusal(v2: .disabled).isEmpty)
        let carried = self.refusal(v2: .inUse) { spec in
            spec.engine.type = .etcd
            spec.options.extraArgs = ["--enable-v2=true"]
        }
        #expect(carried.isEmpty)
    }

    @Test("Responses of /v2/keys are classified")
    func v2Responses() async {
        let cases: [(HTTPProbeResult, V2Store?)] = [
            (.response(status: 200, body: Array(#"{"action":"get","node":{"dir":true}}"#.utf8)), .empty),
            (.response(status: 200, body: Array(#"{"action":"get","node":{"dir":true,"nodes":[{"key":"/a"}]}}"#.utf8)), .inUse),
            (.response(status: 401, body: []), .inUse), (.response(status: 404, body: []), .disabled),
            (.timedOut, .unknown), (.failed, nil),
        ]
        for (result, store) in cases { #expect(await FixedProbe(result: result).v2Store(at: "", as: nil) == store) }
    }

    @Test("Issued certificates are refused if cipher suites or peers exclude them")
    func certificates() {
        func refusal(_ suites: String, files: CertificateFiles? = nil) -> String {
            self.refusal { spec in
                spec.tls = TLSSpec()
                spec.tls?.client = files
                spec.tls?.peer = files
                spec.options.extraArgs = ["--cipher-suites=\(suites)"]
            }
        }
        let rsa = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
        #expect(refusal(rsa).contains("only RSA"))
        #expect(refusal(rsa + ",TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256").isEmpty)
        #expect(refusal(rsa, files: CertificateFiles(certFile: "/m.crt", keyFile: "/m.key", caFile: nil)).isEmpty)
        #expect(self.refusal(acceptsNewPeers: false).contains("etcd-2 rejects") && self.refusal(acceptsNewPeers: true).isEmpty)
    }

    @Test("The member at the first endpoint stays until keepLastMember is false", arguments: [1, 2, 3, 5], [1, 3, 5])
    func keepLastMember(old: Int, replicas: Int) {
        var play = Play.adopting(old, replicas: old) { spec in
            spec.bootstrap?.adopt?.endpoints = ["http://10.0.0.5:\(2369 + old * 10)"]
            spec.bootstrap?.adopt?.keepLastMember = true
        }
        #expect(Planner.plan(play.input).adoptionBlockers.isEmpty)
        #expect(play.run { $0.status.adoption != nil })
        play.cluster.spec.replicas = replicas
        #expect(play.run { self.isWaiting($0) })
        for _ in 0..<30 { play.step() }
        #expect(play.voters.count == replicas + 1 && play.voters.contains { $0.name == "etcd-\(old)" })
        play.cluster.spec.bootstrap?.adopt?.keepLastMember = false
        var input = play.input
        input.observed.adopted?.members[0].v2Store = .inUse
        #expect(decide(input).blocked.contains { $0.reason.contains("v2 keys") }, "they may have been written meanwhile")
        #expect(play.run { $0.status.adoption?.completedAt != nil && $0.voters.count == replicas })
    }

    @Test("A short outage does not change which member is kept")
    func keptMemberOutage() {
        var play = Play.adopting(3) { $0.bootstrap?.adopt?.keepLastMember = true }
        #expect(play.run { $0.voters.count == 4 })
        play.model.change("etcd-1") { $0.isHung = true }
        for _ in 0..<5 { play.step() }
        play.model.change("etcd-1") { $0.isHung = false }
        #expect(play.run { self.isWaiting($0) })
        #expect(play.voters.contains { $0.name == "etcd-1" })
    }

    @Test("Members that fail while one is kept are removed", arguments: ["orders-1", "etcd-1"])
    func failure(member: String) {
        var play = Play.adopting(3) { $0.bootstrap?.adopt?.keepLastMember = true }
        #expect(play.run { self.isWaiting($0) })
        let id = play.model[memberNamed: member]?.memberID
        play.model.change(member) { ($0.pid, $0.data) = (nil, .lost) }
        play.model.converge()
        #expect(play.run { play in !play.voters.contains { $0.id == id } })
        #expect(
            play.run {
                member == "etcd-1" ? $0.status.adoption?.completedAt != nil : self.isWaiting($0) && $0.voters.count == 4
            })
    }

    @Test("A controller that has only the record beside the members goes on, and takes no old member for a lost one")
    func recovered() {
        var play = Play.adopting(3) { $0.recovery.quorumLossMode = .automatic }
        #expect(play.run { $0.voters.count == 4 && $0.status.operation == nil })
        play.cluster.status.adoption?.clientsLeft = ["10.0.0.8"]
        play.cluster.status.adoption?.members[0].clients = ["10.0.0.8"]
        (play.cluster, play.memory) = (play.cluster.asRecorded, ClusterMemory())
        #expect(play.status.adoption?.clientsLeft == [] && play.status.adoption?.members[0].clients == [])
        #expect(play.run { Play.isAdopted($0) }, "\(play.status)")
        #expect(play.requests.restores.isEmpty && play.model.agreements.count == 1)
    }
}
