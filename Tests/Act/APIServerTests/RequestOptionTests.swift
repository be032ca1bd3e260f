import Platform
import Resources
import Testing

@testable import APIServer

/// An option that is not understood is refused, since it might have changed the outcome.
@Suite struct RequestOptionTests {
    @Test(arguments: [
        "labelselector=a", "sendInitialEvents=true", "resourceVersionMatch=Exact",
        "resourceVersionMatch=Newest&resourceVersion=1", "resourceVersionMatch=Exact&resourceVersion=0", "limit=x", "limit=-1",
        "continue=x", "continue=0:a", "continue=5:a&resourceVersion=5",
        "includeObject=All", "fieldSelector=metadata.nam%3Da", "fieldSelector=spec%3Da", "fieldSelector=metadata.name",
        "labelSelector=a%20near%20(b)", "labelSelector=a%20b", "labelSelector=a%3Ex", "regarding=a", "force=true",
        "watch=true&sendInitialEvents=true", "watch=true&resourceVersionMatch=NotOlderThan",
        "watch=true&sendInitialEvents=true&resourceVersionMatch=Exact", "watch=true&continue=5:a",
    ]) func listsRefuse(_ query: String) async throws {
        try await QuietAPI.run { api in
            let reply = try await api.send("GET", "\(Server.clusters)?\(query)")
            #expect(reply.code == 400 && reply.json["kind"] == "Status", "\(reply.json)")
        }
    }

    @Test(arguments: [
        "pretty=true&timeout=10s&fieldManager=me", "limit=500&resourceVersion=0", "watch=false", "timeoutSeconds=5",
        "fieldSelector=metadata.name%3Dorders,metadata.namespace%3Ddefault", "labelSelector=a%20notin%20(b),!c", "limit=",
        "allowWatchBookmarks=false", "includeObject=Object", "_=1", "cacheBuster=x",
    ]) func listsTake(_ query: String) async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders"))
            let reply = try await api.send("GET", "\(Server.clusters)?\(query)")
            #expect(reply.code == 200 && reply.json["items"]?.sequence?.count == 1, "\(reply.json)")
        }
    }

    @Test func writesRefuseWhatTheyDoNotUnderstand() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders"))
            let before = try await api.cluster()
            let body = clusterText("orders", replicas: 5)
            let queries = [
                "fieldValidation=Loose", "force=true", "labelSelector=a", "fieldManager=a%07", "propagationPolicy=Background",
            ]
            for query in queries {
                #expect(try await api.send("PUT", "\(QuietAPI.orders)?\(query)", body).code == 400, "\(query)")
                #expect(try await api.send("PATCH", "\(QuietAPI.orders)?\(query)", body, type: QuietAPI.merge).code == 400)
            }
            #expect(try await api.cluster() == before)
        }
    }

    @Test func deletionsRefuseWhatTheyDoNotUnderstand() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders"))
            let before = try await api.cluster()
            for body in [
                #"{"propagationPolicy":"Orphan"}"#, #"{"propagationPolicy":"Foregruond"}"#, #"{"orphanDependents":true}"#,
                #"{"orphanDependents":false,"propagationPolicy":"Background"}"#, #"{"gracePeriodSeconds":-1}"#,
                #"{"gracePeriodSeconds":"now"}"#, #"{"preconditions":{"generation":1}}"#, #"{"preconditions":"uid"}"#,
                #"{"precondition":{"uid":"x"}}"#, #"{"kind":"EtcdCluster"}"#, "[]",
                #"{"ignoreStoreReadErrorWithClusterBreakingPotential":true}"#,
            ] {
                let reply = try await api.send("DELETE", QuietAPI.orders, body)
                #expect(reply.code == 400, "\(body): \(reply.json)")
            }
            for query in ["propagationPolicy=Orphan", "gracePeriodSeconds=soon", "resourceVersion=1", "force=true"] {
                #expect(try await api.send("DELETE", "\(QuietAPI.orders)?\(query)").code == 400, "\(query)")
            }
            for condition in [#""uid":"x""#, #""resourceVersion":"1""#] {
                #expect(try await api.send("DELETE", QuietAPI.orders, #"{"preconditions":{\#(condition)}}"#).code == 409)
            }
            #expect(try await api.cluster() == before)
            // As `kubectl delete --now --cascade=foreground` says it.
            let body = """
                {"kind":"DeleteOptions","apiVersion":"v1","gracePeriodSeconds":1,"propagationPolicy":"Foreground",
                "preconditions":{"uid":"\(before.metadata.uid)","resourceVersion":"\(before.metadata.resourceVersion)"}}
                """
            #expect(try await api.send("DELETE", QuietAPI.orders, body).code == 200)
            #expect(try await api.cluster().metadata.deletionTimestamp != nil)
        }
    }

    @Test func anIgnoredRequestIsAdmittedWithAWarning() async throws {
        try await QuietAPI.run { api in
            let text = clusterText("orders", metadata: #","annotations":{"requests.quorate.dev/restrat":"1"}"#)
            let reply = try await api.send("POST", Server.clusters, text)
            #expect(reply.code == 201 && reply.warning?.contains("the closest is requests.quorate.dev/restart") == true)
        }
    }

    /// They are kept nowhere: whoever wrote `lables` hears of it.
    @Test func unknownMetadataIsToldOf() async throws {
        try await QuietAPI.run { api in
            let text = clusterText("orders", metadata: #","lables":{"a":"b"}"#)
            let strict = try await api.send("POST", "\(Server.clusters)?fieldValidation=Strict", text)
            #expect(strict.code == 400 && strict.message.contains(#"unknown field "metadata.lables""#))
            #expect(try await api.send("POST", "\(Server.clusters)?fieldValidation=Ignore&dryRun=All", text).warning == nil)
            let reply = try await api.send("POST", Server.clusters, text)
            #expect(reply.code == 201 && reply.warning == #"unknown field "metadata.lables""#)
            let foreign = clusterText("b", metadata: #","generateName":"b","ownerReferences":[],"managedFields":[]"#)
            #expect(try await api.send("POST", "\(Server.clusters)?fieldValidation=Strict", foreign).code == 201)
        }
    }

    /// As client libraries write truth values.
    @Test(arguments: [
        ("true", true), ("True", true), ("1", true), ("", true), ("false", false), ("False", false), ("0", false),
    ])
    func flagsAreReadAsKubernetesDoes(_ text: String, _ isSet: Bool) throws {
        #expect(try APIRequest(method: "GET", target: "/x?watch=\(text)").isWatch == isSet)
    }

    @Test func patchesByOperations() throws {
        func apply(_ operations: String) throws -> String {
            let document = try Node.read(json: Array(#"{"a":{"b/c":[1,2]},"d":"x"}"#.utf8))
            let patch = try JSONPatch(try Node.read(json: Array(operations.utf8)))
            return String(decoding: try patch.applied(to: document).json(), as: UTF8.self)
        }
        #expect(
            try apply(
                #"[{"op":"test","path":"/a/b~1c/0","value":1},{"op":"add","path":"/a/b~1c/-","value":3},"#
                    + #"{"op":"remove","path":"/d"}]"#)
                == #"{"a":{"b/c":[1,2,3]}}"#)
        #expect(
            try apply(#"[{"op":"replace","path":"/a/b~1c/1","value":5},{"op":"move","from":"/d","path":"/a/e"}]"#)
                == #"{"a":{"b/c":[1,5],"e":"x"}}"#)
        #expect(try apply(#"[{"op":"copy","from":"/a/b~1c","path":"/d"}]"#) == #"{"a":{"b/c":[1,2]},"d":[1,2]}"#)
        for refused in [
            #"{"op":"add"}"#, #"[{"op":"grow","path":"/a"}]"#, #"[{"op":"add","path":"/a"}]"#, #"[{"op":"remove","path":"a"}]"#,
            #"[{"op":"remove","path":"/x"}]"#, #"[{"op":"add","path":"/x/y","value":1}]"#,
            #"[{"op":"add","path":"/a/b~1c/9","value":1}]"#, #"[{"op":"test","path":"/d","value":"y"}]"#,
            #"[{"op":"move","path":"/d"}]"#, #"[{"op":"replace","path":"/a/b~1c/-1","value":1}]"#,
        ] {
            #expect(throws: StatusError.self, "\(refused)") { try apply(refused) }
        }
        // Each copy doubles the document.
        let bomb = (0..<60).map { #"{"op":"copy","from":"","path":"/c\#($0)"}"# }.joined(separator: ",")
        #expect(throws: StatusError.self) { try apply("[\(bomb)]") }
    }
}
