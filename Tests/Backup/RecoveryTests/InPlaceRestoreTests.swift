import Mutations
import Platform
import Testing

@testable import Recovery

@Suite("A built database gets its identity in place")
struct InPlaceRestoreTests {
    @Test("After a crash at any step, a second attempt gives the data of an ordinary restore")
    func crash() throws {
        for operations in 0..<1000 {
            let made = try Fabricated(seed: 1, steps: 10, applied: 0)
            let (file, _) = try Restore.materialize(RestoreRequest(from: [made.path], to: "/staging"), disk: made.disk)
            try BuiltDatabase(path: file.path).keep(at: "/kept.db", disk: made.disk)
            let ordinary = try Restore.run(RestoreRequest(from: ["/kept.db"], to: "/out"), disk: made.disk)
            let expected = try Verify.run("/out", disk: made.disk).hashKV
            let first = InPlaceRestore("/kept.db", disk: made.disk)
            let start = try first.revisions(lastSeen: 0, hasMajority: false).startRevision
            #expect(start == ordinary.startRevision)

            made.disk.stop(after: made.disk.operationCount + operations)
            let isDone = (try? first.become(NewCluster(token: "earlier"), startingAt: start, release: nil)) != nil
            for state in made.disk.crashStates() {
                let second = InPlaceRestore("/kept.db", disk: state.disk)
                try second.become(NewCluster(), startingAt: start, release: nil)
                let result = try Verify.run(second.directory, disk: state.disk)
                #expect(result.isSound && result.hashKV == expected, "after \(operations), \(state.kind)")
            }
            if isDone { return }
        }
        Issue.record("the restore never finished")
    }
}
