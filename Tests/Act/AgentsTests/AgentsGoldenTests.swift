import TestSupport
import Testing

@testable import Agents

@Suite("The JSON of Agents")
struct AgentsGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let restoredData = #""{\"revision\":1,\"startRevision\":2,\"sources\":[\"a\"]}""#
        try golden(
            ClusterSummary.self,
            """
            {"cluster": "a", "writtenAt": 1, "clusterID": "a", "sourceClusterID": "a", "restoreToken": "a", "members": ["a"]}
            """)
        try golden(
            [AgentCall].self,
            """
            [{"look": {}}, {"certify": {"certificate": "a"}}, {"dismiss": {}}, {"records": {}}, {"summaries": {}},
            {"checkEngine": {}}, {"members": {}}, {"strangers": {}}, {"removed": {}},
            {"clearRemoved": {"paths": ["a"]}}, {"found": {}}, {"takeOver": {"process": {"pid": 1, "program": "a", "name": "a",
            "dataDirectory": "a", "clientURLs": ["a"], "peerURLs": ["a"], "arguments": ["a"], "environment": {"a": "a"},
            "settings": {"a": "a"}}, "member": "a"}}, {"provision": {"member": "a", "security": {"clients": "clearText",
            "servesPeers": true, "clientFiles": {"issued": {"trust": "a"}}, "peerFiles": {"issued": {"trust": "a"}}}}},
            {"secure": {"member": "a", "certificates": {"server": "a", "peer": "a", "authorities": "a",
            "mark": {"authority": "a", "trust": "a", "endsAt": 1}}}}, {"start": {"member": "a",
            "options": {"clusterState": "new", "initialCluster": [{"name": "a", "peerURL": "a"}], "token": "a",
            "tuning": {"quota": 1, "heartbeatInterval": [0, 1000000000000000000], "electionTimeout": [0, 1000000000000000000],
            "snapshotCount": 1, "flags": []}}}}, {"stop": {"member": "a", "grace": [0, 1000000000000000000]}},
            {"retire": {"member": "a", "label": "a"}}, {"deleteData": {}}, {"release": {}},
            {"keep": {"record": {"cluster": "a", "uid": "a", "term": 1, "object": "a"}}},
            {"needsData": {"member": "a", "origin": {"source": "a", "token": "a"}}},
            {"receive": {"member": "a", "path": "a", "offset": 1, "isFirst": true}},
            {"fill": {"member": "a", "origin": {"source": "a", "token": "a"}, "report": \(restoredData)}},
            {"list": {"path": "a"}}, {"stat": {"path": "a"}}, {"read": {"path": "a", "offset": 1, "count": 1}},
            {"keyHash": {"member": "a"}}]
            """)
        try golden(
            AgentRequest.self,
            """
            {"term": 1, "cluster": {"name": "a", "namespace": "a", "uid": "a", "dataDirectory": "a", "host": "a",
            "usesHosts": true, "engine": {"type": "Native", "version": "a"}}, "call": {"look": {}}}
            """)
        try golden(Done.self, #"{}"#)
        try golden(
            MachineState.self,
            #"{"version": "a", "freeBytes": 1, "members": 1, "machine": "a", "publicKey": "a", "certificateEnds": 1}"#)
        try golden(
            DataNeed.self,
            #"{"isNeeded": true, "place": {"name": "a", "clientURL": "a", "peerURL": "a", "dataDirectory": "a"}}"#)
        try golden(FoundFile.self, #"{"isDirectory": true, "size": 1, "modified": {"nanoseconds": 1}}"#)
        try golden(
            MemberLocationsRecord.Contents.self,
            """
            {"host": "a", "cluster": "a", "members": [{"place": {"name": "a", "clientURL": "a", "peerURL": "a",
            "dataDirectory": "a"}, "data": "empty", "isUnseen": true}]}
            """)
        try golden(
            JoinRequest.self,
            #"{"token": "a", "name": "a", "host": "a", "port": 1, "labels": {"a": "a"}, "publicKey": "a", "machine": "a"}"#)
        try golden(JoinResponse.self, #"{"certificate": "a", "authority": "a", "host": "a", "remark": "a"}"#)
    }
}
