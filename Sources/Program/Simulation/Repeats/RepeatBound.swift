internal import ClusterState

/// How often the controller may attempt one kind of action while it fails or has no effect. The numbers are written down apart
/// from the controller's own retry policies, so that a change to those is noticed.
struct RepeatBound {
    /// The attempts that are allowed at once, while the backoff grows.
    var burst: Int
    /// The time for each further attempt; nil if there must be none until something changes.
    var interval: Duration?

    init(for kind: ActionID.Kind, _ fault: RepeatSimulation.Fault) {
        let (failing, ineffective) = Self.limits(of: kind)
        (self.burst, self.interval) = fault == .fails ? failing : ineffective
    }

    func allows(_ attempts: Int, within time: Duration) -> Bool {
        attempts <= self.burst + (self.interval.map { Int(time / $0) } ?? 0)
    }

    private typealias Limit = (burst: Int, interval: Duration?)

    private static func limits(of kind: ActionID.Kind) -> (failing: Limit, ineffective: Limit) {
        switch kind {
        case .provision, .takeOver, .start, .stop, .retire, .restore, .issueCertificates, .deleteData, .forget:
            ((10, .seconds(30)), (10, .seconds(30)))
        case .promote, .removeMember, .updatePeerURL, .enableAuthentication, .changeRootPassword, .enableDowngrade,
            .cancelDowngrade, .makeAuthority, .changeAuthority, .removeAuthority:
            ((10, .seconds(30)), (8, nil))
        case .compact, .removeSnapshots, .clearRemoved, .discardStagedData: ((12, .seconds(300)), (8, nil))
        case .addLearner: ((10, .seconds(30)), (14, .seconds(900)))
        case .takeSnapshot, .proveSnapshot: ((14, .seconds(900)), (14, .seconds(900)))
        case .resolveTarget: ((12, .seconds(300)), (12, .seconds(300)))
        case .restart, .moveLeader: ((12, .seconds(300)), (3, nil))
        // Once more after each step that changes the database's size.
        case .disarmNoSpace: ((12, .seconds(300)), (6, nil))
        // Without effect: each of three members once, and one of them also before a compaction. The interval after failures
        // is that of a NOSPACE alarm; `SpaceRecoveryTests` checks the longer one without an alarm.
        case .defragment: ((7, .seconds(300)), (4, nil))
        }
    }
}
