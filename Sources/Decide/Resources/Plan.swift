/// What the controller would do now, step by step. The function that decides for the controller makes the plan too.
package struct Plan: Sendable, Hashable {
    package var steps: [PlanStep]
    /// What is not done, and why.
    package var blocked: [BlockedAction]
    /// A sentence or two.
    package var summary: String
    /// In what the spec that is planned for is not what the cluster's spec file says, and why.
    package var notes: [String] = []
    package var pendingRemovals: [PendingRemovalReport] = []

    package init(steps: [PlanStep], blocked: [BlockedAction], summary: String) {
        self.steps = steps
        self.blocked = blocked
        self.summary = summary
    }
}

extension Plan {
    /// The summary of a plan without steps, for a cluster that is ready.
    package static let nothingToDo = "Nothing to do: the cluster matches its spec."

    /// Corrects the summary for changes that no step shows: fields that are only stored, and requests.
    package mutating func account(for diffs: [ObjectDiff]) {
        let changed = diffs.filter(\.isChange)
        guard !changed.isEmpty else { return }
        self.summary = self.summary.replacing(Self.nothingToDo, with: "The spec needs no steps.")
        let requests = changed.filter { $0.cluster != nil && $0.kind != EtcdCluster.kind }.map(\.reference)
        if !requests.isEmpty { self.summary += " The steps of \(requests.joined(separator: ", ")) are not planned here." }
    }
}

/// One thing that the controller would do.
package struct PlanStep: Sendable, Hashable {
    package enum Risk: String, Sendable, Hashable, CaseIterable {
        case none = "None"
        case leaderChange = "LeaderChange"
        case memberRestart = "MemberRestart"
        case dataMove = "DataMove"
        /// An old member of an adopted cluster is removed for good, and clients lose its URL.
        case memberRemoval = "MemberRemoval"
        case dataLoss = "DataLoss"
    }

    /// `AddLearner orders-4`
    package var action: String
    package var why: String
    package var risk: Risk
    /// How many members may fail before and after the step without losing quorum.
    package var toleranceBefore: Int
    package var toleranceAfter: Int

    package init(action: String, why: String, risk: Risk, toleranceBefore: Int, toleranceAfter: Int) {
        self.action = action
        self.why = why
        self.risk = risk
        self.toleranceBefore = toleranceBefore
        self.toleranceAfter = toleranceAfter
    }
}
