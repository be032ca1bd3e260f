@testable import ClusterModel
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

    @Test("An older agent that does not store the names causes no loop, and is reported", arguments: [[], ["10.0.0.100"]])
    func olderAgent(addresses: [String]) {
        var play = Play { $0.tls = TLSSpec() }
        #expect(play.run { $0.isSettled })
        for _ in 0..<20 {
            play.now = play.now + .seconds(33)
            play.step()
        }
        play.actions = []
        play.cluster.spec.tls?.ipAddresses = addresses
        for _ in 0..<10 {
            play.model.change("orders-1") { $0.certificates?.extraNames = nil }
            play.step()
        }
        #expect(play.actionNames == (addresses.isEmpty ? [] : ["IssueCertificates"]))
        #expect(play.status.blocked.map(\.action) == (addresses.isEmpty ? [] : ["IssueCertificates for orders-1"]))
    }
}
