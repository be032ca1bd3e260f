internal import Backups
package import Platform
package import Recovery
package import Resources
internal import Synchronization

/// Runs the followers of a controller's warm replicas, each identified by its directory. No call waits for a backup store.
package final class ReplicaWorkers: Sendable {
    private let disk: any Disk
    private let clock: any WallClock
    private let isAwaited: Bool
    private let workers = Mutex<[String: ReplicaWorker]>([:])
    /// A directory keeps its queue, so that a new follower begins only after the last one has ended.
    private let queues = Mutex<[String: BlockingQueue]>([:])

    /// - Parameter isAwaited: True to do all work within ``follow(_:in:)``, as a deterministic simulation must.
    package init(disk: any Disk, clock: any WallClock, isAwaited: Bool) {
        self.disk = disk
        self.clock = clock
        self.isAwaited = isAwaited
    }

    /// Starts a follower, or gives it the current source.
    /// - Parameter source: Nil while the store cannot be listed. The last one is then used.
    package func follow(_ source: ReplicaSource?, in directory: String) async -> ReplicaStatus {
        let queue = self.queue(of: directory)
        let worker = self.workers.withLock { workers in
            if let worker = workers[directory] { return worker }
            let worker = ReplicaWorker(directory, queue, disk: self.disk, clock: self.clock)
            workers[directory] = worker
            if !self.isAwaited { worker.start(self.clock) }
            return worker
        }
        if let source { worker.state.withLock { $0.source = source } }
        while self.isAwaited, await worker.step() == .zero {}
        var status = worker.state.withLock { $0.progress.status }
        status.lagSeconds = status.sourceTime.map { max(0, self.clock.now().seconds - $0.seconds) }
        return status
    }

    /// Has a replica compared with a hash, once it has replayed that revision. Repeating the last call does nothing.
    package func expect(_ hash: ExpectedHash, in directory: String) {
        self.workers.withLock { $0[directory] }?.state.withLock { state in
            guard state.lastHashTime != hash.time else { return }
            state.lastHashTime = hash.time
            state.hash = hash
        }
    }

    /// Nil if no follower runs there.
    package func progress(in directory: String) -> ReplicaProgress? {
        self.workers.withLock { $0[directory] }?.state.withLock { $0.progress }
    }

    /// Has the follower hand its database over to a restore. This waits for the step that is running.
    ///
    /// A rebuild would compete with the restore for the disk, and be of the timeline that is ending. So the follower pauses
    /// until ``resume(_:)``, until the store has a snapshot of another timeline, or for a minute.
    package func suspend(_ directory: String, for handover: ReplicaHandover) async {
        await self.workers.withLock { $0[directory] }?.suspend(until: self.clock.uptime() + .seconds(60), for: handover)
    }

    package func resume(_ directory: String) {
        self.workers.withLock { $0[directory] }?.state.withLock { $0.suspension = nil }
    }

    /// Stops the follower, if there is one, and deletes the replica.
    package func remove(_ directory: String) async throws(DiskError) {
        let files = ReplicaFiles(directory, disk: self.disk)
        let worker = self.workers.withLock { $0.removeValue(forKey: directory) }
        worker?.stop()
        // A step that is waiting for the store may create files afterwards.
        defer { if worker != nil, !self.isAwaited { self.queue(of: directory).submit { try? files.remove() } } }
        let queue = self.isAwaited ? self.queue(of: directory) : BlockingQueue(named: "replica.remove")
        try await queue.run { () throws(DiskError) in try files.remove() }
    }

    /// Stops all followers. Their replicas stay.
    package func stop() {
        for worker in self.workers.withLock({ exchange(&$0, with: [:]) }).values { worker.stop() }
    }

    private func queue(of directory: String) -> BlockingQueue {
        self.queues.withLock { queues in
            let queue = queues[directory] ?? BlockingQueue(named: "replica")
            queues[directory] = queue
            return queue
        }
    }
}

/// One follower, and what it exchanges with the reconciler.
private final class ReplicaWorker: Sendable {
    struct State {
        /// Nil before the first listing, and once the worker is stopped.
        var source: ReplicaSource?
        var hash: ExpectedHash?
        var lastHashTime: Timestamp?
        var progress = ReplicaProgress()
        var task: Task<Void, Never>?
        /// The timeline that is not followed, and until which uptime.
        var suspension: (timeline: String?, until: Duration)?

        var newestTimeline: String? { self.source?.backups.snapshots.last?.labels.clusterID }
    }

    let state = Mutex(State())
    private let queue: BlockingQueue
    private let follower: ReplicaFollower
    private let cancellation: Cancellation
    private let clock: any WallClock

    init(_ directory: String, _ queue: BlockingQueue, disk: any Disk, clock: any WallClock) {
        let cancellation = Cancellation()
        self.queue = queue
        self.clock = clock
        self.cancellation = cancellation
        self.follower = ReplicaFollower(directory: directory, disk: disk, clock: clock, cancellation: cancellation)
    }

    func start(_ clock: any WallClock) {
        let task = Task {
            while !Task.isCancelled { try? await clock.sleep(for: await self.step()) }
        }
        self.state.withLock { $0.task = task }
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

    func stop() {
        self.cancellation.cancel()
        self.state.withLock { exchange(&$0, with: State()) }.task?.cancel()
        self.queue.submit { self.follower.close() }
    }
}
