internal import ObjectRecovery
internal import Platform
internal import Testing

@testable import Client

@Suite("The list of changed objects")
struct ChangesViewTests {
    private func lines(_ coverage: String) throws -> [String] {
        var request = ObjectRequest(.changes)
        request.since = Timestamp(seconds: 0)
        let json = #"{"groups": [], "totalGroups": 0, "objects": [], "totalObjects": 0, \#(coverage)}"#
        let report = try #require(ObjectJSON.decode(ChangeReport.self, Array(json.utf8)))
        return ObjectsView(request: request, style: Style(isColoured: false)).lines(report) { _ in "" }
    }

    @Test("An empty list speaks for the whole period only if all of it was read")
    func empty() throws {
        let period = #""period": {"firstRevision": 9, "lastRevision": 11}"#
        #expect(try self.lines(period) == ["No changes found since 1970-01-01T00:00:00Z."])
        #expect(
            try self.lines(period + #", "missingRevisions": [{"firstRevision": 2, "lastRevision": 8}]"#) == [
                "No changes found in the revisions that could be read (9 to 11).",
                "Changes may be missing: the period may include revisions that could not be read (2 to 8).",
            ])
    }
}
