import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Reclaiming space without spec.maintenance")
struct SpaceReclaimTests {
    /// Three members with a quota of 2,048 MiB, at revision 8,000.
    private static func play(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 3, change)
        #expect(play.run { $0.isSettled })
        play.model.agreements[0].revision = 8000
        play.actions = []
        return play
    }

    /// Gives all members these sizes in MiB, and lets a minute pass.
    private static func resize(_ play: inout Play, file: Int64, inUse: Int64) {
        for node in play.model.nodes {
            play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (file << 20, inUse << 20) }
        }
        play.step(for: .seconds(60))
    }

    private static func compactions(_ play: Play) -> [Int64] {
        play.actions.compactMap { if case .compact(let revision, _) = $0 { revision } else { nil } }
    }

    @Test("The oldest history goes first, and more only while the database grows")
    func oldestFirst() {
        var play = Self.play()
        Self.resize(&play, file: 1400, inUse: 1400)
        #expect(play.actions.isEmpty)
        Self.resize(&play, file: 1450, inUse: 1450)
        #expect(Self.compactions(play) == [4000])
        Self.resize(&play, file: 1500, inUse: 1500)
        #expect(Self.compactions(play) == [4000])
        Self.resize(&play, file: 1550, inUse: 1550)
        #expect(Self.compactions(play) == [4000, 6000])
        Self.resize(&play, file: 1800, inUse: 1800)
        #expect(Self.compactions(play) == [4000, 6000, 7750])
        #expect(play.actions.count == 3)
    }

    @Test(
        "Large values after a long history of small ones never reach the quota", arguments: [(64, 4), (2048, 100)])
    func fastWrites(quota: Int, rate: Int) {
        var play = Self.play { $0.storage.quota = Int64(quota) << 20 }
        play.model.agreements[0].revision = 1_000_000
        // Ten revisions a second. The members free their space half a second after the compaction.
        let (start, valueSize) = (play.now, Int64(rate << 20) / 10)
        var compactions: [(due: Timestamp, revision: Int64)] = []
        var peaks: [Int64] = []
        while play.now - start < .seconds(120) {
            let revision = 1_000_000 + Int64((play.now - start) / .milliseconds(100))
            let oldest = max(compactions.last { $0.due <= play.now }?.revision ?? 0, 1_000_000)
            let size = (1 << 20) + (revision - oldest) * valueSize
            play.model.agreements[0].revision = revision
            for node in play.model.nodes { play.model.change(node.place.name) { ($0.dbSize, $0.dbSizeInUse) = (size, size) } }
            guard case .compact(let target, _)? = play.step().action else { continue }
            compactions.append((play.now + .milliseconds(500), target))
            peaks.append(size * 100 / (Int64(quota) << 20))
        }
        #expect(peaks.count > 10 && peaks.allSatisfy { (70..<100).contains($0) }, "\(peaks)")
        #expect(peaks.suffix(5).allSatisfy { $0 < 85 }, "\(peaks)")
        #expect(!play.events.contains { $0.reason == "AlarmRaised" })
        play.step(for: .seconds(10))
        #expect(play.step().requeueAfter == .seconds(2))
    }

    @Test("A file that is close to the quota only because of free pages is defragmented, and keeps its history")
    func freePages() {
        var play = Self.play { $0.engine.type = .etcd }
        Self.resize(&play, file: 1700, inUse: 300)
        #expect(play.actions.isEmpty)
        Self.resize(&play, file: 1800, inUse: 300)
        #expect(play.actionNames.filter { $0 != "MoveLeader" } == ["Defragment", "Defragment", "Defragment"])
    }

    @Test("History that the spec asks for stays")
    func statedRetention() {
        var play = Self.play { $0.maintenance.compaction = .revision(retention: 100_000) }
        Self.resize(&play, file: 1600, inUse: 1600)
        #expect(play.actions.isEmpty)
    }
}
