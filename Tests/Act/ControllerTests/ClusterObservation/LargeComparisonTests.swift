import Backups
import EtcdWire
import Platform
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import Controller

@Suite("Comparing members that are too large to scan")
struct LargeComparisonTests {
    /// Three etcd members that take ten writes a second. As etcd does, they scan for any hash that they have not stored, unless
    /// its revision is older than their last compaction.
    private final class Members: Sendable {
        struct State {
            var ids: [UInt64] = [1, 2, 3]
            var revision: Int64 = 10_000
            var compactions: [Int64] = []
            /// How many of the compactions each member has lost the hash of.
            var lostHashes: [UInt64: Int] = [:]
            var storesHashes = true
            var differing: UInt64?
            var hasSpace = true
            var scans = 0
            var downloads = 0

            func hash(of id: UInt64, at revision: Int64) -> UInt32 { UInt32(revision) + (id == self.differing ? 1 : 0) }
        }

        let clock = TestClock()
        let state = Mutex(State())

        var hashes: VoterHashes {
            VoterHashes(
                hash: { voter, revision in
                    self.state.withLock { state in
                        let place = state.compactions.firstIndex(of: revision) ?? -1
                        let oldest = max(state.lostHashes[voter.id] ?? 0, state.compactions.count - 10)
                        if !state.storesHashes || place < oldest {
                            if revision == 0 || revision >= state.compactions.last ?? 0 { state.scans += 1 }
                            return nil
                        }
                        return HashKVResponse(
                            header: ResponseHeader(memberID: voter.id), hash: state.hash(of: voter.id, at: revision),
                            compactRevision: place == 0 ? -1 : state.compactions[place - 1])
                    }
                }, hasKeys: { _, _ in true },
                isCompacted: { _, revision in self.state.withLock { revision < $0.compactions.last ?? 0 } },
                snapshotHashes: { endpoints, revision in
                    guard self.state.withLock({ $0.hasSpace }) else { throw TestSupportError("the disk is full") }
                    self.clock.advance(by: .seconds(30))
                    return self.state.withLock { state in
                        state.downloads += endpoints.count
                        return endpoints.keys.reduce(into: [:]) {
                            $0[$1] = MemberHash(revision: revision, compactRevision: 0, hash: state.hash(of: $1, at: revision))
                        }
                    }
                }, timeline: "a")
        }
    }

    private struct Watch {
        let members = Members()
        var state = DataWatch.State()
        var check = DataCheck()
        var polls = 0
        /// When the cluster reached each revision that was observed.
        var times: [Int64: Timestamp] = [:]

        var counts: [Int] { self.members.state.withLock { [$0.scans, $0.downloads] } }

        func change(_ body: (inout Members.State) -> Void) { self.members.state.withLock { body(&$0) } }

        /// - Parameter isCompacted: Whether the cluster is compacted as kube-apiserver does it.
        mutating func run(minutes: Int, isCompacted: Bool) async {
            let clock = self.members.clock
            for _ in 0..<minutes * 6 {
                let compacts = isCompacted && self.polls % 30 == 0
                self.polls += 1
                let now = self.members.state.withLock { state in
                    state.revision += 100
                    if compacts { state.compactions.append(state.revision - 3_000) }
                    return state
                }
                self.times[now.revision] = clock.now()
                let voters = now.ids.map {
                    VoterHashes.Voter(
                        name: "m\($0)", id: $0, endpoint: "", revision: now.revision, isScanHarmless: false,
                        mayStoreHashes: now.storesHashes)
                }
                let pause = await self.state.advance(
                    .success((voters, now.revision)), self.members.hashes, observedAt: clock.now(), clock: clock)
                self.check.follow(self.state.comparison)
                clock.advance(by: pause)
            }
        }
    }

    @Test("Each compaction is compared without a scan or a download, and dated by its revision")
    func storedHashes() async throws {
        var watch = Watch()
        await watch.run(minutes: 4, isCompacted: true)
        #expect(watch.state.comparison?.failure?.contains("is not due yet") == true)
        await watch.run(minutes: 57, isCompacted: true)
        let last = try #require(watch.state.comparison)
        #expect(last.verdict == .same && last.isOfCompaction && last.observedAt == watch.times[last.revision])
        #expect(watch.state.agreed.count == 12 && watch.counts == [0, 0])

        watch.change { $0.differing = 2 }
        await watch.run(minutes: 15, isCompacted: true)
        #expect(watch.check.proven == .differ([2]) && watch.counts == [0, 0])
    }

    @Test("A member that has lost its hashes in a restart is not made to scan")
    func restart() async {
        var watch = Watch()
        await watch.run(minutes: 11, isCompacted: true)
        watch.change { $0.lostHashes[3] = $0.compactions.count }
        await watch.run(minutes: 10, isCompacted: true)
        #expect(watch.state.agreed.count == 3 && watch.check.proven == .same && watch.counts == [0, 0])
    }

    @Test(
        "Snapshots are hashed where no hash is stored, with long pauses except to confirm a difference",
        arguments: [true, false])
    func snapshots(isOldEtcd: Bool) async {
        var watch = Watch()
        watch.change { $0.storesHashes = !isOldEtcd }
        await watch.run(minutes: 99, isCompacted: isOldEtcd)
        #expect(watch.check.proven == .same && watch.counts == [0, 3])
        watch.change { $0.differing = 1 }
        await watch.run(minutes: 30, isCompacted: isOldEtcd)
        #expect(watch.check.proven == .differ([1]) && watch.counts == [0, 12])
        watch.change { $0.ids = [2, 3, 4] }
        await watch.run(minutes: 1, isCompacted: isOldEtcd)
        #expect(watch.check.proven == .same && watch.counts == [0, 15])
    }

    @Test("Once compactions have stopped, snapshots are hashed, or the status says why they cannot be")
    func compactionsStop() async {
        var watch = Watch()
        watch.change { $0.hasSpace = false }
        await watch.run(minutes: 11, isCompacted: true)
        await watch.run(minutes: 13, isCompacted: false)
        #expect(watch.state.comparison?.verdict == .same)
        await watch.run(minutes: 2, isCompacted: false)
        #expect(watch.state.comparison?.failure == "their snapshots could not be hashed: the disk is full")
        watch.change { $0.hasSpace = true }
        await watch.run(minutes: 2, isCompacted: false)
        #expect(watch.state.comparison?.verdict == .same && watch.counts == [0, 3])
    }

    @Test("A missed probe neither discards a result nor counts it twice")
    func missedProbe() async {
        var watch = Watch()
        watch.change { $0.differing = 2 }
        await watch.run(minutes: 6, isCompacted: true)
        for _ in 0..<DataCheck.proof {
            let obstacle = VoterHashes.Obstacle(message: "m1 cannot be reached")
            _ = await watch.state.advance(.failure(obstacle), watch.members.hashes, observedAt: nil, clock: watch.members.clock)
            watch.check.follow(watch.state.comparison)
            await watch.run(minutes: 1, isCompacted: true)
        }
        #expect(watch.check.last?.verdict == .differ([2]) && watch.check.count == 1)
    }

    @Test("The hash of an earlier compaction does not overrule a difference between snapshots")
    func olderHash() async {
        var watch = Watch()
        await watch.run(minutes: 1, isCompacted: true)
        watch.change { $0.differing = 2 }
        await watch.run(minutes: 19, isCompacted: false)
        #expect(watch.check.proven == .differ([2]))
        // The member stored its hash before it was damaged.
        watch.change { $0.differing = nil }
        await watch.run(minutes: 1, isCompacted: true)
        #expect(watch.check.proven == .differ([2]))
    }

    @Test("After the replica has differed, snapshots are compared at once, and only once", arguments: [true, false])
    func replicaMismatch(isCompacted: Bool) async {
        var watch = Watch()
        await watch.run(minutes: 6, isCompacted: isCompacted)
        let (downloads, time) = (watch.counts[1], watch.members.clock.now())
        watch.change { $0.differing = 3 }
        for _ in 0..<2 {
            watch.state.note(mismatch: time)
            await watch.run(minutes: 1, isCompacted: isCompacted)
            #expect(watch.check.proven == .differ([3]) && watch.counts == [0, downloads + 9])
        }
    }

    @Test("A new member is not reported as compared")
    func newMember() async {
        var watch = Watch()
        await watch.run(minutes: 6, isCompacted: true)
        #expect(watch.state.comparison?.verdict == .same)
        watch.change { $0.ids.append(4) }
        await watch.run(minutes: 1, isCompacted: true)
        #expect(watch.state.comparison?.failure != nil)
    }

    @Test("A single member sends no snapshot, and its stored hashes are kept for the backups")
    func singleMember() async {
        var watch = Watch()
        watch.change { $0.ids = [1] }
        await watch.run(minutes: 20, isCompacted: false)
        #expect(watch.check.proven == .same && watch.state.agreed.isEmpty)
        await watch.run(minutes: 6, isCompacted: true)
        #expect(watch.state.agreed.count == 1 && watch.counts == [0, 0])
    }

    @Test("An upgrade compares large members by their snapshots")
    func migration() async {
        let members = Members()
        members.state.withLock { $0.differing = 2 }
        let voters = [
            VoterHashes.Voter(name: "old", id: 1, endpoint: "", revision: 7, isScanHarmless: false),
            VoterHashes.Voter(name: "new", id: 2, endpoint: "", revision: 7),
        ]
        #expect(await MigrationWatch.compare(voters, members.hashes) == .differ(revision: 7, groups: [["new"], ["old"]]))
        #expect(members.state.withLock { $0.scans } == 0)
    }
}
