import Platform
import Resources
import Testing

@Suite struct ExtraArgumentTests {
    @Test(arguments: ["cors=*", "-cors", "--", "--=x", "--cors *", "--cors=a\nb", "--Cors"])
    func notOneFlag(text: String) { #expect(ExtraArgument(text) == nil) }

    @Test(arguments: [
        "--data-dir=/x", "--initial-cluster-state=new", "--force-new-cluster", "--peer-cert-file=/x", "--max-txn-ops=1",
        "--experimental-watch-progress-notify-interval=1s", "--discovery-srv=x", "--log-outputs=/x", "--config-file=/x",
    ])
    func owned(text: String) { #expect(ExtraArgument(text)?.refusal != nil) }

    @Test(arguments: [
        ("--cors=*", true), ("--experimental-max-learners=2", true), ("--auth-token=jwt,priv-key=/x", false),
        ("--client-crl-file=/x", false), ("--listen-metrics-urls=unix://x", false), ("--flag-of-a-later-release", false),
    ])
    func fromAPI(text: String, isAllowed: Bool) throws {
        let argument = try #require(ExtraArgument(text))
        #expect(argument.refusal == nil && argument.isAllowedFromAPI == isAllowed)
    }

    @Test func portsOfFurtherMembers() {
        #expect(MemberPorts().next(besides: []) == MemberPorts(client: 2379, peer: 2380))
        #expect(MemberPorts().next(besides: [2379, 2579]) == MemberPorts(client: 2479, peer: 2480))
    }
}
