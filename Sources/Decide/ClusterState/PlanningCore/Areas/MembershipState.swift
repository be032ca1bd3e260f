package import Platform
package import Resources

/// The rules that create, adopt, scale, repair, upgrade and delete members.
package typealias MembershipRules = RuleContext<MembershipState>

/// What ``MembershipRules`` may change.
package struct MembershipState: AreaState {
    /// There is one operation at a time. This area may replace that of another, as a deletion replaces a restore.
    package var operation: Operation?
    package var phase: ClusterPhase
    package var clusterID: String?
    package var timelineID: String?
    package var rollbackID: String?
    package var replacedClusterID: String?
    package var token: String?
    var members: [MemberStatus]
    var revision: Int64
    package var lastMemberNumber: Int
    package var moveAttempts: Int
    package var restart: RestartStatus?
    package var rollout: RolloutStatus?
    package var adoption: AdoptionStatus?
    package var hibernation: HibernationStatus?
    package var standby: StandbyStatus?
    package var site: SiteRecord?
    var highestRevision: Int64
    package var restarts: [String: ClusterMemory.Attempt]
    package var caughtUp: [String: Int]
    package var strays: [String: Int]
    package var leftBehind: [String: String]
    package var abandonedLearners: Int
    package var failedHosts: [String: Timestamp]
    package var reportedUnreachable: [String: Bool]
    package var vanished: Set<String>
    package var exitedMembers: Set<String>

    package init(_ all: PlanningState) {
        self.operation = all.operation
        self.phase = all.status.phase
        self.clusterID = all.status.clusterID
        self.timelineID = all.status.timelineID
        self.rollbackID = all.status.rollbackID
        self.replacedClusterID = all.status.replacedClusterID
        self.token = all.status.token
        self.members = all.status.members
        self.revision = all.status.revision
        self.lastMemberNumber = all.status.lastMemberNumber
        self.moveAttempts = all.status.moveAttempts
        self.restart = all.status.restart
        self.rollout = all.status.rollout
        self.adoption = all.status.adoption
        self.hibernation = all.status.hibernation
        self.standby = all.status.standby
        self.site = all.status.site
        self.highestRevision = all.memory.revision
        self.restarts = all.memory.restarts
        self.caughtUp = all.memory.caughtUp
        self.strays = all.memory.strays
        self.leftBehind = all.status.leftBehind
        self.abandonedLearners = all.memory.abandonedLearners
        self.failedHosts = all.memory.failedHosts
        self.reportedUnreachable = all.memory.reportedUnreachable
        self.vanished = all.memory.vanished
        self.exitedMembers = all.exitedMembers
    }

    package func store(in all: PlanningState) {
        all.operation = self.operation
        all.status.phase = self.phase
        all.status.clusterID = self.clusterID
        all.status.timelineID = self.timelineID
        all.status.rollbackID = self.rollbackID
        all.status.replacedClusterID = self.replacedClusterID
        all.status.token = self.token
        all.status.members = self.members
        all.status.revision = self.revision
        all.status.lastMemberNumber = self.lastMemberNumber
        all.status.moveAttempts = self.moveAttempts
        all.status.restart = self.restart
        all.status.rollout = self.rollout
        all.status.adoption = self.adoption
        all.status.hibernation = self.hibernation
        all.status.standby = self.standby
        all.status.site = self.site
        all.memory.revision = self.highestRevision
        all.memory.restarts = self.restarts
        all.memory.caughtUp = self.caughtUp
        all.memory.strays = self.strays
        all.status.leftBehind = self.leftBehind
        all.memory.abandonedLearners = self.abandonedLearners
        all.memory.failedHosts = self.failedHosts
        all.memory.reportedUnreachable = self.reportedUnreachable
        all.memory.vanished = self.vanished
        all.exitedMembers = self.exitedMembers
    }

    mutating func forgetCluster(newToken: String) {
        self.clusterID = nil
        self.token = newToken
        self.members = []
    }

    /// A member that an earlier restore left behind keeps that one's label.
    package mutating func leaveBehind(_ names: [String], label: String) {
        for name in names where self.leftBehind[name] == nil { self.leftBehind[name] = label }
    }

    package mutating func recordRestoredCluster(_ id: UInt64, revision: Int64) {
        self.clusterID = String(id, radix: 16)
        self.revision = revision
        self.highestRevision = revision
        self.standby = nil
    }
}

extension MembershipRules {
    package mutating func begin(_ change: Operation.Change, step: Operation.Step, intent: String) {
        self.state.operation = Operation(change: change, step: step, startedAt: self.now, intent: intent)
    }

    package mutating func endOperation(_ why: String) -> RuleResult {
        self.state.operation = nil
        return self.wait(why, for: .milliseconds(10))
    }
}
