package import EtcdWire
package import Platform
package import Resources

/// The cluster that a drill acts on: as its controller shows it, and the machine that its members run on.
package protocol DrillStage: Sendable {
    /// Opens connections to members.
    var connector: any EtcdConnector { get }
    /// The cluster as its controller last saw it.
    func cluster() async throws -> EtcdCluster
    /// Changes the spec, as the cluster's owner would.
    func change(_ change: @escaping @Sendable (inout EtcdClusterSpec) -> Void) async throws
    /// Restores the cluster, as an operator would who approves it at once. Returns when the restore has ended.
    /// - Throws: When it failed.
    func restore(to target: RestoreTarget) async throws
    /// Sends a signal to a member's process. Does nothing where the process is gone.
    func signal(_ signal: MemberSignal, to member: MemberStatus) async throws
    /// Takes away the data directory of a member that does not run.
    func loseDisk(of member: MemberStatus) async throws
    /// What the controller did since a time, and why, in order.
    func decisions(since time: Timestamp) async throws -> [ControllerDecision]
}

/// What a drill does to a member's process.
package enum MemberSignal: Sendable, Hashable {
    /// Without warning: what the process did not write is lost.
    case kill
    /// Holds it still: it keeps its sockets and answers nothing.
    case pause
    case resume
}

/// What the controller did, or saw, and why.
package struct ControllerDecision: Sendable, Hashable {
    package var time: Timestamp
    /// `AddLearner orders-4`, or an event's reason: `MemberAdded`
    package var action: String
    package var why: String
    package var isWarning: Bool

    package init(time: Timestamp, action: String, why: String, isWarning: Bool) {
        self.time = time
        self.action = action
        self.why = why
        self.isWarning = isWarning
    }
}

/// Why a drill could not be held.
package struct DrillError: Error, Hashable, CustomStringConvertible {
    package enum Code: Sendable, Hashable {
        /// It would be unsafe, or the cluster is not fit for it.
        case refused
        case failed
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }
}
