import TestSupport
import Testing

@testable import StateStore

@Suite("The JSON of StateStore")
struct StateStoreGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let authorityRecordEntry = try golden(
            AuthorityRecord.Entry.self,
            #"{"certificate": "a", "key": [1], "signsSince": 1, "neededUntil": 1, "isAdopted": true}"#)
        let authorityRecordClient = try golden(
            AuthorityRecord.Client.self, #"{"id": "a", "name": "a", "issuedAt": 1, "ends": 1}"#)
        try golden(
            AuthorityRecord.Contents.self,
            """
            {"cluster": "a", "authorities": [\(authorityRecordEntry)], "passwords": [[1]], "identity": [1], "earlierTerm": 1,
            "clients": [\(authorityRecordClient)]}
            """)
    }
}
