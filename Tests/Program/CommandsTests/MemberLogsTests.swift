internal import ArgumentParser
internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import Testing

@testable import Client
@testable internal import Commands
@testable internal import Platform

/// `logs` and `get events`: what members wrote, and what happened.
@Suite("Logs and events")
struct MemberLogsTests {
    private static let clusters = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters"

    private static func event(_ object: String, _ reason: String, _ time: String, count: Int = 1) -> String {
        """
        {"apiVersion":"v1","kind":"Event","metadata":{"name":"\(reason.lowercased())","namespace":"default"},
        "involvedObject":{"kind":"EtcdCluster","name":"\(object)"},"type":"Normal","reason":"\(reason)",
        "message":"it did","firstTimestamp":"\(time)","lastTimestamp":"\(time)","count":\(count)}
        """
    }

    private static func answer(_ request: FakeRequest) -> FakeAnswer {
        let path = request.path.prefix { $0 != "?" }
        switch path {
        case self.clusters:
            return .ok(#"{"kind":"List","items":[\#(String(decoding: Samples.cluster().json(), as: UTF8.self))]}"#)
        case "\(self.clusters)/orders/log": return .ok(Array("a\nb \u{1F642}\n".utf8) + [0xFF, 0x0A])
        case "/api/v1/namespaces/default/events":
            let items = [
                self.event("orders", "Late", "2026-11-22T23:02:46Z"),
                self.event("orders", "Early", "2026-11-22T22:32:56Z", count: 3),
            ]
            return .ok(#"{"kind":"EventList","metadata":{"resourceVersion":"7"},"items":[\#(items.joined(separator: ","))]}"#)
        default: return .status(404, "NotFound", "not found")
        }
    }

    /// - Returns: Also the path that was asked for last.
    private static func run(
        _ arguments: String...
    ) async throws -> (status: CommandStatus, out: String, notes: String, path: String) {
        let recorder = Recorder()
        var (status, path) = (CommandStatus.failed, "")
        try await FakeController.run(self.answer) { controller, address in
            status = await recorder.run(arguments, at: address)
            path = controller.requests.last?.path ?? ""
            #expect(controller.requests.allSatisfy { $0.method == .GET })
        }
        return (status, recorder.out, recorder.notes, path)
    }

    @Test("A member's log, or that of all members of a cluster; bytes that are no text do not end it")
    func logs() async throws {
        let member = try await Self.run("logs", "orders-2")
        #expect(member.status == .done && member.out == "a\nb \u{1F642}\n\u{FFFD}\n")
        #expect(member.path == "\(Self.clusters)/orders/log?member=orders-2")
        for name in ["orders", "ec/orders"] { #expect(try await Self.run("logs", name).path == "\(Self.clusters)/orders/log") }
        let part = try await Self.run("logs", "orders-2", "-f", "--tail", "5", "--since", "2026-11-22T23:00:00Z")
        let query = "member=orders-2&follow=true&tailLines=5&sinceTime=2026-11-22T23%3A00%3A00Z"
        #expect(part.path == "\(Self.clusters)/orders/log?\(query)")
        #expect(try await Self.run("logs", "orders", "--previous").path == "\(Self.clusters)/orders/log?previous=true")
    }

    @Test("Who is not there gets a line with the nearest name")
    func wrongName() async throws {
        let near = try await Self.run("logs", "ordrs-2")
        #expect(near.status == .failed)
        #expect(near.notes == "error: there is no member or cluster \"ordrs-2\"; did you mean orders-2?\n")
        #expect(try await Self.run("logs", "payments").notes.contains("quorate get ec lists the clusters"))
        for line in [["es/a"], ["orders", "-f", "-p"], ["orders", "--tail=-2"], ["orders", "--since", "noon"], []] {
            #expect(throws: (any Error).self, "\(line)") { _ = try Quorate.parseAsRoot(["logs"] + line) }
        }
    }

    @Test("A warning of the controller is read as it was written")
    func warnings() {
        #expect(ControllerClient.text(ofWarning: #"299 - "no \"log\"""#) == #"no "log""#)
        #expect(ControllerClient.text(ofWarning: "what") == "what")
    }

    @Test("get events: the latest last, of one object, since a time")
    func events() async throws {
        let all = try await Self.run("get", "events")
        let rows = all.out.split(separator: "\n").map { $0.split(separator: " ", omittingEmptySubsequences: true) }
        #expect(all.status == .done && rows.count == 3, "\(all.out)")
        #expect(rows.dropFirst().map { $0[2] } == ["Early", "Late"])
        #expect(all.out.contains("30m") && all.out.contains("etcdcluster/orders") && all.out.contains("it did (x3)"))
        let late = try await Self.run("get", "ev", "orders", "--since", "2026-11-22T23:00:00Z")
        #expect(late.out.contains("Late") && !late.out.contains("Early"))
        #expect(late.path.hasSuffix("/events?fieldSelector=involvedObject.name%3Dorders"))
        let ofKind = try await Self.run("get", "events", "ec/orders", "-o", "json")
        #expect(ofKind.path.hasSuffix("involvedObject.name%3Dorders%2CinvolvedObject.kind%3DEtcdCluster"))
        #expect(try Node.read(json: Array(ofKind.out.utf8))["items"]?.sequence?.count == 2)
        let none = try await Self.run("get", "events", "--since", "2026-11-22T23:02:50Z")
        #expect(none.status == .done && none.out.isEmpty && none.notes.hasPrefix("No events found"))
        #expect(try await Self.run("get", "ec", "--since", "10m").status == .usage)
    }
}
