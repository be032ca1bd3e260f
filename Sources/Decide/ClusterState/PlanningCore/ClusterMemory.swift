internal import Backups
package import Platform
package import Resources

/// What the controller remembers between two turns. It may lose all of it without harm.
package struct ClusterMemory: Sendable, Hashable {
    /// Revisions with the time they were seen, oldest first, about one a minute; what periodic compaction works from.
    package var samples: [RevisionSample] = []
    /// How often in a row a learner was close enough to be promoted.
    package var caughtUp: [String: Int] = [:]
    /// Members that were started, how often in a row, and when last.
    package var restarts: [String: Attempt] = [:]
    /// How often in a row a place was seen that is not in the member list.
    package var strays: [String: Int] = [:]
    /// How many learners in a row were removed because they did not respond.
    package var abandonedLearners = 0
    /// When a member was last given up on each host that responded all the while. Kept until a voter is healthy there.
    package var failedHosts: [String: Timestamp] = [:]
    /// The reason of the WAL archive's problem in the last turn. `BackupReady` may show a more serious one instead.
    package var archiveProblemReason: String?
    /// The name of the newest whole snapshot at the time when each damaged file of the store was found, by the file's name.
    package var snapshotAtDamage: [String: String] = [:]
    /// The name of the newest snapshot when etcd members with authentication last had a NOSPACE alarm.
    package var snapshotAtSpaceAlarm: String?
    /// Nil if no snapshot has been pending since the WAL to replay was last seen to be short.
    package var checkpointAttempts: CheckpointAttempts?
    /// The last failure of each action, by ``Action/retryID``.
    package var failures: [ActionID: Failure] = [:]
    package var history = ActionHistory()
    package var progress = OperationProgress()
    /// The result of the last verification job, until the status holds it.
    package var verificationResult: VerificationResult?
    /// When the status was last written.
    package var lastStatusWrite: Timestamp?
    /// The last compaction that was carried out, until the status holds it.
    package var compaction: RevisionSample?
    package var shrinkage: Shrinkage?
    package var growth: Growth?
    package var defragmented: [String: Timestamp] = [:]
    /// Whether a database was built for a restore, and has not been used or removed.
    package var hasStagedData = false
    /// The last snapshot that was read whole and found good, until the status holds its time.
    package var verification: Verification?
    /// Restores whose data was looked for before they expired.
    package var attended: Set<String> = []
    /// What restore targets were resolved to, by the restore that asked.
    package var resolved: [String: TargetQueryResult] = [:]
    /// The highest revision seen of the present cluster: the status is written less often than revisions pass.
    package var revision: Int64 = 0
    package var data = DataCheck()
    /// When the controller transferred leadership, within the hour before it last did.
    package var leaderTransfers: [Timestamp] = []
    /// When troubles were first looked for.
    package var troublesSince: Timestamp?
    /// Where data was moved to, until the operation's details hold it.
    package var movedAside: [String] = []
    package var absences = Absences()
    /// Members whose processes ended, until it is known how.
    package var vanished: Set<String> = []
    /// Whether it was told of members that their machines or pods do not answer. The status is written too seldom for that.
    package var reportedUnreachable: [String: Bool] = [:]
    /// By the member's name, of those that are in the cluster.
    package var metrics: [String: MetricsHistory] = [:]
    /// When the uptime began by the clock as it was last seen. See ``follow(now:uptime:)``.
    var clockOrigin: Timestamp?

    package init() {}

    package struct RevisionSample: Sendable, Hashable {
        package var time: Timestamp
        package var revision: Int64

        package init(time: Timestamp, revision: Int64) {
            self.time = time
            self.revision = revision
        }
    }

    /// How far the members are with removing the rows of a compaction.
    package struct Shrinkage: Sendable, Hashable {
        /// That of the compaction.
        package var revision: Int64
        /// When a database was last seen to hold less than before.
        package var since: Timestamp
        /// The least bytes in use that were seen, by member.
        package var sizes: [String: Int64] = [:]

        package init(revision: Int64, since: Timestamp) {
            self.revision = revision
            self.since = since
        }
    }

    /// How fast the fullest database approaches its quota.
    package struct Growth: Sendable, Hashable {
        package var time: Timestamp
        /// The share of the quota in use at that time.
        package var share: Double
        /// The share that is added each second.
        package var rate: Double

        package init(time: Timestamp, share: Double, rate: Double) {
            self.time = time
            self.share = share
            self.rate = rate
        }
    }

    package struct Verification: Sendable, Hashable {
        /// The snapshot's.
        package var uri: String
        package var time: Timestamp

        package init(uri: String, time: Timestamp) {
            self.uri = uri
            self.time = time
        }
    }

    package struct VerificationResult: Sendable, Hashable {
        package var request: VerificationStatus.Order
        package var result: SnapshotVerification
    }

    package struct Attempt: Sendable, Hashable {
        package var count: Int
        package var last: Timestamp

        package init(count: Int, last: Timestamp) {
            self.count = count
            self.last = last
        }
    }

    package struct Failure: Sendable, Hashable {
        /// The action, for people: ``Action/retryKey``.
        package var action = ""
        package var reason: ActionError.Reason
        package var message: String
        package var first: Timestamp
        package var last: Timestamp
        package var count: Int

        package init(reason: ActionError.Reason, message: String, first: Timestamp, last: Timestamp, count: Int) {
            self.reason = reason
            self.message = message
            self.first = first
            self.last = last
            self.count = count
        }

        /// Whether etcd refused it only for now. After half a minute it counts as a failure like any other.
        package func isTooEarly(at now: Timestamp) -> Bool {
            self.reason == .tooEarly && now - self.first < .seconds(30)
        }

        /// Whether it is not worth another try. A backup store that is away gets ten minutes to come back.
        package func isFinal(at now: Timestamp) -> Bool {
            self.count >= 3 && (self.reason != .storeAway || now - self.first >= .seconds(600))
        }
    }

    /// Records the result of an action that succeeded.
    package mutating func record(_ outcome: Outcome, of action: Action, at now: Timestamp) {
        self.failures[action.retryID] = nil
        self.history.record(action, error: nil, at: now)
        switch (action, outcome) {
        case (.start(let members), _):
            for member in members {
                self.restarts[member.name] = Attempt(count: (self.restarts[member.name]?.count ?? 0) + 1, last: now)
            }
        case (.restart(let member, _, _), _): self.restarts[member.name] = Attempt(count: 1, last: now)
        case (.moveLeader, _): self.leaderTransfers = self.leaderTransfers.filter { now - $0 < .seconds(3600) } + [now]
        case (.compact(let revision, _), _): self.compaction = RevisionSample(time: now, revision: revision)
        case (.defragment(let member, _), _): self.defragmented[member] = now
        case (.takeSnapshot(_, let labels, _), .snapshot(let manifest)) where manifest.labels.takenAt == labels.takenAt:
            // Its hash and its pages were checked before it was listed. One that was there already was not looked at again.
            self.verification = Verification(uri: manifest.uri, time: now)
        case (.resolveTarget(let question), .resolved(let resolution)):
            self.resolved[question.asker] = TargetQueryResult(question: action.id, resolution: resolution, time: now)
            guard case .restorable(let resolved) = resolution else { break }
            if question.stagesData { self.hasStagedData = true }
            if let snapshot = resolved.snapshot, resolved.isSnapshotRead {
                self.verification = Verification(uri: snapshot.uri, time: now)
            }
        case (.proveSnapshot(_, _, let request), .verified(let result)):
            self.verificationResult = VerificationResult(request: request, result: result)
        case (.restore, _), (.discardStagedData, _): self.hasStagedData = false
        case (.retire, .movedAside(let path?)): self.movedAside.append(path)
        default: break
        }
    }

    /// Records a failure.
    package mutating func record(_ error: ActionError, of action: Action, at now: Timestamp) {
        // A verification is not retried: its result is unknown, and the schedule starts the next one.
        if case .proveSnapshot(let manifest, _, let request) = action {
            var result = SnapshotVerification(manifest, .unknown, at: now)
            result.message = error.message
            self.verificationResult = VerificationResult(request: request, result: result)
            return
        }
        var before = self.failures[action.retryID]
        // Waiting for a pod is no failed start. The number of those decides which engine is tried next.
        if action.id.kind == .start, before?.reason == .tooEarly, error.reason != .tooEarly {
            before?.count = 0
        }
        self.failures[action.retryID] = Failure(
            reason: error.reason, message: error.message, first: before?.first ?? now, last: now,
            count: (before?.count ?? 0) + 1)
        self.failures[action.retryID]?.action = action.retryKey
        if self.failures[action.retryID]?.isTooEarly(at: now) == false { self.history.record(action, error: error, at: now) }
    }

    /// The failures in a stable order, the most recent last.
    package var sortedFailures: [Failure] { self.failures.values.sorted { ($0.last, $0.action) < ($1.last, $1.action) } }
}
