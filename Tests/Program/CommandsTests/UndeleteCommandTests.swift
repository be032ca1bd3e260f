internal import NIOHTTP1
internal import Platform
internal import Resources
internal import Testing

@testable internal import Commands

@Suite("restore --prefix")
struct UndeleteCommandTests {
    private static let path = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters/orders/undelete"

    private static func answer(_ news: [UndeleteEvent]) -> FakeAnswer {
        .ok(Array(news.map { $0.json() + [0x0A] }.joined()))
    }

    private static func key(_ name: String, _ fate: UndeleteKey.Fate, deletedAt: Int64? = 104) -> UndeleteEvent {
        .key(UndeleteKey(key: name, fate: fate, size: 2048, revision: 9, deletedAt: deletedAt))
    }

    private static func findings(_ list: String) -> UndeleteEvent {
        var findings = UndeleteFindings(revision: 103, seenRevision: 120, list: list)
        (findings.changed, findings.deletedBefore, findings.lastDeletedBefore) = (3, 2, 99)
        return .findings(findings)
    }

    private static let question = ["restore", "orders", "--prefix", "/o/", "--before-delete", "/o/it's"]

    @Test("It lists every key, and ends with 3 and the command that writes just these")
    func list() async throws {
        let news: [UndeleteEvent] = [
            .note("waiting for the WAL archive"), Self.key("/o/1", .comesBack), Self.key("/o/2", .comesBack, deletedAt: 110),
            Self.key("/o/3", .writtenAgain), Self.key("/o/4", .leaseEnded), Self.findings("abc"),
        ]
        try await FakeController.run { _ in
            Self.answer(news)
        } _: { controller, address in
            let shown = Recorder()
            #expect(await shown.run(Self.question, at: address) == .unsafe)
            for words in [
                "/o/1          2 KiB   revision 9   revision 104", "2 keys to restore, 4 KiB in total", "--deleted-until 104",
                "written again after they were deleted:\n  /o/3", "--ended-leases", "3 changed keys", "--to-revision 98",
            ] {
                #expect(shown.out.contains(words), "\(words): \(shown.out)")
            }
            #expect(shown.notes.contains("waiting for the WAL archive"))
            #expect(
                shown.notes.hasSuffix(
                    #"quorate restore orders --prefix /o/ --before-delete '/o/it'\''s' --approve --plan abc"# + "\n"))
            let request = try #require(controller.requests.first)
            #expect(controller.requests.count == 1 && request.path == Self.path && request.method == .POST)
            let order = try UndeleteRequest(json: request.body)
            #expect(order == UndeleteRequest(prefix: "/o/", target: .beforeDelete("/o/it's")))
        }
    }

    @Test("Approved, it reports what came back, what was left, and what failed")
    func approved() async throws {
        var result = UndeleteResult()
        (result.back, result.changedMeanwhile) = (5, 1)
        var news = [Self.findings("abc"), Self.key("/o/7", .changedMeanwhile), .result(result)]
        try await FakeController.run { [news] _ in
            Self.answer(news)
        } _: { controller, address in
            let done = Recorder()
            #expect(await done.run(Self.question + ["--approve", "--plan", "abc"], at: address) == .done)
            #expect(
                done.out.contains("restored: 5 keys\nskipped, because they were written in the meantime:\n  /o/7\n"),
                "\(done.out)")
            let order = try UndeleteRequest(json: try #require(controller.requests.first).body)
            #expect(order.isApproved && order.list == "abc")
        }
        (result.untried, result.stopped) = (4, "etcdserver: mvcc: database space exceeded")
        news[2] = .result(result)
        try await FakeController.run { [news] _ in
            Self.answer(news)
        } _: { _, address in
            let stopped = Recorder()
            #expect(await stopped.run(Self.question + ["--approve"], at: address) == .failed)
            #expect(stopped.notes.contains("4 keys not written: etcdserver: mvcc: database space exceeded"))
        }
    }

    @Test("Keys that a check holds back are listed with the reason, and fail the command")
    func heldBack() async throws {
        var key = UndeleteKey(key: "/o/1", fate: .failed, size: 1, revision: 9)
        key.reason = "namespaces/shop is terminating"
        try await FakeController.run { [key] _ in
            Self.answer([.key(key), Self.findings("")])
        } _: { controller, address in
            let held = Recorder()
            let flags = ["--approve", "--skip-check", "owner", "--allow-unused-key"]
            #expect(await held.run(Self.question + flags, at: address) == .failed)
            #expect(held.out.contains("Held back, because namespaces/shop is terminating:\n  /o/1"), "\(held.out)")
            let order = try UndeleteRequest(json: try #require(controller.requests.first).body)
            #expect(order.skippedChecks == ["owner", "encryption"])
        }
    }

    @Test(
        "How it ends",
        arguments: [
            ([], .failed, "was lost; run the same command"),
            ([UndeleteCommandTests.findings("")], .done, ""),
            ([UndeleteCommandTests.findings("abc")], .failed, "was lost; run the same command"),
            ([.failure("no member answers")], .failed, "no member answers"),
            (
                [UndeleteCommandTests.findings("def"), .failure("the list has changed", isRefusal: true)], .unsafe,
                "--approve --plan def"
            ),
        ] as [([UndeleteEvent], CommandStatus, String)])
    func ends(_ news: [UndeleteEvent], _ status: CommandStatus, _ words: String) async throws {
        try await FakeController.run { _ in
            Self.answer(news)
        } _: { _, address in
            let command = Recorder()
            #expect(await command.run(Self.question + ["--approve"], at: address) == status)
            #expect(words.isEmpty ? command.notes.isEmpty : command.notes.contains(words), "\(command.notes)")
        }
    }
}
