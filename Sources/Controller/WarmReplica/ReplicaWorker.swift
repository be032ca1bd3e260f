internal import Backups
package import ControllerRuntime
package import Platform
package import Recovery
package import Resources
internal import Synchronization

/// Runs the follower of one cluster's warm replica. No call waits for a backup store.
package final class ReplicaWorker: Sendable {
    /// How long a removal waits for the follower to end.
    private static let removalTimeout = Duration.seconds(2)

    private let disk: any Disk
    private let workers: WorkerGroup
    private let current = Mutex<RunningFollower?>(nil)

    package init(disk: any Disk, workers: WorkerGroup) {
        self.disk = disk
        self.workers = workers
    }

    /// Nil if no follower runs.
    package var progress: ReplicaProgress? { self.current.withLock { $0 }?.state.withLock { $0.progress } }

    package var status: ReplicaStatus? {
        guard var status = self.progress?.status else { return nil }
        status.lagSeconds = status.sourceTime.map { max(0, self.workers.clock.now().seconds - $0.seconds) }
        return status
    }

    /// Starts the follower, or gives it the current source. Calls of this and of ``remove(_:)`` must not overlap.
    /// - Parameter source: Nil while the store cannot be listed. The last one is then used.
    package func follow(_ source: ReplicaSource?, in directory: String) async {
        let known = self.current.withLock { $0?.directory == directory ? $0 : nil }
        let follower = known ?? RunningFollower(directory, disk: self.disk, clock: self.workers.clock)
        if let source { follower.state.withLock { $0.source = source } }
        if known == nil {
            await self.stop()
            self.current.withLock { $0 = follower }
            if !self.workers.isInline { await self.workers.start(using: WorkerFiles(directory)) { await follower.run() } }
        }
        while self.workers.isInline, await follower.step() == .zero {}
    }

    /// Has the replica compared with a hash, once it has replayed that revision. Repeating the last call does nothing.
    package func expect(_ hash: ExpectedHash) {
        self.current.withLock { $0 }?.state.withLock { state in
            guard state.lastHashTime != hash.time else { return }
            state.lastHashTime = hash.time
            state.hash = hash
        }
    }

    /// Has the follower hand its database over to a restore. This waits for the step that is running.
    ///
    /// A rebuild would compete with the restore for the disk, and be of the timeline that is ending. So the follower pauses
    /// until ``resume()``, until the store has a snapshot of another timeline, or for a minute.
    package func suspend(for handover: ReplicaHandover) async {
        await self.current.withLock { $0 }?.suspend(until: self.workers.clock.uptime() + .seconds(60), for: handover)
    }

    package func resume() { self.current.withLock { $0 }?.state.withLock { $0.suspension = nil } }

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

/// One follower, and what it exchanges with the reconciler.
private final class RunningFollower: Sendable {
    struct State {
        /// Nil before the first listing.
        var source: ReplicaSource?
        var hash: ExpectedHash?
        var lastHashTime: Timestamp?
        var progress = ReplicaProgress()
        /// What to delete at the end. A step that was waiting for the store may have created files after the removal.
        var removedFiles: ReplicaFiles?
        /// The timeline that is not followed, and until which uptime.
        var suspension: (timeline: String?, until: Duration)?

        var newestTimeline: String? { self.source?.backups.snapshots.last?.labels.clusterID }
    }

    let state = Mutex(State())
    let directory: String
    private let queue = BlockingQueue(named: "replica")
    private let follower: ReplicaFollower
    private let cancellation: Cancellation
    private let clock: any WallClock

    init(_ directory: String, disk: any Disk, clock: any WallClock) {
        let cancellation = Cancellation()
        self.directory = directory
        self.clock = clock
        self.cancellation = cancellation
        self.follower = ReplicaFollower(directory: directory, disk: disk, clock: clock, cancellation: cancellation)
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
            guard let source = self.state.withLock({ $0.source }), !self.isSuspended else { return Duration.milliseconds(500) }
            let pause = self.follower.step(source, expecting: self.state.withLock { $0.hash.take() }, onBuild: self.publish)
            self.publish(self.follower.progress)
            return pause
        }
    }

    private var isSuspended: Bool {
        let state = self.state.withLock { $0 }
        return state.suspension.map { $0.timeline == state.newestTimeline && self.clock.uptime() < $0.until } ?? false
    }

    func suspend(until end: Duration, for handover: ReplicaHandover) async {
        self.state.withLock { $0.suspension = ($0.newestTimeline, end) }
        await self.queue.run {
            guard self.isSuspended else { return }
            self.follower.handOver(to: handover)
            var progress = self.follower.progress
            progress.status.phase = .building
            progress.status.message = "a restore is using its database"
            self.publish(progress)
        }
    }

    private func publish(_ progress: ReplicaProgress) { self.state.withLock { $0.progress = progress } }

    func close() async {
        await self.queue.run {
            self.follower.close()
            try? self.state.withLock { $0.removedFiles }?.remove()
        }
    }
}
