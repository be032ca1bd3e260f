internal import Backups
internal import Dispatch
internal import Platform
internal import Synchronization

/// Runs a follower's work that reads a whole database on other threads, one of each kind at a time. At 8 GB it takes minutes,
/// in which the replica must keep up with the cluster, and be available to a restore.
final class ReplicaScans {
    enum Kind: CaseIterable {
        case pageCheck, compactionHash, comparison, snapshotCheck, snapshotComparison
    }

    private struct Scan {
        let job: IOJob
        let done: DispatchGroup
        let completion: () throws -> Void
    }

    private final class Outcome<Value: Sendable>: Sendable {
        let result = Mutex<Result<Value, any Error>>(.failure(CancellationError()))
    }

    /// How long the follower waits for a scan, so that the results for a small database are not a step late.
    private static let wait = DispatchTimeInterval.milliseconds(200)

    private let isInline: Bool
    private var running: [Kind: Scan] = [:]

    /// - Parameter isInline: Whether scans run on the caller's thread, as in a simulation.
    init(isInline: Bool) {
        self.isInline = isInline
    }

    var isEmpty: Bool { self.running.isEmpty }
    func isRunning(_ kind: Kind) -> Bool { self.running[kind] != nil }

    /// - Parameter completion: Is called by this or by ``complete()``, unless the scan is cancelled first.
    /// - Throws: The error of `completion`.
    func start<Value: Sendable>(
        _ kind: Kind, _ work: @escaping @Sendable (IOJob) throws -> Value,
        completion: @escaping (Result<Value, any Error>) throws -> Void
    ) throws {
        precondition(!self.isRunning(kind), "one scan of a kind runs at a time")
        let (job, done, outcome) = (IOJob(.background), DispatchGroup(), Outcome<Value>())
        guard !self.isInline else { return try completion(Result { try work(job) }) }
        done.enter()
        startThread(named: "replica.scan") {
            let result = Result { try work(job) }
            outcome.result.withLock { $0 = result }
            done.leave()
        }
        let scan = Scan(job: job, done: done) { try completion(outcome.result.withLock { $0 }) }
        if done.wait(timeout: .now() + Self.wait) == .success { return try scan.completion() }
        self.running[kind] = scan
    }

    /// Calls the completions of the scans that have ended.
    func complete() throws {
        for kind in Kind.allCases where self.running[kind]?.done.wait(timeout: .now()) == .success {
            try self.running.removeValue(forKey: kind)?.completion()
        }
    }

    /// Ends all scans, without waiting for them.
    func cancel() {
        for scan in self.running.values { scan.job.cancel() }
        self.running = [:]
    }
}
