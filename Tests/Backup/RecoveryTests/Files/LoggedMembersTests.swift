import EtcdFiles
import Mutations
import Platform
import Recovery
import Testing

/// Members' rows as etcd 3.5.1 to 3.5.19 leave them: as they were when the member was added.
@Suite struct LoggedMembersTests {
    private static func made() throws -> Fabricated {
        let made = try Fabricated(seed: 11, steps: 30, applied: .max)
        let database = try BoltDatabase.open("\(made.path)/member/snap/db", disk: made.disk)
        let transaction = try database.begin()
        let row = #"{"id":7,"peerURLs":["http://old:2380"],"isLearner":true}"#
        try transaction.put(Array("7".utf8), Array(row.utf8), in: Array("members".utf8))
        try transaction.commit()
        try database.close()
        return made
    }

    @Test("inspect shows the members of the log, and tells of the rows")
    func inspected() throws {
        let made = try Self.made()
        let inspection = try Inspect.run(made.path, disk: made.disk)
        let member = MemberRecord(id: 7, name: "m", peerURLs: ["http://127.0.0.1:2380"])
        #expect(inspection.facts.database?.members == [member])
        #expect(inspection.isSound)
        #expect(inspection.findings.contains { !$0.isDamage && $0.what.contains("behind the WAL") })
    }

    @Test("Of a database alone, confState tells who votes")
    func alone() throws {
        let made = try Self.made()
        let inspection = try Inspect.run("\(made.path)/member/snap/db", disk: made.disk)
        let member = MemberRecord(id: 7, peerURLs: ["http://old:2380"])
        #expect(inspection.facts.database?.members == [member])
        #expect(inspection.isSound)
        #expect(inspection.findings.contains { !$0.isDamage && $0.what.contains("voters in confState") })
    }

    @Test("restore-files restores from them")
    func restored() throws {
        let made = try Self.made()
        let report = try Restore.run(RestoreRequest(from: [made.path], to: "/new", bump: .by(0)), disk: made.disk)
        #expect(report.index == 32)
        #expect(try Inspect.run("/new", disk: made.disk).isSound)
    }
}
