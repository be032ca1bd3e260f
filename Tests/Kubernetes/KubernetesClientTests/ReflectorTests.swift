import FakeKubernetes
import KubernetesClient
import Platform
import TestSupport
import Testing

@Suite("Lists, and then watches", .timeLimit(.minutes(5)))
struct ReflectorTests {
    /// `+a` for a change of `a`, `-a` for its deletion, `=a,b` for a list.
    private func words(_ change: Reflector.Change) -> String {
        func name(_ object: Node) -> String { object["metadata"]?["name"]?.string ?? "?" }
        return switch change {
        case .listed(let objects): "=" + objects.map(name).joined(separator: ",")
        case .changed(let object): "+" + name(object)
        case .deleted(let object): "-" + name(object)
        }
    }

    private func run(_ connection: any KubernetesConnection, _ kind: KubernetesKind) -> (Task<Void, Never>, Told<String>) {
        let (clock, told) = (TestClock.skippingSleeps(), Told<String>())
        let reflector = Reflector(
            KubernetesClient(connection, clock: clock), kind, namespace: "default", clock: clock, log: { _ in })
        return (Task { await reflector.run { told.tell.yield(self.words($0)) } }, told)
    }

    @Test("What is there comes first, then each change once, and no second list")
    func changes() async {
        let server = FakeKubernetes(clock: TestClock.skippingSleeps())
        server.create(.secret, named("a"))
        let (task, told) = self.run(server, .secret)
        var words = told.stream.makeAsyncIterator()
        #expect(await words.next() == "=a")
        server.create(.secret, named("b"))
        #expect(await words.next() == "+b")
        server.merge(.secret, "default", "a", .mapping(["metadata": .mapping(["labels": .mapping(["x": "y"])])]))
        #expect(await words.next() == "+a")
        server.delete(.secret, "default", "b")
        #expect(await words.next() == "-b")
        task.cancel()
        await task.value
        #expect(server.requests.map { $0.query["watch"] } == [nil, "1"])
    }

    @Test("Watches that end go on where they ended; after 410 all is listed again")
    func ends() async {
        func list(_ name: String, _ version: Int) -> ScriptedServer.Answer {
            answer(200, #"{"metadata":{"resourceVersion":"\#(version)"},"items":[{"metadata":{"name":"\#(name)"}}]}"#)
        }
        func event(_ name: String, _ version: Int) -> String {
            #"{"type":"MODIFIED","object":{"metadata":{"name":"\#(name)","resourceVersion":"\#(version)"}}}"#
        }
        let server = ScriptedServer(
            [list("a", 1), list("z", 9)],
            watches: [
                ([event("a", 2)], nil), ([event("b", 3)], KubernetesError(.unavailable, "it closed the connection")),
                ([], KubernetesError(.gone, "too old")), ([event("c", 10)], nil),
            ])
        let (task, told) = self.run(server, .pod)
        var words = told.stream.makeAsyncIterator()
        for expected in ["=a", "+a", "+b", "=z", "+c"] { #expect(await words.next() == expected) }
        task.cancel()
        await task.value
        #expect(server.requests.prefix(6).map { $0.query["resourceVersion"] } == [nil, "1", "2", "3", nil, "9"])
    }
}
