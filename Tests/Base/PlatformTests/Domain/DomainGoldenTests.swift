import TestSupport
import Testing

@testable import Platform

@Suite("The JSON of Domain")
struct DomainGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        try golden([EngineType].self, #"["Native", "Etcd"]"#)
        try golden(MemberPorts.self, #"{"client": 1, "peer": 1}"#)
        try golden(
            RestoredPoint.self, #"{"timelineID": "a", "entry": 1, "term": 2, "revision": 3, "digest": "b", "hashKV": 4}"#)
        let parent = #"{"clusterID":"a","raftIndex":1,"raftTerm":2,"revision":1,"digest":"b"}"#
        let origin = #"{"clusterID":"c","parent":\#(parent),"member":"m","peerURL":"http://h:1","token":"t","startRevision":2}"#
        let report = #"{"revision":1,"startRevision":2,"sources":["a"],"origin":\#(origin)}"#
        try golden(RestoredData.self, report.debugDescription)
    }
}
