import EtcdWire
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("The addresses that clients use")
struct ClientAddressTests {
    @Test("A restore returns to the hosts that the cluster ran on")
    func restoreKeepsHosts() {
        var play = Play { spec in
            spec.runtime.hosts = HostsSpec()
            spec.tls = TLSSpec()
        }
        play.model.hosts = ["b", "c", "d"].map { Host(name: $0, labels: [:]) }
        #expect(play.run { $0.isSettled })
        play.model.hosts.append(Host(name: "a", labels: [:]))
        play.requestSnapshot("s")
        #expect(play.run { !$0.model.snapshots.isEmpty })
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
        #expect(play.run { $0.status.lastRestore != nil && $0.isSettled })
        #expect(play.model.nodes.compactMap(\.place.host).sorted() == ["b", "c", "d"])
    }

    @Test("Adding or removing a name reissues the certificates once, and restarts nothing")
    func extraNames() {
        var play = Play { $0.tls = TLSSpec() }
        #expect(play.run { $0.isSettled })
        for names in [["etcd.example.com"], []] {
            play.actions = []
            play.cluster.spec.tls?.dnsNames = names
            #expect(Planner.plan(play.input).steps.count == 1)
            play.step(for: .seconds(30))
            #expect(play.actionNames == ["IssueCertificates"])
            #expect(play.model.nodes.allSatisfy { $0.certificates?.extraNames == names })
        }
    }

    @Test("Unknown names cause one reissue, or a report if the certificate ends with its CA", arguments: [false, true])
    func unknownNames(endsWithAuthority: Bool) throws {
        var play = Play { $0.tls = TLSSpec() }
        #expect(play.run { $0.isSettled })
        var mark = try #require(play.model.nodes.first?.certificates)
        let ends = endsWithAuthority ? try #require(play.status.tls?.authorities.last?.ends) : mark.ends
        mark = MemberCertificates.Mark(authority: mark.authority, trust: mark.trust, ends: ends)
        for name in play.model.nodes.map(\.place.name) { play.model.change(name) { $0.certificates = mark } }
        play.actions = []
        play.cluster.spec.tls?.ipAddresses = ["10.0.0.100"]
        play.step(for: .seconds(30))
        #expect(play.actionNames == (endsWithAuthority ? [] : ["IssueCertificates"]))
        #expect(play.status.blocked.contains { $0.action == "IssueCertificates for orders-1" } == endsWithAuthority)
    }
}
