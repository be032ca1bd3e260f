internal import CLITestSupport
internal import Resources
internal import Testing

@testable import Client
@testable internal import Platform

@Suite("describe host")
struct HostViewTests {
    private static func cluster() -> EtcdCluster {
        var cluster = Samples.cluster()
        for (index, host) in ["a", "b", "c"].enumerated() { cluster.status.members[index].host = host }
        return cluster
    }

    private static func lines(_ host: EtcdHost, _ clusters: [EtcdCluster] = []) -> [String] {
        HostView(host: host, clusters: clusters, events: [], now: Samples.now).lines()
    }

    @Test("A machine that answers, and one of whose members is there")
    func ready() {
        expectLines(
            Self.lines(Samples.host(), [Self.cluster()]),
            """
            Name           b
            State          Ready
            Cordoned       no
            Address        10.0.0.12:7302
            Version        0.1.0
            Last seen      now; responding since 2026-11-22T22:57:56Z (5m ago)
            Free           41 GiB
            Labels         disk=fast, zone=1
            Created        2026-11-22T21:02:56Z (120m ago)

            Members
              CLUSTER   MEMBER     ROLE       STATE   ENDPOINT
              orders    orders-2   Follower   Ready   http://127.0.0.1:40002

            Conditions
              TYPE          STATUS   SINCE   MESSAGE
              Ready         True     5m      its agent responds
              Schedulable   True     -       new members may be placed there

            Events
              none in the last hour
            """)
    }

    @Test("One that is lost, and one that takes no members, say so, and what to do")
    func others() {
        let lost = Self.lines(
            Samples.host {
                ($0.status.ready, $0.status.message) = (false, "no route to host")
                $0.metadata.deletionTimestamp = Samples.now
            })
        #expect(lost.contains("State          NotReady,Deleting"))
        #expect(lost.contains("Last seen      2026-11-22T22:57:56Z (5m ago)"))
        #expect(lost.contains("  the host itself last reported 1 member"))
        #expect(lost.contains("  Ready         False    5m      no route to host"))
        #expect(lost.contains("  Schedulable   False    -       it is being deleted"))
        let drained = Self.lines(Samples.host { ($0.spec.drain, $0.status.members) = (true, 0) })
        #expect(drained.contains { $0.hasPrefix("Cordoned       yes: ") && $0.hasSuffix("quorate uncordon b") })
        #expect(drained.contains("  none"))
    }
}
