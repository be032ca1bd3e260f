import TestSupport
import Testing

@testable import Workers

@Suite("The JSON of Restores")
struct RestoresGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let restoredData = #""{\"revision\":1,\"startRevision\":2,\"sources\":[\"a\"]}""#
        try golden(StagedData.Record.self, #"{"survivors": {"hasMajority": true}, "result": \#(restoredData)}"#)
    }
}
