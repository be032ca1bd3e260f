import Platform
import TestSupport
import Testing

@testable import Backups

@Suite struct StoredTimeMarkTests {
    @Test func unconfirmedMarksAreReadAndWritten() throws {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/554bde1.times")
        let bytes = Array(TemporaryDirectory.readText(path).utf8)
        let marks = try TimeMarkText.read(bytes, of: path).marks
        #expect(marks.map(\.index) == [1, 2, 2, 3, 9])
        #expect(marks.map(\.isUnconfirmed) == [false, true, false, true, false])
        #expect(marks.confirmed.map(\.index) == [1, 2, 2, 9])
        let written: [UInt8] = marks.flatMap(TimeMarkText.line)
        #expect(written == bytes)
    }
}
