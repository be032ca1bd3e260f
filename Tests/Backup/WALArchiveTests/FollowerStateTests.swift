import Backups
import EtcdWire
import Platform
import Testing

@testable import WALArchive

@Suite("The state machines of the WAL follower")
struct FollowerStateTests {
    private let now = Timestamp(seconds: 1_800_000_000)
    private let location = ArchiveLocation(clusterID: 1, base: 0)

    private func comparison(after revision: Int64) -> WatchComparison {
        var comparison = WatchComparison()
        comparison.archiveCaughtUp()
        comparison.begin(after: revision)
        return comparison
    }

    private func progress(clusterID: UInt64 = 1, index: UInt64, commit: UInt64) -> LogArchiver.Progress {
        LogArchiver.Progress(
            directory: "", clusterID: clusterID, openedAt: self.now, base: LogPosition(index: 0, term: 0),
            position: LogPosition(index: index, term: 1), commit: commit, entries: [], caughtUpAt: self.now)
    }

    @Test("A comparison waits for the archive, and needs a new revision after a cancelled watch")
    func comparisonStates() {
        var comparison = self.comparison(after: 5)
        #expect(comparison.covers(6) && !comparison.covers(5))
        let ends = comparison.receive(WatchResponse(canceled: true), at: self.now)
        #expect(ends && comparison.state == .needsRevision)
        comparison.reset()
        comparison.begin(after: 9)
        let revision = comparison.nextWatch(newestEntry: 9)
        #expect(revision == nil && comparison.state == .catchingUp)
    }

    @Test("A watch ends with the last fragment of the revision that it began at")
    func fragments() {
        var (comparison, event) = (self.comparison(after: 5), WatchEvent())
        event.kv.modRevision = 6
        let responses = [
            WatchResponse(header: ResponseHeader(revision: 6), created: true), WatchResponse(fragment: true, events: [event]),
            WatchResponse(events: [event]),
        ]
        let ends = responses.map { comparison.receive($0, at: self.now) }
        #expect(ends == [false, false, true] && comparison.state == .comparing(start: 5, next: 7))
    }

    @Test("An idle cluster is watched rarely, and at once after a new entry", arguments: [true, false])
    func idleWatches(isIdle: Bool) {
        var comparison = self.comparison(after: 5)
        _ = comparison.nextWatch(newestEntry: 9)
        _ = comparison.receive(WatchResponse(header: ResponseHeader(revision: 5), created: true), at: self.now)
        let revisions = (0...30).map { _ in comparison.nextWatch(newestEntry: isIdle ? 9 : 10) }
        #expect(revisions.firstIndex(of: 6) == (isIdle ? 30 : 0))
    }

    @Test("Only a host with a spool archives while the store is down", arguments: [true, false])
    func preparation(hasSpool: Bool) {
        var upload = UploadState(store: "/store", spool: "/spool")
        let isChanged = upload.prepared(.failure(ArchiveError("down")), hasSpool: hasSpool, at: self.now)
        #expect(!isChanged && upload.phase == (hasSpool ? .uploading : .preparing))
    }

    @Test("An upload prunes the spool, and only a conflict closes the archiver")
    func uploads() {
        var upload = UploadState(store: "/store", spool: "/spool")
        _ = upload.prepared(.success(nil), hasSpool: true, at: self.now)
        let results: [Result<ArchiveSender.Delivery, ArchiveError>] = [
            .success(.init(end: ArchiveEnd(location: self.location, index: 9), safe: (self.location, through: 4))),
            .failure(ArchiveError("down")), .failure(ArchiveError("another writer", isConflict: true)),
        ]
        let actions = results.map { result in upload.uploaded(result, at: self.now) { _, _ in false } }
        #expect(actions == [.prune(self.location, through: 4), nil, .closeArchiver])
        #expect(upload.phase == .preparing && upload.stored == nil)
    }

    @Test("Rounds without space back off, and the pause lasts until the archive has caught up")
    func fullSpool() {
        var (spool, error) = (SpoolState(), ArchiveError("full"))
        error.isOutOfSpace = true
        let delays = (0..<6).map { _ in spool.roundFailed(error, at: self.now) }
        #expect(delays[0] < delays[5] && delays[5] == .seconds(8))
        for index in [5, 9] as [UInt64] {
            _ = spool.roundSucceeded(self.progress(index: index, commit: 9), spooled: nil)
            #expect(spool.pause.isActive == (index < 9) && spool.observation?.failure == nil)
        }
    }

    @Test("A disagreement is reported until another cluster is archived", arguments: [1, 2] as [UInt64])
    func disagreement(clusterID: UInt64) {
        var spool = SpoolState()
        _ = spool.roundSucceeded(self.progress(index: 5, commit: 5), spooled: nil)
        spool.record(WatchAgreement.Disagreement(revision: 3, key: []))
        let isReplaced = spool.roundSucceeded(self.progress(clusterID: clusterID, index: 6, commit: 6), spooled: nil)
        #expect(isReplaced == (clusterID == 2) && isReplaced == (spool.observation?.disagreement == nil))
    }

    @Test("An unreadable external cluster is reported after the allowed lag, and the end of its timeline at once")
    func externalReads() {
        var state = ExternalReadState()
        func isReported(after seconds: Int, _ error: any Error = ArchiveError("no leader")) -> Bool {
            let time = self.now + .seconds(seconds)
            return state.readFailed(error, startedAt: time, now: time, maxLag: .seconds(5))
        }
        #expect([0, 5, 6].map { isReported(after: $0) } == [false, false, true])
        state.readSucceeded()
        #expect([isReported(after: 7), isReported(after: 7, TimelineEnd(1, "compacted"))] == [false, true])
    }
}
