import EtcdWire
import KubernetesStorage
import Platform
import Recovery
import Resources
import StateStore
import Testing

@testable import ObjectRecovery

@Suite("Reusing the preview of a restore by prefix")
struct PrefixPreviewTests {
    enum Change: CaseIterable {
        case edit, otherPrefix, deletion, creation, deletionAndCreation, otherPlan, otherFlags
    }

    @Test("A preview stays valid only for its own approval, while the prefix has the same keys", arguments: Change.allCases)
    func validity(after change: Change) async throws {
        try await ObjectCluster.run { cluster in
            for name in ["a/1", "a/2", "a/3"] { try await cluster.put(name, value: [1]) }
            var request = UndeleteRequest(prefix: "/registry/a/", target: .revision(cluster.revision))
            try await cluster.delete("a/1")
            let now = try Restore.materialize(RestoreRequest(from: [ObjectCluster.source], to: "/now"), disk: cluster.disk)
            let question = Undeletion.Question(KeyRange(prefix: ObjectCluster.key("a/")), at: request.target)
            var checks = PrefixRestoreChecks()
            let candidates = try Undeletion.fromHistory(question, of: now.file.path, disk: cluster.disk, progress: nil) {
                found, earlier throws(RecoveryError) in try checks.add(found, earlier: earlier, checks: ObjectChecks())
            }
            let found = try #require(candidates)
            let clusterID = try await cluster.store.range(RangeRequest(key: [0])).header.clusterID
            let preview = try #require(
                try PrefixPreview(request, clusterID: clusterID, candidates: found, checks: checks, found: found))
            #expect(preview.values == [ObjectCluster.key("a/1"): [1]])

            request.isApproved = true
            request.list = found.list
            switch change {
            case .edit: try await cluster.put("a/2", value: [2])
            case .otherPrefix: try await cluster.put("b/1", value: [2])
            case .deletion: try await cluster.delete("a/2")
            case .creation: try await cluster.put("a/1", value: [2])
            case .deletionAndCreation:
                try await cluster.delete("a/2")
                try await cluster.put("a/4", value: [2])
            case .otherPlan: request.list = "1-2-3-4"
            case .otherFlags: request.takesEndedLeases = true
            }
            #expect(try await preview.isValid(for: request, in: cluster.store) == [.edit, .otherPrefix].contains(change))
        }
    }
}
