import Platform
import Resources
import Testing

@testable import APIServer

/// Watches of lists, by the rules that Kubernetes' clients count on.
@Suite struct WatchTests {
    private static let streaming = "&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"

    private static func label(_ api: QuietAPI, _ name: String, _ team: String) async throws {
        let patch = #"{"metadata":{"labels":{"team":"\#(team)"}}}"#
        try await api.send("PATCH", "\(Server.clusters)/\(name)", patch, type: QuietAPI.merge)
    }

    @Test func aStreamedListEndsWithABookmark() async throws {
        try await QuietAPI.run { api in
            for name in ["a", "b"] { try await api.send("POST", Server.clusters, clusterText(name)) }
            let version = try await api.send("GET", Server.clusters).json.text(at: ["metadata", "resourceVersion"])
            let lines = try await api.watch(Self.streaming, lines: 4) { count in
                if count == 3 { try await api.send("POST", Server.clusters, clusterText("c")) }
            }
            #expect(lines.map(\.line) == ["ADDED a", "ADDED b", "BOOKMARK ", "ADDED c"])
            let metadata = try #require(lines[2].object["metadata"])
            #expect(metadata["annotations"]?["k8s.io/initial-events-end"] == "true")
            #expect(metadata["resourceVersion"]?.string == version && lines[2].object["kind"] == "EtcdCluster")
        }
    }

    @Test func anEmptyListHasItsBookmarkToo() async throws {
        try await QuietAPI.run { api in
            let lines = try await api.watch(Self.streaming, lines: 1)
            #expect(lines.map(\.line) == ["BOOKMARK "])
        }
    }

    @Test func nothingIsToldFirstWhereThatIsNotWanted() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("a"))
            let query = "&sendInitialEvents=false&resourceVersionMatch=NotOlderThan"
            let lines = try await api.watch(query, lines: 1) { _ in
                try await api.send("POST", Server.clusters, clusterText("b"))
            }
            #expect(lines.map(\.line) == ["ADDED b"])
        }
    }

    /// To a client with a selector, what no longer matches is gone.
    @Test func selectorsDecideWhatAChangeIs() async throws {
        try await QuietAPI.run { api in
            for name in ["a", "b"] { try await api.send("POST", Server.clusters, clusterText(name)) }
            try await Self.label(api, "a", "x")
            let lines = try await api.watch("&labelSelector=team%3Dx", lines: 5) { count in
                switch count {
                case 1: try await Self.label(api, "b", "x")
                case 2:
                    let text = clusterText("b", replicas: 5, metadata: #","labels":{"team":"x"}"#)
                    try await api.send("PUT", "\(Server.clusters)/b", text)
                case 3:
                    try await Self.label(api, "a", "y")
                    // Nobody here hears of these.
                    try await Self.label(api, "a", "z")
                    try await api.send("POST", Server.clusters, clusterText("c"))
                    try await Self.label(api, "a", "x")
                default: break
                }
            }
            #expect(lines.map(\.line) == ["ADDED a", "ADDED b", "MODIFIED b", "DELETED a", "ADDED a"])
            #expect(lines[3].object["metadata"]?["labels"]?["team"] == "x", "as it was while it matched")
            let versions = lines.compactMap { $0.object.text(at: ["metadata", "resourceVersion"]).flatMap { Int($0) } }
            #expect(versions.count == 5 && versions[3] > versions[2] && versions[4] > versions[3])
        }
    }

    @Test func fieldsAreWatchedLikeLabels() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("a", replicas: 5))
            let lines = try await api.watch("&fieldSelector=spec.replicas%3D5", lines: 2) { count in
                if count == 1 { try await api.send("PUT", "\(Server.clusters)/a", clusterText("a", replicas: 3)) }
            }
            #expect(lines.map(\.line) == ["ADDED a", "DELETED a"])
        }
    }

    @Test func listsComeInPages() async throws {
        try await QuietAPI.run { api in
            for name in ["a", "b", "c"] { try await api.send("POST", Server.clusters, clusterText(name)) }
            let first = try await api.send("GET", "\(Server.clusters)?limit=2").json
            let rest = try #require(first.text(at: ["metadata", "continue"]))
            #expect(first["items"]?.sequence?.count == 2)
            try await api.send("POST", Server.clusters, clusterText("d"))
            let second = try await api.send("GET", "\(Server.clusters)?limit=2&continue=\(rest)").json
            #expect(
                second["items"]?.sequence?.compactMap { $0.text(at: ["metadata", "name"]) } == ["c"], "all of one revision")
            #expect(second["metadata"]?["continue"] == nil)
            #expect(second.text(at: ["metadata", "resourceVersion"]) == first.text(at: ["metadata", "resourceVersion"]))
            let version = try #require(first.text(at: ["metadata", "resourceVersion"]))
            func count(_ query: String) async throws -> Int? {
                let list = try await api.send("GET", "\(Server.clusters)?resourceVersion=\(version)\(query)")
                return list.json["items"]?.sequence?.count
            }
            #expect(try await count("&resourceVersionMatch=Exact") == 3)
            #expect(try await count("&resourceVersionMatch=NotOlderThan") == 4)
            #expect(try await count("") == 4)
            let future = try await api.send("GET", "\(Server.clusters)?resourceVersion=999999")
            #expect(future.code == 504 && future.json["details"]?["causes"]?[0]?["reason"] == "ResourceVersionTooLarge")
        }
    }
}
