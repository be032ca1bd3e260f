internal import Resources
internal import Testing

@testable import Client
@testable internal import Platform

@Suite("Addresses, paths and kinds")
struct ControllerClientTests {
    @Test(
        "Kinds by all of their names",
        arguments: [
            ("ec", ResourceKind.cluster), ("etcdcluster", .cluster), ("etcdclusters", .cluster), ("EtcdCluster", .cluster),
            ("es", .snapshot),
            ("etcdsnapshots", .snapshot), ("er", .restore), ("EtcdRestore", .restore), ("pods", nil),
        ])
    func kinds(name: String, kind: ResourceKind?) {
        #expect(ResourceKind(argument: name) == kind)
    }

    @Test(
        "Where a controller is",
        arguments: [
            ("http://127.0.0.1:7300", "http://127.0.0.1:7300/x"), ("http://127.0.0.1:7300/", "http://127.0.0.1:7300/x"),
            ("127.0.0.1:7300", "http://127.0.0.1:7300/x"), ("localhost:7300", "http://localhost:7300/x"),
            ("[::1]:7300", "http://[::1]:7300/x"), ("/run/q.sock", "http+unix://%2Frun%2Fq.sock/x"),
            ("http+unix:///run/q s.sock", "http+unix://%2Frun%2Fq%20s.sock/x"),
            ("unix:/run/q s.sock", "http+unix://%2Frun%2Fq%20s.sock/x"),
            ("http+unix://%2Frun%2Fq.sock/", "http+unix://%2Frun%2Fq.sock/x"),
        ])
    func server(text: String, url: String) throws {
        let address = try ServerAddress(text)
        #expect(address.url("/x") == url)
        #expect(address.description == text)
    }

    @Test(
        "Where none is",
        arguments: [
            "", "127.0.0.1", "127.0.0.1:", "127.0.0.1:0", "127.0.0.1:70000", "127.0.0.1:+80", ":7300", "::1:7300",
            "/", "run/q.sock", "ftp://a", "http://", "http://a/b", "http://a b", "http+unix://", "http+unix:///", "unix:",
            "unix:/", "unix:run/q.sock", "http://127.0.0.1:99999", "https://[::1]:99999", "http://localhost:65536",
            "http://localhost:0", "http://localhost:99999999999999999999",
        ])
    func serverNowhere(text: String) {
        #expect(throws: CommandError.self) { try ServerAddress(text) }
    }

    @Test("Paths are shaped as Kubernetes shapes them")
    func paths() {
        #expect(ControllerClient.path("etcdclusters") == "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters")
        #expect(
            ControllerClient.path("etcdclusters", "a/b", "plan")
                == "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters/a%2Fb/plan")
    }

    @Test("A stream is cut into lines wherever it is cut into parts")
    func splitting() throws {
        let text = Array("a\n\nbc\nd".utf8)
        for cut in 0...text.count {
            var splitter = LineSplitter(limit: 10)
            let lines = try splitter.push(text[..<cut]) + splitter.push(text[cut...])
            #expect(lines == [[0x61], [0x62, 0x63]])
        }
        var splitter = LineSplitter(limit: 2)
        #expect(throws: CommandError.self) { try splitter.push([1, 2, 3]) }
    }
}
