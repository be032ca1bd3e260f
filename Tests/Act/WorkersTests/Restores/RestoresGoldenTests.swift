import TestSupport
import Testing

@testable import Workers

@Suite("The JSON of Restores")
struct RestoresGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let restoredData = #""{\"revision\":1,\"startRevision\":2,\"sources\":[\"a\"]}""#
        let point = #"{"timelineID": "a", "entry": 1, "term": 2, "revision": 3, "digest": "b", "hashKV": 4}"#
        try golden(
            StagedData.Record.self, #"{"survivors": {"hasMajority": true}, "result": \#(restoredData), "point": \#(point)}"#)
    }
}
