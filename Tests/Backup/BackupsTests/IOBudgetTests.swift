import Glibc
import Platform
import Synchronization
import Testing

@testable import Backups

@Suite("Bulk I/O yields to etcd's")
struct IOBudgetTests {
    private let device = ModelDevice()

    private func disk(for job: IOJob, isMemoryScarce: Bool = false) -> any Disk {
        let budget = IOBudget(clock: self.device.clock) {
            isMemoryScarce
        } sleep: {
            self.device.clock.advance(by: $0)
        }
        return PacedDisk(self.device, budget: budget, job: IOJob(.prompt)).paced(for: job)
    }

    /// - Returns: How long it took.
    @discardableResult
    private func write(mebibytes: Int, to disk: any Disk) throws -> Duration {
        let (start, file) = (self.device.clock.uptime(), try disk.open("/file", .create))
        try file.write([UInt8](repeating: 1, count: mebibytes << 20), at: 0)
        try file.sync()
        try file.close()
        return self.device.clock.uptime() - start
    }

    @Test("Background work takes half of the disk's time, and other work all of it")
    func share() throws {
        let full = ModelDevice.timePerMebibyte * 64
        #expect(try self.write(mebibytes: 64, to: self.disk(for: IOJob(.background))) == full * 2 - .milliseconds(100))
        #expect(try self.write(mebibytes: 64, to: self.disk(for: IOJob(.prompt))) == full)
        #expect(try self.write(mebibytes: 64, to: self.disk(for: IOJob(.outage))) == full)
    }

    @Test("Only an outage leaves more than a batch dirty", arguments: [IOJob.Priority.background, .prompt, .outage])
    func dirtyPages(priority: IOJob.Priority) throws {
        try self.write(mebibytes: 16, to: self.disk(for: IOJob(priority)))
        #expect(self.device.state.withLock { $0.maxDirty } == (priority == .outage ? 16 : 2) << 20)
        #expect(try self.device.bytes(of: "/file") == [UInt8](repeating: 1, count: 16 << 20))
    }

    @Test("Background work leaves nothing in the cache while memory is scarce", arguments: [false, true])
    func pageCache(isMemoryScarce: Bool) throws {
        try self.write(mebibytes: 20, to: self.device)
        _ = try self.disk(for: IOJob(.prompt), isMemoryScarce: isMemoryScarce).digest(of: "/file")
        #expect(self.device.state.withLock { $0.evicted }.isEmpty)
        _ = try self.disk(for: IOJob(.background), isMemoryScarce: isMemoryScarce).digest(of: "/file")
        #expect(self.device.state.withLock { $0.evicted } == (isMemoryScarce ? [0..<16 << 20, 12 << 20..<20 << 20] : []))
    }

    @Test("After a failed write-back, which the kernel reports once, no sync succeeds")
    func failedWriteBack() throws {
        let file = try self.disk(for: IOJob(.prompt)).open("/file", .create)
        self.device.state.withLock { $0.failsOnce = true }
        #expect(throws: DiskError.self) { try file.write([UInt8](repeating: 1, count: 2 << 20), at: 0) }
        #expect(throws: DiskError.self) { try file.sync() }
    }

    @Test("A cancelled job cannot read or write, but can remove its files")
    func cancellation() throws {
        let job = IOJob(.background)
        let disk = self.disk(for: job)
        let file = try disk.open("/file", .create)
        job.cancel()
        #expect(#expect(throws: DiskError.self) { try file.read(at: 0, count: 1) }?.code == ECANCELED)
        #expect(#expect(throws: DiskError.self) { try file.write([1], at: 0) }?.code == ECANCELED)
        try disk.remove("/file")
    }

    @Test("Two jobs share one budget")
    func sharing() {
        var schedule = IOSchedule()
        let (batch, now) = (Duration.milliseconds(200), Duration.seconds(10))
        #expect(schedule.spend(batch, at: now) == now + .milliseconds(100))
        #expect(schedule.spend(batch, at: now) == now + .milliseconds(500))
        // A file server that hung delays nobody for long.
        #expect(schedule.spend(.seconds(600), at: .seconds(700)) < .seconds(701))
    }

    @Test("The share falls to an eighth while a member's syncs are slow, and recovers")
    func backoff() {
        var schedule = IOSchedule()
        var slowdowns: [Int] = []
        for second in [0, 1, 15, 30] {
            schedule.backOff(at: .seconds(second))
            slowdowns.append(schedule.slowdown(at: .seconds(second)))
        }
        #expect(slowdowns == [4, 4, 8, 8])
        #expect([59, 60, 90, 900].map { schedule.slowdown(at: .seconds($0)) } == [8, 4, 2, 2])
    }

    @Test("A real file is written back and evicted without a change of its content")
    func realFile() throws {
        let path = "/tmp/quorate-paced-\(UInt64.random(in: .min ... .max))"
        let budget = IOBudget(clock: SystemClock()) {
            true
        } sleep: { _ in
        }
        let disk = PacedDisk(RealDisk(), budget: budget, job: IOJob(.background))
        defer { try? disk.remove(path) }
        let bytes = [UInt8](repeating: 7, count: 3 << 20) + [1, 2, 3]
        try disk.writeAndSync(bytes, to: path)
        #expect(try disk.bytes(of: path) == bytes)
        let file = try disk.open(path, .read)
        let mapping = try file.map(Int64(bytes.count))
        mapping.yieldMemory()
        #expect(unsafe mapping.bytes.last == 3)
        extendLifetime(mapping)
    }
}

private final class SteppedClock: WallClock {
    private let time = Mutex(Duration.zero)

    func advance(by duration: Duration) { self.time.withLock { $0 += duration } }
    func uptime() -> Duration { self.time.withLock { $0 } }
    func now() -> Timestamp { Timestamp(seconds: 0) + self.uptime() }
    func sleep(for duration: Duration) { self.advance(by: duration) }
}

/// A disk with a page cache, on which only reading and writing back take time.
private final class ModelDevice: DiskView {
    static let timePerMebibyte = Duration.milliseconds(8)

    struct State {
        var dirty = 0
        var maxDirty = 0
        var evicted: [Range<Int64>] = []
        var failsOnce = false
    }

    let base: any Disk = SimulatedDisk(seed: 1)
    let clock = SteppedClock()
    let state = Mutex(State())

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        File(try self.base.open(path, mode), self)
    }

    func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }

    private func transfer(_ bytes: Int) { self.clock.advance(by: Self.timePerMebibyte * bytes / (1 << 20)) }

    private final class File: CachedFile {
        private let file: any DiskFile
        private let device: ModelDevice

        init(_ file: any DiskFile, _ device: ModelDevice) {
            self.file = file
            self.device = device
        }

        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
            self.device.transfer(count)
            return try self.file.read(at: offset, count: count)
        }

        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
            try self.file.write(bytes, at: offset)
            self.device.state.withLock { state in
                state.dirty += bytes.count
                state.maxDirty = max(state.maxDirty, state.dirty)
            }
        }

        func writeBack(waits: Bool) throws(DiskError) {
            self.device.transfer(self.device.state.withLock { exchange(&$0.dirty, with: 0) })
            if self.device.state.withLock({ exchange(&$0.failsOnce, with: false) }) { throw DiskError("write", self.path, EIO) }
        }

        func evict(_ range: Range<Int64>) { self.device.state.withLock { $0.evicted.append(range) } }
        func sync() throws(DiskError) { try self.writeBack(waits: true) }

        var path: String { self.file.path }
        func size() throws(DiskError) -> Int64 { try self.file.size() }
        func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
        func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
        func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
        func close() throws(DiskError) { try self.file.close() }
    }
}
