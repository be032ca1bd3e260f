import EtcdWire
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Certificates")
struct CertificateTests {
    private static func settled(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 3, change)
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    /// Steps until nothing more is done, and checks at each step that the cluster takes writes.
    private static func runServing(_ play: inout Play, _ label: String, keepsTLS: Bool = false) {
        var idle = 0
        for _ in 0..<400 where idle < 20 {
            let count = play.actions.count
            let issuers = Set(play.model.nodes.compactMap { $0.certificates?.authority })
            play.step()
            // `certificates rotate --wait` relies on this.
            if let signer = play.status.tls?.authorities.last(where: { $0.signsSince != nil }), play.cluster.spec.tls != nil,
                !issuers.isSubset(of: [signer.id])
            {
                #expect(play.status.blocked.contains { $0.action == "ChangeAuthority" }, "\(label): \(issuers)")
            }
            if keepsTLS {
                let all = play.model.nodes.compactMap(\.security)
                #expect(Self.speaks(play, .tls, peers: true), "\(label): plaintext after \(play.actions.suffix(1))")
                #expect(all.allSatisfy { one in all.allSatisfy { one.trustsPeer(with: $0.peerFiles) } }, "\(label): \(all)")
            }
            idle = play.actions.count == count ? idle + 1 : 0
            let isWritten = play.model.put()
            #expect(isWritten, "\(label): no quorum after \(play.actions.last?.description ?? "")")
        }
        #expect(idle == 20, "\(label): it never ends")
    }

    private static func speaks(_ play: Play, _ clients: MemberSecurity.Clients, peers: Bool) -> Bool {
        play.model.nodes.allSatisfy { $0.security?.clients == clients && $0.security?.servesPeers == peers }
            && play.voters.allSatisfy { $0.peerURLs.first?.hasPrefix(peers ? "https://" : "http://") == true }
    }

    @Test("A new cluster gets an authority and certificates before its members start")
    func new() {
        var play = Play(replicas: 3) { $0.tls = TLSSpec() }
        let isSettled = play.run { $0.isSettled }
        #expect(isSettled)
        #expect(play.actionNames.prefix(4) == ["MakeAuthority", "Provision", "IssueCertificates", "Start"])
        #expect(Self.speaks(play, .tls, peers: true))
        #expect(play.status.tls?.authorities.count == 1)
        #expect(play.status.tls?.certificateExpiry != nil)
        #expect(play.status.conditions.first { $0.type == "CertificateExpiry" }?.status == .false)
        play.actions = []
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
    }

    @Test("A running cluster gets TLS, changes whom it believes, and loses TLS, with quorum at every step")
    func ladder() {
        var play = Self.settled()
        play.cluster.spec.tls = TLSSpec()
        play.cluster.spec.tls?.allowClearText = true
        Self.runServing(&play, "to TLS")
        #expect(Self.speaks(play, .either, peers: true))
        play.cluster.spec.tls?.allowClearText = false
        Self.runServing(&play, "without clear text")
        #expect(Self.speaks(play, .tls, peers: true))

        play.cluster.spec.tls?.peer = CertificateFiles(certFile: "/c/a.crt", keyFile: "/c/a.key", caFile: "/c/ca.crt")
        Self.runServing(&play, "to own certificates")
        #expect(Self.speaks(play, .tls, peers: true))
        let own = MemberSecurity.Files.given(certificate: "/c/a.crt", key: "/c/a.key", authorities: "/c/ca.crt")
        #expect(play.model.nodes.allSatisfy { $0.security?.peerFiles == own })

        play.cluster.spec.tls = nil
        Self.runServing(&play, "to clear text")
        #expect(play.model.nodes.allSatisfy { $0.security == nil })
        #expect(play.voters.allSatisfy { $0.peerURLs.first?.hasPrefix("http://") == true })
        #expect(play.status.tls == nil)
    }

    private static let own = CertificateFiles(certFile: "/c/a.crt", keyFile: "/c/a.key", caFile: "/c/ca.crt")
    private static let other = CertificateFiles(certFile: "/c/b.crt", keyFile: "/c/b.key", caFile: "/c/other.crt")

    private static func tls(_ peer: CertificateFiles?) -> TLSSpec {
        var tls = TLSSpec()
        (tls.client, tls.peer) = (peer, peer)
        return tls
    }

    /// Every way to speak, from every other.
    private static let changes: [(String, TLSSpec?, TLSSpec?)] = {
        let all: [(String, TLSSpec?)] = [
            ("clear text", nil), ("issued", TLSSpec()), ("own", Self.tls(Self.own)),
            ("another authority", Self.tls(Self.other)),
        ]
        return all.flatMap { from in all.filter { $0.0 != from.0 }.map { ("\(from.0) to \($0.0)", from.1, $0.1) } }
    }()

    @Test(
        "Peers keep mutual TLS on the way to another CA, also if members join and the spec changes again",
        arguments: sampled(Self.changes.filter { $0.1 != nil && $0.2 != nil }, usual: 2))
    func otherPeerCA(_ label: String, _ from: TLSSpec?, _ to: TLSSpec?) {
        let third = Self.tls(CertificateFiles(certFile: "/c/c.crt", keyFile: "/c/c.key", caFile: "/c/third.crt"))
        for (restarts, last) in [(0, to), (1, to), (3, to), (2, from), (4, from), (3, third), (5, third)] {
            var play = Self.settled { $0.tls = from }
            play.cluster.spec.tls = to
            #expect(play.run { play in play.actionNames.count { $0 == "Restart" } >= restarts })
            play.cluster.spec.tls = last
            play.cluster.spec.replicas = restarts == 0 ? 3 : 5
            Self.runServing(&play, "\(label), after \(restarts) restarts", keepsTLS: true)
            let wanted =
                last?.peer.map { ClusterPaths(play.cluster).files($0) }
                ?? .issued(trust: play.status.tls?.authorities[0].id ?? "")
            #expect(play.isSettled && play.model.nodes.allSatisfy { $0.security?.trustedPeerFiles == [wanted] }, "\(label)")
        }
    }

    @Test("An agent that cannot trust two CAs keeps its member as it is, and is reported")
    func olderAgent() {
        var play = Self.settled { $0.tls = TLSSpec() }
        play.cluster.spec.tls?.peer = Self.own
        var input = play.input
        for index in input.observed.processes.indices { input.observed.processes[index].combinesPeerCAs = nil }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.conditions[.allMembersUpdated]?.reason == "AgentOutdated")
    }

    @Test("What changes while all members are off is done once they have a quorum again", arguments: Self.changes)
    func changedWhileOff(_ label: String, _ from: TLSSpec?, _ to: TLSSpec?) {
        var play = Self.settled { $0.tls = from }
        let (voters, id) = (play.voters.map(\.id), play.status.clusterID)
        play.cluster.spec.tls = to
        // Also when it is in the midst of another change.
        for steps in [0, 1, 2, 3, 5] {
            for _ in 0..<steps { play.step() }
            for node in play.model.nodes { play.model.change(node.place.name) { $0.pid = nil } }
            play.model.converge()
            let isBack = play.run { play in play.model.nodes.allSatisfy { $0.pid != nil } && play.status.leader != nil }
            #expect(isBack, "\(label), \(steps) steps: \(play.actions.suffix(3)) \(play.status.blocked)")
        }
        Self.runServing(&play, label)
        #expect(play.isSettled && play.status.clusterID == id && play.voters.map(\.id) == voters, "\(label)")
        #expect(
            to == nil ? play.model.nodes.allSatisfy { $0.security == nil } : Self.speaks(play, .tls, peers: true), "\(label)")
    }

    @Test("Certificates that ended while members were off are renewed, though the spec wants none any more")
    func endedWhileOff() {
        var play = Self.settled { $0.tls = TLSSpec() }
        play.cluster.spec.tls = nil
        for node in play.model.nodes { play.model.change(node.place.name) { $0.pid = nil } }
        play.now = play.now + .seconds(400 * 86_400)
        let isBack = play.run { $0.isSettled && $0.model.nodes.allSatisfy { $0.security == nil } }
        #expect(isBack, "\(play.status.blocked)")
        #expect(play.actionNames.prefix(2) == ["IssueCertificates", "Start"])
    }

    @Test("Members join and are replaced while a cluster changes to TLS", arguments: 0..<12)
    func joining(_ steps: Int) {
        var play = Self.settled()
        play.cluster.spec.tls = TLSSpec()
        for _ in 0..<steps { play.step() }
        play.cluster.spec.replicas = 5
        Self.runServing(&play, "after \(steps) steps")
        #expect(play.isSettled && Self.speaks(play, .tls, peers: true))
    }

    @Test("Certificates are renewed before they end, and the authority follows, without a pause for clients")
    func rotation() throws {
        var play = Self.settled { $0.tls = TLSSpec() }
        var first = try #require(play.status.tls?.authorities.first)
        // A client has a certificate by it.
        first.neededUntil = first.ends - .seconds(600 * 86_400)
        play.model.authorities = [first]
        play.now = play.now + .seconds(61 * 86_400)
        Self.runServing(&play, "renewal")
        #expect(play.actionNames == ["IssueCertificates"])
        // In its last fifth the next one is made, and trusted beside it.
        play.now = first.ends - .seconds(700 * 86_400)
        play.actions = []
        Self.runServing(&play, "new authority")
        #expect(play.status.tls?.authorities.last?.signsSince == nil, "clients have time to get to know it")
        play.now = play.now + .seconds(91 * 86_400)
        Self.runServing(&play, "other signer")
        let both = try #require(play.status.tls?.authorities)
        #expect(both.count == 2 && both[0] == first && both[1].signsSince != nil)
        #expect(play.model.nodes.allSatisfy { $0.certificates?.authority == both[1].id })
        // What had ended by then is renewed first.
        #expect(play.actionNames.prefix(3) == ["IssueCertificates", "MakeAuthority", "IssueCertificates"])
        // The old one goes once nothing that it issued can still be in use.
        play.now = first.ends - .seconds(599 * 86_400)
        Self.runServing(&play, "old authority")
        #expect(play.status.tls?.authorities.map(\.id) == [both[1].id])
        #expect(play.model.nodes.allSatisfy { $0.security?.peerFiles == .issued(trust: both[1].id) })
    }

    @Test("The authority of an adopted cluster stays for as long as clients may know no other, and takes any name from members")
    func adopted() throws {
        var play = Self.settled { $0.tls = TLSSpec() }
        var first = try #require(play.status.tls?.authorities.first)
        // A year is less than the fifth of what the controller gives its own.
        (first.isAdopted, first.ends) = (true, play.now + .seconds(365 * 86_400))
        play.model.authorities = [first]
        play.actions = []
        Self.runServing(&play, "adopted")
        #expect(play.status.tls?.authorities == [first])
        #expect(play.model.nodes.allSatisfy { $0.security?.takesAnyPeerName == true })
        play.now = play.now + .seconds(200 * 86_400)
        Self.runServing(&play, "halfway")
        #expect(play.status.tls?.authorities.map(\.signsSince) == [first.signsSince, nil])
        #expect(play.status.blocked.contains { $0.action == "ChangeAuthority" })
        play.now = play.now + .seconds(80 * 86_400)
        Self.runServing(&play, "last quarter")
        #expect(play.status.tls?.authorities.last?.signsSince != nil)
        play.now = first.ends + .seconds(1)
        Self.runServing(&play, "over")
        #expect(play.status.tls?.authorities.count == 1)
        #expect(play.model.nodes.allSatisfy { $0.security?.takesAnyPeerName == nil })
    }

    @Test("Members that are released get certificates that last as long as their CA")
    func released() throws {
        var play = Self.settled { $0.tls = TLSSpec() }
        let signer = try #require(play.status.tls?.authorities.first)
        play.cluster.metadata.annotations[ReleaseRequest.annotation] = play.cluster.metadata.uid
        var unread = play.input
        unread.observed.authorities = nil
        #expect(decide(unread).action == nil)
        #expect(play.step().action?.name == "IssueCertificates")
        #expect(play.model.nodes.map { $0.certificates?.ends.seconds } == Array(repeating: signer.ends.seconds, count: 3))
        #expect(decide(play.input).action == .forget)
    }

    @Test("A person may ask for another authority")
    func asked() throws {
        var play = Self.settled { $0.tls = TLSSpec() }
        let first = try #require(play.status.tls?.authorities.first)
        play.cluster.metadata.annotations[rotateAuthorityAnnotation] = first.id
        Self.runServing(&play, "asked")
        #expect(play.status.tls?.authorities.count == 1 && play.status.tls?.authorities.first?.id != first.id)
    }

    @Test("A cluster whose certificates all ended while no controller ran comes back with its data")
    func ended() throws {
        var play = Self.settled { $0.tls = TLSSpec() }
        let id = play.status.clusterID
        let authority = try #require(play.status.tls?.authorities.first)
        play.now = authority.ends + .seconds(60)
        // Nobody believes anybody.
        for node in play.model.nodes { play.model.change(node.place.name) { $0.isRefusing = true } }
        let isBack = play.run { play in play.isSettled && !play.model.nodes.contains(where: \.isRefusing) }
        #expect(isBack)
        #expect(play.status.clusterID == id)
        #expect(!play.actionNames.contains("Restore") && !play.actionNames.contains("Retire"))
        #expect(play.status.tls?.authorities.map(\.id) != [authority.id])
    }

    @Test("A cluster that runs is not taken for lost because it refuses the controller's certificate")
    func refused() {
        var play = Self.settled { spec in
            spec.tls = TLSSpec()
            spec.tls?.client = CertificateFiles(certFile: "/c/a.crt", keyFile: "/c/a.key", caFile: "/c/ca.crt")
            spec.recovery.quorumLossMode = .automatic
            spec.recovery.quorumLossWaitFor = .seconds(1)
        }
        for _ in 0..<100 {
            var input = play.input
            input.observed.membership = nil
            for index in input.observed.probes.indices {
                input.observed.probes[index].status = nil
                input.observed.probes[index].failure = "the certificate has ended"
                input.observed.probes[index].isRefusal = true
            }
            let decision = decide(input)
            #expect(decision.action == nil && decision.restores.isEmpty)
            #expect(decision.blocked.contains { $0.reason.hasSuffix(": the certificate has ended") })
            (play.memory, play.cluster.status) = (decision.memory, decision.status)
            play.now = play.now + .seconds(5)
        }
        let isBack = play.run { $0.isSettled }
        #expect(isBack && play.actions.isEmpty)
    }
}
