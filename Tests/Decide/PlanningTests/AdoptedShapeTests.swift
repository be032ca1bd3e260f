import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("An adoption keeps what the cluster has")
struct AdoptedShapeTests {
    /// Three members of etcd, each on its own host, and a spec as admission completes it.
    private static func input(hosts: Int = 0, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> DecisionInput {
        var play = Play.adopting(3, isApproved: true, change)
        play.cluster.completeAdoptedEngine(from: nil)
        play.model.changeForeign { agreement in
            for index in agreement.entries.indices { agreement.entries[index].peerURLs = ["http://10.0.0.\(index + 5):2380"] }
        }
        var input = play.input
        input.observed.hosts = (0..<hosts).map { Host(name: "host-\($0)") }
        return input
    }

    /// Why the adoption does not begin, and what would let it; nil if it begins.
    private static func refusal(_ input: DecisionInput) -> String? {
        let decision = decide(input)
        return decision.status.adoption != nil ? nil : decision.blocked.map { "\($0.reason): \($0.unblockedWhen)" }.joined()
    }

    /// The processes behind the old members, as their hosts report them.
    private static func found(_ input: DecisionInput, _ change: (inout FoundProcess, Int) -> Void) -> [FoundProcess] {
        (input.observed.adopted?.members ?? []).enumerated().map { index, member in
            var process = FoundProcess(
                pid: 1, program: "/usr/bin/etcd", version: nil, name: member.entry.name, dataDirectory: "/var/lib/etcd",
                clientURLs: [], peerURLs: member.entry.peerURLs)
            change(&process, index)
            return process
        }
    }

    @Test("Members of three hosts are not put on fewer, unless spec.replicas asks for it")
    func hosts() {
        #expect(Self.refusal(Self.input())?.contains("it runs on 3 hosts, but only one host") == true)
        #expect(Self.refusal(Self.input { $0.runtime.process.host = "10.0.0.9" })?.contains("spec.replicas is 1") == true)
        #expect(Self.refusal(Self.input { $0.replicas = 1 }) == nil)
        #expect(Self.refusal(Self.input(hosts: 2) { $0.runtime.hosts = HostsSpec() })?.contains("only 2 hosts") == true)
        #expect(Self.refusal(Self.input(hosts: 3) { $0.runtime.hosts = HostsSpec() }) == nil)
        var local = Self.input()
        local.observed.found = Self.found(local) { _, _ in }
        #expect(Self.refusal(local) == nil, "one host with three addresses")
    }

    @Test("Revoked clients are not admitted again, unless the spec names the flag")
    func restrictions() {
        func refusal(_ value: String, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> String? {
            var input = Self.input(hosts: 0, change)
            input.observed.found = Self.found(input) { process, _ in process.settings["client-crl-file"] = value }
            return Self.refusal(input)
        }
        #expect(refusal("/etc/etcd/revoked.crl")?.contains("its members have --client-crl-file") == true)
        #expect(refusal("/etc/etcd/revoked.crl") { $0.options.extraArgs = ["--client-crl-file="] } == nil)
        #expect(refusal("/etc/etcd/revoked.crl") { $0.bootstrap?.adopt?.inPlace = true } == nil)
        #expect(refusal("") == nil)
    }

    @Test("The defaults neither remove members nor upgrade etcd")
    func defaults() {
        #expect(Self.refusal(Play.adopting(5).input)?.contains("spec.replicas is 5") == true)
        #expect(Self.refusal(Play.adopting(5, replicas: 5).input) == nil)
        var play = Play.adopting(3) { $0.engine.type = .etcd }
        for index in play.model.nodes.indices { play.model.nodes[index].release = "3.4.23" }
        #expect(Self.refusal(play.input)?.contains("spec.engine.version is 3.4") == true)
        play.cluster.spec.engine.version = "3.4"
        #expect(Self.refusal(play.input) == nil)
    }

    @Test("In pods, the spec needs the old image and user, and as many nodes")
    func pods() {
        func refusal(nodes: Int = 3, user: Int = 0, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> String? {
            var input = Self.input(hosts: nodes) { spec in
                spec.runtime.kubernetes = KubernetesRuntimeSpec()
                change(&spec)
            }
            input.observed.found = Self.found(input) { process, index in
                process.pod = FoundPod()
                process.pod?.image = "etcd:3.5.21"
                process.pod?.nodeName = "host-\(index)"
                process.pod?.runAsUser = user
            }
            return Self.refusal(input)
        }
        #expect(refusal()?.contains("runtime.kubernetes.image: etcd:3.5.21") == true)
        #expect(refusal { $0.runtime.kubernetes?.image = "etcd:3.5.21" } == nil)
        #expect(refusal { $0.engine.type = .native } == nil)
        #expect(refusal(user: 1001) { $0.engine.type = .native }?.contains("runAsUser: 1001") == true)
        #expect(refusal(nodes: 1) { $0.engine.type = .native }?.contains("3 nodes, but only one node") == true)
        #expect(refusal(nodes: 0) { $0.engine.type = .native } == nil, "the operator may not list nodes")
    }

    @Test("The plan names the engine, the hosts, the user and the risk of each removal")
    func plan() {
        var input = Play.adopting(3) { $0.engine.type = .native }.input
        input.observed.found = Self.found(input) { process, _ in (process.uid, process.successorUID) = (110, 998) }
        let plan = Planner.plan(input)
        let removals = plan.steps.filter { $0.action.hasPrefix("RemoveMember") }
        #expect(removals.map(\.risk) == [.memberRemoval, .memberRemoval, .memberRemoval])
        for text in [
            "risk is MemberRemoval", "3 members on one host", "native engine instead of etcd", "uid 998 instead of uid 110",
        ] {
            #expect(plan.summary.contains(text), "\(plan.summary)")
        }
    }
}
