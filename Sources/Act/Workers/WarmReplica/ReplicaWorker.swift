internal import Backups
package import Platform
package import Recovery
package import Resources
package import StateStore
internal import Synchronization

/// Runs the follower of one cluster's warm replica. No call waits for a backup store.
package final class ReplicaWorker: Sendable {
    /// How long a removal waits for the follower to end.
    private static let removalTimeout = Duration.seconds(2)

    private let disk: any Disk
    private let workers: WorkerGroup
    private let current = Mutex<RunningFollower?>(nil)
    private let checkpointJob = Mutex<IOJob?>(nil)

    package init(disk: any Disk, workers: WorkerGroup) {
        self.disk = disk
        self.workers = workers
    }

    /// Nil if no follower runs.
    package var progress: ReplicaProgress? { self.current.withLock { $0 }?.state.withLock { $0.progress } }

    /// Nil if no follower runs.
    package var directory: String? { self.current.withLock { $0?.directory } }

    /// Whether the follower pauses for a restore, which may be writing to the replica's database.
    package var isSuspended: Bool { self.current.withLock { $0 }?.isSuspended ?? false }

    package var status: ReplicaStatus? {
        guard var status = self.progress?.status else { return nil }
        status.lagSeconds = status.sourceTime.map { max(0, self.workers.clock.now().seconds - $0.seconds) }
        return status
    }

    /// Starts the follower, or gives it the current source. Calls of this and of ``remove(_:)`` must not overlap.
    /// - Parameter source: Nil while the store cannot be listed. The last one is then used.
    package func follow(_ source: ReplicaSource?, in directory: String) async {
        let known = self.current.withLock { $0?.directory == directory ? $0 : nil }
        let follower = known ?? RunningFollower(directory, disk: self.disk, workers: self.workers)
        if let source { follower.state.withLock { $0.source = source } }
        if known == nil {
            // A standby's replica stays unless the site has been promoted.
            let formerRole = self.current.withLock { $0 }?.state.withLock { $0.source?.role }
            if let former = self.directory, formerRole == .cache || source?.role == .cache { try? await self.remove(former) }
            await self.stop()
            self.current.withLock { $0 = follower }
            if !self.workers.isInline { await self.workers.start(using: WorkerFiles(directory)) { await follower.run() } }
        }
        while self.workers.isInline, await follower.step() == .zero {}
    }

    /// Keeps the replica as it is, and reads no store.
    package func hold(in directory: String) async {
        self.current.withLock { $0 }?.state.withLock { $0.source = nil }
        await self.follow(nil, in: directory)
    }

    /// Has the replica compared with a hash, once it has replayed that revision. Repeating the last call does nothing.
    package func expect(_ hash: ExpectedHash) {
        self.current.withLock { $0 }?.state.withLock { state in
            guard state.lastHashTime != hash.time else { return }
            state.lastHashTime = hash.time
            state.hash = hash
        }
    }

    /// The job for copying a checkpoint out of the replica. That locks the replica, so ``handOver(to:)`` cancels it.
    func beginCheckpoint() -> IOJob {
        let job = IOJob(.background)
        self.checkpointJob.withLock { $0 = job }
        return job
    }

    /// Has the follower offer its database to a restore or a preview. This waits while the follower loads or changes the
    /// database, but only briefly while it waits for the store or rebuilds.
    ///
    /// Unless it is a loan, the follower then pauses until ``resume(after:hasTaken:)``.
    package func handOver(to handover: ReplicaHandover) async {
        self.checkpointJob.withLock { $0.take() }?.cancel()
        guard let running = self.current.withLock({ $0 }) else { return }
        let size = running.state.withLock { state in
            if !handover.isLoan { state.suspension = .init(handover: handover, timeline: state.newestTimeline) }
            return state.progress.status.sizeBytes
        }
        guard !self.workers.isInline else { return await running.handOver(to: handover) }
        // The alternative is a copy of the database, so a larger one is worth a longer wait.
        let (timeout, clock) = (Duration.milliseconds(500 + min(10_000, size >> 19)), self.workers.clock)
        let offer = Offer()
        await running.follower.hurrying {
            await self.workers.start {
                await running.handOver(to: handover)
                offer.isMade.store(true, ordering: .releasing)
            }
            var deadline = clock.uptime() + timeout
            while !offer.isMade.load(ordering: .acquiring), clock.uptime() < deadline, !Task.isCancelled {
                try? await clock.sleep(for: .milliseconds(10))
                if running.follower.isBusy { deadline = clock.uptime() + timeout }
            }
        }
    }

    /// Lets the follower continue after a restore has built its data.
    /// - Parameter hasTaken: Whether the restore used the replica. A rebuild would then compete with the new member for the
    ///   disk, and be of the timeline that is ending. So it waits for a snapshot of another timeline, or as long as that takes.
    func resume(after handover: ReplicaHandover, hasTaken: Bool) {
        self.current.withLock { $0 }?.state.withLock { state in
            guard state.suspension?.handover === handover else { return }
            let pause = hasTaken ? Duration.seconds(60 + state.progress.status.sizeBytes >> 23) : .zero
            state.suspension?.until = self.workers.clock.uptime() + pause
        }
    }

    /// Ends that pause, because the restore has not begun after all.
    func resume() {
        self.current.withLock { $0 }?.state.withLock { state in
            if state.suspension?.until != nil { state.suspension = nil }
        }
    }

    /// Stops the follower, if there is one, and deletes the replica.
    package func remove(_ directory: String) async throws {
        let files = ReplicaFiles(directory, disk: self.disk)
        let follower = self.current.withLock { $0 }
        follower?.state.withLock { $0.removedFiles = files }
        await self.stop()
        // A follower that hangs was waited for once, and must not delay every later turn.
        try await self.workers.run(using: follower == nil ? nil : WorkerFiles(directory, timeout: Self.removalTimeout)) {
            try await blocking { try files.remove() }
        }
    }

    private func stop() async {
        guard let follower = self.current.withLock({ $0.take() }) else { return }
        if self.workers.isInline { await follower.close() } else { self.workers.cancel(using: WorkerFiles(follower.directory)) }
    }
}

private final class Offer: Sendable {
    let isMade = Atomic(false)
}

/// One follower, and what it exchanges with the reconciler.
private final class RunningFollower: Sendable {
    /// A pause for a restore.
    struct Suspension {
        let handover: ReplicaHandover
        /// The timeline that is not followed.
        let timeline: String?
        /// The uptime at which it ends; nil while the restore builds its data.
        var until: Duration?
    }

    struct State {
        /// Nil before the first listing.
        var source: ReplicaSource?
        var hash: ExpectedHash?
        var lastHashTime: Timestamp?
        var progress = ReplicaProgress()
        /// What to delete at the end. A step that was waiting for the store may have created files after the removal.
        var removedFiles: ReplicaFiles?
        var suspension: Suspension?

        var newestTimeline: String? { self.source?.backups.snapshots.last?.labels.clusterID }
    }

    let state = Mutex(State())
    let directory: String
    private let queue = BlockingQueue(named: "replica")
    let follower: ReplicaFollower
    private let cancellation: Cancellation
    private let clock: any WallClock

    init(_ directory: String, disk: any Disk, workers: WorkerGroup) {
        let cancellation = Cancellation()
        self.directory = directory
        self.clock = workers.clock
        self.cancellation = cancellation
        self.follower = ReplicaFollower(
            directory: directory, disk: disk, clock: workers.clock, cancellation: cancellation, isInline: workers.isInline)
    }

    /// Follows until the task is cancelled.
    func run() async {
        await withTaskCancellationHandler {
            while !Task.isCancelled { try? await self.clock.sleep(for: await self.step()) }
        } onCancel: {
            self.cancellation.cancel()
        }
        await self.close()
    }

    /// - Returns: The pause before the next step.
    func step() async -> Duration {
        await self.queue.run {
            guard !self.isSuspended else { return Duration.milliseconds(500) }
            guard let source = self.state.withLock({ $0.source }) else {
                self.follower.waitForSource()
                self.publish(self.follower.progress)
                return .milliseconds(500)
            }
            let pause = self.follower.step(source, expecting: self.state.withLock { $0.hash.take() }, onBuild: self.publish)
            self.publish(self.follower.progress)
            // It reads nothing while a restore waits.
            return self.follower.isAwaited ? max(pause, .milliseconds(50)) : pause
        }
    }

    var isSuspended: Bool {
        let state = self.state.withLock { $0 }
        guard let suspension = state.suspension else { return false }
        return suspension.until.map { suspension.timeline == state.newestTimeline && self.clock.uptime() < $0 } ?? true
    }

    func handOver(to handover: ReplicaHandover) async {
        while !handover.isClosed, !Task.isCancelled, await !self.queue.run({ self.offer(to: handover) }) {
            try? await self.clock.sleep(for: .milliseconds(50))
        }
    }

    /// - Returns: False if it must be tried again.
    private func offer(to handover: ReplicaHandover) -> Bool {
        guard self.follower.handOver(to: handover) else { return false }
        guard !handover.isLoan, self.isSuspended else { return true }
        var progress = self.follower.progress
        progress.status.phase = .building
        progress.status.message = "a restore is using its database"
        self.publish(progress)
        return true
    }

    private func publish(_ progress: ReplicaProgress) { self.state.withLock { $0.progress = progress } }

    func close() async {
        await self.queue.run {
            self.follower.close()
            try? self.state.withLock { $0.removedFiles }?.remove()
        }
    }
}
