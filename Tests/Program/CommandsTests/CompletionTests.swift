internal import ArgumentParser
internal import CLITestSupport
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Resources
internal import Testing

@testable import Client
@testable internal import Commands
@testable import Platform

/// What a shell offers for names.
@Suite("Completions")
struct CompletionTests {
    private static func answer(_ request: FakeRequest) -> FakeAnswer {
        func list(_ objects: [[UInt8]]) -> FakeAnswer {
            .ok(#"{"kind":"List","items":[\#(objects.map { String(decoding: $0, as: UTF8.self) }.joined(separator: ","))]}"#)
        }
        let root = "/apis/quorate.dev/v1alpha1"
        var far = Samples.cluster("far")
        far.metadata.namespace = "other"
        return switch request.path {
        case "\(root)/etcdclusters": list([Samples.cluster().json(), far.json()])
        case "\(root)/namespaces/default/etcdclusters": list([Samples.cluster().json()])
        case "\(root)/namespaces/other/etcdclusters": list([far.json()])
        case "\(root)/namespaces/default/etcdrestores": list([Samples.restore().json()])
        default: .status(404, "NotFound", "not found")
        }
    }

    @Test("Names come from the controller that the line names, of the namespace and the kind in it")
    func names() async throws {
        try await FakeController.run(Self.answer) { controller, address in
            func offer(_ wanted: NamesOnOffer.Wanted, _ words: String...) -> [String] {
                let line = ["quorate", "--server", address.description] + words
                return NamesOnOffer(words: line, index: line.count - 1).names(wanted)
            }
            #expect(offer(.clusters, "") == ["orders"])
            #expect(offer(.clustersAndMembers, "") == ["orders", "orders-1", "orders-2", "orders-3"])
            #expect(offer(.clusters, "-n", "other", "") == ["far"])
            #expect(offer(.namespaces, "") == ["default", "other"])
            #expect(offer(.ofKind, "get", "er", "") == ["orders-1"])
            #expect(offer(.ofKind, "get", "es", "") == [])
            #expect(offer(.kinds(and: ["events"]), "er/") == ["er/orders-1"])
            #expect(offer(.kinds(and: ["events"]), "") == ResourceKind.allValueStrings + ["events"])
            #expect(offer(.kindsAndClusters, "").first == "orders")
            #expect(offer(.scenariosAndClusters, "") == DrillScenario.allCases.map(\.rawValue) + ["orders"])
            #expect(controller.requests.allSatisfy { $0.method == .GET })
        }
    }

    @Test("Words that bash has split at colons and equals signs are whole again")
    func splitWords() async throws {
        try await FakeController.run(Self.answer) { _, address in
            let port = address.description.split(separator: ":").last.map(String.init) ?? ""
            let words = ["quorate", "logs", "--server", "=", "127.0.0.1", ":", port, ""]
            #expect(NamesOnOffer(words: words, index: 7).names(.clusters) == ["orders"])
        }
    }

    @Test("The parser hands them to the shell, and a request that it does not know ends without a word")
    func parser() async throws {
        try await FakeController.run(Self.answer) { _, address in
            let words = ["quorate", "endpoints", "--server", address.description, ""]
            let request = ["---completion", "endpoints", "--", "positional@0", "4", "0"] + words
            let error = #expect(throws: (any Error).self) { _ = try Quorate.parseAsRoot(request) }
            let ending = Entry.ending(of: try #require(error), in: request)
            #expect(ending.status == .done && ending.text.hasPrefix("orders\n"), "\(ending.text)")
        }
        #expect(await Entry.run(["---completion", "nothing", "--", "positional@0", "0", "0"]) != .done)
    }

    @Test("Without a controller, and with one that does not answer, there are soon no names")
    func silence() async throws {
        #expect(NamesOnOffer.timeout < .milliseconds(500))
        func offer(_ address: String) -> [String] {
            NamesOnOffer(words: ["quorate", "logs", "--server", address, ""], index: 4).names(.clustersAndMembers)
        }
        #expect(offer("unix:/nowhere/quorate.sock") == [])
        #expect(offer("no address") == [])
        // It takes connections, and answers nothing.
        let bootstrap = ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
        let mute = try await bootstrap.bind(host: "127.0.0.1", port: 0).get()
        #expect(offer("127.0.0.1:\(mute.localAddress?.port ?? 0)") == [])
        try await mute.close().get()
    }
}
