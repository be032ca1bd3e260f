internal import Platform

/// How often an action may be repeated while it fails or has no effect.
///
/// An action has had no effect if it succeeded and a rule asks for it again under the same ``Circumstances``.
struct RetryPolicy {
    /// The longest delay of a defragmentation during a NOSPACE alarm. Writes are refused until one succeeds.
    static let maxDefragmentationDelayDuringAlarm = Duration.seconds(300)

    /// The delay after a failure, by the number of attempts.
    var afterFailure = Backoff(base: .milliseconds(200), cap: .seconds(30))
    /// The delay after a success, by the number of attempts without effect.
    var afterSuccess = Backoff(base: .milliseconds(200), cap: .seconds(30))
    /// After this many attempts without effect, the action is suspended until its circumstances change. Nil for never.
    var maxIneffective: Int?
    /// How long attempts are remembered after a rule last asked for the action. More than zero catches loops of several
    /// steps, such as a restart, a crash, a start with the old options, and the same restart again.
    var retention = Duration.zero

    /// For a snapshot that is streamed to a copy. No request waits for it, so even its first retry comes after a minute.
    static var fallbackSnapshot: RetryPolicy {
        var policy = RetryPolicy(for: .takeSnapshot)
        policy.afterFailure = CheckpointPolicy.backoff
        policy.afterSuccess = CheckpointPolicy.backoff
        return policy
    }

    init(for kind: ActionID.Kind) {
        switch kind.traits.retry {
        // A cluster cannot run, or be deleted, without these. They put no load on etcd, and the controller cannot observe
        // what holds them up, such as a full disk. So they are never suspended.
        case .essential:
            break
        // Short requests, whose effect may take some seconds to show.
        case .request:
            self.maxIneffective = 8
        // Housekeeping can wait.
        case .housekeeping:
            self.afterFailure.cap = .seconds(300)
            self.maxIneffective = 8
        // Each learner that is added and removed again is sent the whole database.
        case .learner:
            self.afterSuccess.cap = .seconds(900)
            self.retention = .seconds(1800)
        // These read a whole database. They are never suspended, because backups and restores must resume by themselves.
        case .backup:
            self.afterFailure.cap = .seconds(900)
            self.afterSuccess.cap = .seconds(900)
            self.retention = .seconds(900)
        case .preview:
            self.afterFailure.cap = .seconds(300)
            self.afterSuccess.cap = .seconds(300)
            self.retention = .seconds(900)
        // Clients notice these.
        case .disruptive:
            self.afterFailure.cap = .seconds(300)
            self.maxIneffective = 3
            self.retention = .seconds(300)
        // The member serves no requests meanwhile, and a second run on the same data gives the same file.
        case .defragmentation:
            self.afterFailure = Backoff(base: .seconds(5), cap: .seconds(3600))
            self.maxIneffective = 1
            self.retention = .seconds(900)
        }
    }
}
