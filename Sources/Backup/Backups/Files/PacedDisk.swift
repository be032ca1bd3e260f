internal import Glibc
package import Platform
internal import Synchronization

/// A disk on which large reads and writes yield to those of etcd. A file that is used for less than a MiB never waits.
package struct PacedDisk: DiskView {
    package let base: any Disk
    /// Nil to pace nothing, as in a simulation. The job can still be cancelled.
    fileprivate let budget: IOBudget?
    let job: IOJob

    package init(_ disk: any Disk, budget: IOBudget?, job: IOJob) {
        self.base = disk
        self.budget = budget
        self.job = job
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        guard !self.job.isCancelled else { throw DiskError("open", path, ECANCELED) }
        return PacedFile(try self.base.open(path, mode), budget: self.budget, job: self.job)
    }

    package func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    package func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }
}

extension Disk {
    /// The same disk, whose local files are read and written for another job.
    package func paced(for job: IOJob) -> any Disk {
        switch self {
        case let disk as DecodingDisk: disk.over(disk.base.paced(for: job))
        case let disk as BackupDisk: disk.over(disk.local.paced(for: job))
        case let disk as PacedDisk: PacedDisk(disk.base, budget: disk.budget, job: job)
        default: PacedDisk(self, budget: nil, job: job)
        }
    }

    /// The budget that its background jobs share, if there is one.
    package var ioBudget: IOBudget? { (((self.stored as? BackupDisk)?.local ?? self.stored) as? PacedDisk)?.budget }
}

private final class PacedFile: DiskFile {
    /// Bytes after which a job pays for its I/O, and after which dirty pages are written. A member's sync may have to wait for
    /// one batch: 16 ms at 125 MB/s.
    private static let batchBytes = 2 << 20
    /// Bytes after which pages are evicted. Each eviction may also drop what the kernel has read ahead.
    private static let evictionBytes = 16 << 20
    /// A file that is closed after fewer bytes stays in the cache, and costs nothing.
    private static let smallBytes = 1 << 20

    private struct Usage {
        /// Since the last payment.
        var bytes = 0
        var duration = Duration.zero
        /// Since the last write-back or sync.
        var dirtyBytes = 0
        /// Since the last eviction.
        var cachedBytes = 0
        var cachedRange: Range<Int64>?
        /// Of a write-back. The kernel reports it only once, and a later sync must not succeed.
        var failure: DiskError?
    }

    private let file: any DiskFile
    private let job: IOJob
    /// Nil for a file that is not paced, such as one on another host.
    private let pacing: (file: any CachedFile, budget: IOBudget)?
    private let usage = Mutex(Usage())

    init(_ file: any DiskFile, budget: IOBudget?, job: IOJob) {
        self.file = file
        self.job = job
        self.pacing = budget.flatMap { budget in (file as? any CachedFile).map { ($0, budget) } }
    }

    var path: String { self.file.path }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        guard !self.job.isCancelled else { throw DiskError("pread", self.path, ECANCELED) }
        guard let (file, budget) = self.pacing, self.job.priority == .background else {
            return try self.file.read(at: offset, count: count)
        }
        let start = budget.clock.uptime()
        let bytes = try file.read(at: offset, count: count)
        self.account(for: bytes.count, at: offset, taking: budget.clock.uptime() - start)
        return bytes
    }

    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        guard self.pacing != nil, bytes.count > Self.batchBytes else { return try self.writeBatch(bytes, at: offset) }
        for start in stride(from: 0, to: bytes.count, by: Self.batchBytes) {
            try self.writeBatch(Array(bytes[start...].prefix(Self.batchBytes)), at: offset + Int64(start))
        }
    }

    private func writeBatch(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        guard !self.job.isCancelled else { throw DiskError("pwrite", self.path, ECANCELED) }
        let priority = self.job.priority
        guard let (file, budget) = self.pacing, priority != .outage else { return try self.file.write(bytes, at: offset) }
        let start = budget.clock.uptime()
        try file.write(bytes, at: offset)
        let isDue = self.usage.withLock { usage in
            usage.dirtyBytes += bytes.count
            guard usage.dirtyBytes >= Self.batchBytes else { return false }
            usage.dirtyBytes = 0
            return true
        }
        do throws(DiskError) { if isDue { try file.writeBack(waits: priority == .background) } } catch {
            self.usage.withLock { $0.failure = error }
            throw error
        }
        if priority == .background { self.account(for: bytes.count, at: offset, taking: budget.clock.uptime() - start) }
    }

    func sync() throws(DiskError) {
        let failure = self.usage.withLock { usage in
            usage.dirtyBytes = 0
            return usage.failure
        }
        if let failure { throw failure }
        try self.file.sync()
    }

    private func account(for count: Int, at offset: Int64, taking duration: Duration) {
        guard count > 0 else { return }
        let isDue = self.usage.withLock { usage in
            usage.bytes += count
            usage.duration += duration
            usage.cachedBytes += count
            let (old, end) = (usage.cachedRange, offset + Int64(count))
            usage.cachedRange = min(old?.lowerBound ?? offset, offset)..<max(old?.upperBound ?? end, end)
            return usage.bytes >= Self.batchBytes
        }
        guard isDue else { return }
        self.evict(after: Self.evictionBytes)
        self.pay(after: Self.batchBytes)
    }

    private func evict(after limit: Int) {
        let range = self.usage.withLock { usage -> Range<Int64>? in
            guard usage.cachedBytes >= limit else { return nil }
            usage.cachedBytes = 0
            return usage.cachedRange.take()
        }
        guard let range, let (file, budget) = self.pacing, budget.isMemoryScarce() else { return }
        // The end of the last range may have been dirty, or part of a larger page.
        file.evict(max(0, range.lowerBound - 2 * Int64(Self.batchBytes))..<range.upperBound)
    }

    private func pay(after limit: Int) {
        let duration = self.usage.withLock { usage -> Duration? in
            guard usage.bytes >= limit else { return nil }
            usage.bytes = 0
            return exchange(&usage.duration, with: .zero)
        }
        if let duration { self.pacing?.budget.spend(duration, for: self.job) }
    }

    /// Page faults are not paced: a thread has only one small read in the disk's queue.
    func map(_ size: Int64) throws(DiskError) -> DiskMapping {
        let mapping = try self.file.map(size)
        guard let (file, budget) = self.pacing, let base = unsafe mapping.bytes.baseAddress else { return mapping }
        return unsafe DiskMapping(base: base, count: mapping.count) { _, _ in
            extendLifetime(mapping)
        } yield: { [job, weak file] _, count in
            mapping.yieldMemory()
            if job.priority == .background, budget.isMemoryScarce() { file?.evict(0..<Int64(count)) }
        }
    }

    func close() throws(DiskError) {
        self.evict(after: Self.smallBytes)
        try self.file.close()
        self.pay(after: Self.smallBytes)
    }

    func size() throws(DiskError) -> Int64 { try self.file.size() }
    func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
    func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
    func evict(_ range: Range<Int64>) { self.file.evict(range) }
    func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
    func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
}
