internal import CLITestSupport
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

@testable internal import Commands

/// `report`: what is in the file, and above all what is not.
@Suite("Reports")
struct ReportTests {
    private static let clusters = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters"

    @Test("What hangs is given up")
    func timeout() async throws {
        let response = try await ReportCollector.limited(to: .seconds(60)) { 7 }
        #expect(response == 7)
        for limit in [Duration.milliseconds(1), .zero, .seconds(-1)] {
            await #expect(throws: CommandError.self) {
                try await ReportCollector.limited(to: limit) { try await Task.sleep(for: .seconds(3600)) }
            }
        }
    }

    private static func answer(_ request: FakeRequest) -> FakeAnswer {
        var cluster = Samples.cluster()
        // Nobody is asked but this controller.
        for place in cluster.status.members.indices { cluster.status.members[place].endpoint = "" }
        // Nor is a member that wants a certificate.
        cluster.status.members[0].endpoint = "https://127.0.0.1:1"
        let first = cluster.status.members[0].name
        cluster.metadata.annotations["kubectl.kubernetes.io/last-applied-configuration"] = "planted-value"
        var restore = Samples.restore()
        restore.spec.source.target = .beforeDelete("/app/customer/4711")
        let path = String(request.path.prefix { $0 != "?" })
        switch path {
        case "\(self.clusters)/orders": return .ok(cluster.json())
        case "\(self.clusters)/orders/log":
            return .ok(#"{"level":"info","msg":"started","key":"customer"}"# + "\n" + Samples.pem + "\n")
        case _ where path.hasSuffix("/etcdrestores"):
            return .ok(#"{"kind":"List","items":[\#(String(decoding: restore.json(), as: UTF8.self))]}"#)
        case _ where path.hasSuffix("/etcdsnapshots") || path.hasSuffix("/events"): return .ok(#"{"kind":"List","items":[]}"#)
        case "/metrics":
            return .ok(
                """
                quorate_leader 1
                quorate_cluster_quorate{cluster="orders",namespace="default"} 1
                quorate_member_figures_timestamp_seconds{cluster="orders",namespace="default",member="\(first)"} 1
                quorate_cluster_quorate{cluster="customer",namespace="default"} 1

                """)
        default: return .status(404, "NotFound", "there is no /app/customer/4711")
        }
    }

    @Test("The command writes one file with all that can be had, names the rest, and replaces nothing")
    func command() async throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/r.tar.gz"
        let (recorder, again) = (Recorder(), Recorder())
        try await FakeController.run(Self.answer) { controller, address in
            #expect(await recorder.run(["report", "orders", "--output", path], at: address) == .done, "\(recorder.notes)")
            #expect(await again.run(["report", "orders", "-o", path], at: address) == .usage)
            #expect(controller.requests.allSatisfy { $0.method == .GET })
        }
        #expect(again.notes.contains("it already exists"))
        // The controller has the figures of the one with TLS.
        #expect(!recorder.notes.contains("metrics/orders-1.txt") && recorder.notes.contains("metrics/orders-2.txt"))
        let names = try await Command.run("/usr/bin/tar", ["-tzf", path]).text.split(separator: "\n").map(String.init)
        for name in [
            "describe.txt", "cluster.yaml", "restores.yaml", "events.txt", "logs/orders-2.log", "logs/orders-2.previous.log",
            "metrics/controller.txt",
        ] {
            #expect(names.contains("report/\(name)"), "\(names)")
        }
        #expect(names.first == "report/README.txt")
        let text = try await Command.run("/usr/bin/tar", ["-xzOf", path]).text
        expectNothingPlanted(text)
        expectNothingPlanted(recorder.out + recorder.notes)
        #expect(text.contains("QuorumReached") && text.contains("quorate_leader 1") && text.contains("etcddrills: there is no"))
    }
}
