import Mutations
import Platform
import Recovery
import Testing

/// What a path is, is told by what is in it.
@Suite struct SourceTests {
    private static func copy(_ from: String, to path: String, _ disk: SimulatedDisk) throws {
        let file = try disk.open(path, .createNew)
        try file.write(disk.contents(of: from), at: 0)
        try file.close()
    }

    @Test("A snapshot may have any name", arguments: ["my.snap", "0000000000000000-0000000000000000.wal", "backup"])
    func anyName(name: String) throws {
        let made = try Fabricated(seed: 5, steps: 30, applied: .max)
        try Self.copy("\(made.path)/member/snap/db", to: "/\(name)", made.disk)
        #expect(try RecoverySource.open("/\(name)", disk: made.disk).kind == .database)
        #expect(try Verify.run("/\(name)", disk: made.disk).isSound)
    }

    @Test("A member's log that lies elsewhere is missed, and named")
    func logElsewhere() throws {
        let made = try Fabricated(seed: 6, steps: 60, applied: 20)
        let log = "\(made.path)/member/wal"
        try made.disk.makeDirectory("/log")
        for name in try made.disk.list(log) { try made.disk.rename("\(log)/\(name)", to: "/log/\(name)") }
        try made.disk.remove(log)
        #expect(try !Verify.run(made.path, disk: made.disk).isSound)
        let error = #expect(throws: RecoveryError.self) {
            try Restore.run(RestoreRequest(from: [made.path], to: "/new", bump: .by(0)), disk: made.disk)
        }
        #expect(error?.code == .refused && error?.what.contains("--wal-dir") == true)
        let whole = try Restore.run(RestoreRequest(from: [made.path, "/log"], to: "/new", bump: .by(0)), disk: made.disk)
        #expect(whole.index == 62)
        let database = "\(made.path)/member/snap/db"
        let part = try Restore.run(RestoreRequest(from: [database], to: "/part", bump: .by(0)), disk: made.disk)
        #expect(part.index == 20)
    }
}
