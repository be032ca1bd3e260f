import Backups
import EtcdFiles
import Mutations
import Platform
import Store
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

    @Test("A native member finds the key index of the replay, and reads only the row of the bump")
    func indexCache() throws {
        let member = try AgedMember(seed: 1, steps: 150)
        let disk = member.disk
        var context = ReadContext()
        (context.indexCachePath, context.indexCacheBytes) = (InPlaceRestore.indexCache(in: "/staged"), 0)
        let request = RestoreRequest(from: [AgedMember.path], to: "/staged/work")
        let (file, report) = try Restore.materialize(request, context: context, disk: disk)
        try BuiltDatabase(path: file.path).keep(at: "/staged/kept.db", disk: disk)
        let restore = InPlaceRestore("/staged/kept.db", disk: disk)
        try restore.become(NewCluster(), startingAt: report.revision + 10, release: nil)

        let backend = try BoltBackend(BoltDatabase.open("\(restore.directory)/member/snap/db", disk: disk))
        let cache = StampedFile("\(restore.directory)/member/key-index", format: IndexImage.format, disk: disk)
        var store = try Store(backend: backend, image: cache.read(stamp: backend.committedStamp) { IndexImage(decoding: $0) })
        let (loadedRows, revision) = (store.counts.loadedRows, store.revision)
        #expect(loadedRows == 1 && revision == report.revision + 10)
        #expect(try AgedMember.keys(in: store) == member.truth)
        try store.finishCompaction()
        #expect(try Store(backend: backend).counts.loadedRows == member.truth.count + 1)
    }

    @Test("While its history is dropped, a crash at any step loses no key")
    func crashWhileDense() throws {
        let member = try AgedMember(seed: 1, steps: 150)
        let (file, report) = try Restore.materialize(RestoreRequest(from: [AgedMember.path], to: "/staging"), disk: member.disk)
        let bytes = try member.disk.contents(of: file.path)
        func become(on disk: SimulatedDisk) throws {
            try InPlaceRestore("/kept.db", disk: disk)
                .become(NewCluster(), startingAt: report.revision + 10, release: nil, dropsHistory: { _ in true })
        }
        for operations in 0..<1000 {
            let disk = SimulatedDisk(seed: 1)
            try disk.writeAndSync(bytes, to: "/kept.db")
            try disk.syncDirectory("/")
            disk.stop(after: disk.operationCount + operations)
            let isDone = (try? become(on: disk)) != nil
            for state in disk.crashStates() {
                try become(on: state.disk)
                let facts = try DatabaseSurvey.run(
                    try DatabaseSummary.open("/kept.db.part", disk: state.disk).file, disk: state.disk)
                #expect(facts.isSound && facts.rows == member.truth.count + 1, "after \(operations), \(state.kind)")
                #expect(try AgedMember.keys(at: "/kept.db.part", on: state.disk) == member.truth)
            }
            if isDone { return }
        }
        Issue.record("the restore never finished")
    }
}
