internal import MemberCore
internal import Platform
internal import Synchronization

/// How long the disk takes for what a member waits for.
final class DiskMeter: Sendable {
    struct Stats: Sendable, Hashable {
        var logSync = Histogram(from: 0.001, count: 14)
        var databaseCommit = Histogram(from: 0.001, count: 14)
        var logBytes: UInt64 = 0
    }

    private let clock: any WallClock
    private let state = Mutex(Stats())

    /// Told of syncs that took long.
    private let note: @Sendable (MemberEventLog.Event) -> Void

    init(_ clock: any WallClock, note: @escaping @Sendable (MemberEventLog.Event) -> Void = { _ in }) {
        self.clock = clock
        self.note = note
    }

    var stats: Stats { self.state.withLock { $0 } }

    /// Times the syncs that make a database commit durable.
    func timeCommit<Value>(_ body: () -> Value) -> Value {
        let begin = self.clock.uptime()
        defer { self.state.withLock { $0.databaseCommit.observe(self.clock.uptime() - begin) } }
        return body()
    }

    fileprivate func wroteLog(_ bytes: Int) { self.state.withLock { $0.logBytes += UInt64(bytes) } }

    fileprivate func sync(_ kind: MeteredFile.Kind, _ body: () throws(DiskError) -> Void) throws(DiskError) {
        let begin = self.clock.uptime()
        try body()
        let end = self.clock.uptime()
        if end - begin >= MemberEventLog.slowSync { self.note(.synced(kind == .log ? .log : .database, took: end - begin)) }
        if kind == .log { self.state.withLock { $0.logSync.observe(end - begin) } }
    }
}

/// A disk on which the syncs of a member's log and database are timed.
struct MeteredDisk: Disk {
    let disk: any Disk
    let meter: DiskMeter
    /// The directory of the log, and the database's file.
    let log: String
    let database: String

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        let file = try self.disk.open(path, mode)
        // What only reads is left alone.
        if case .read = mode { return file }
        if path.hasPrefix(self.database) { return MeteredFile(file, .database, self.meter) }
        // A new log is made in a directory beside, which takes its place: its first segment stays open, and is written to
        // until it is full.
        let isLog = path.hasPrefix(self.log + "/") || path.hasPrefix(self.log + ".tmp/")
        return isLog ? MeteredFile(file, .log, self.meter) : file
    }

    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }
}

private final class MeteredFile: DiskFile {
    enum Kind { case log, database }

    private let file: any DiskFile
    private let kind: Kind
    private let meter: DiskMeter

    init(_ file: any DiskFile, _ kind: Kind, _ meter: DiskMeter) {
        self.file = file
        self.kind = kind
        self.meter = meter
    }

    var path: String { self.file.path }

    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        if self.kind == .log { self.meter.wroteLog(bytes.count) }
        try self.file.write(bytes, at: offset)
    }

    func sync() throws(DiskError) {
        try self.meter.sync(self.kind) { () throws(DiskError) in try self.file.sync() }
    }

    func size() throws(DiskError) -> Int64 { try self.file.size() }
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] { try self.file.read(at: offset, count: count) }
    func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
    func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
    func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
    func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
    func map(_ size: Int64) throws(DiskError) -> DiskMapping { try self.file.map(size) }
    func close() throws(DiskError) { try self.file.close() }
}
