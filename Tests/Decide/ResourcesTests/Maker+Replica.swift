import Platform
import Resources

extension Maker {
    mutating func replica() -> ReplicaSpec {
        var replica = ReplicaSpec()
        replica.history = self.pick([.seconds(600), .seconds(3600)])
        return replica
    }

    mutating func replicaStatus() -> ReplicaStatus {
        var replica = ReplicaStatus()
        replica.phase = self.pick(ReplicaStatus.Phase.allCases)
        replica.message = self.text()
        replica.timelineID = self.maybe { $0.text() }
        replica.revision = self.int()
        replica.sourceTime = self.maybe { $0.time() }
        replica.lagSeconds = self.maybe { $0.int() }
        replica.oldestRevision = self.int()
        replica.sizeBytes = self.int()
        replica.lastMatch = self.maybe { .init(revision: $0.int(), time: $0.time()) }
        replica.lastMismatch = self.maybe { .init(revision: $0.int(), time: $0.time()) }
        return replica
    }
}
