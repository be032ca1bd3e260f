import Glibc
import Platform
import Synchronization

/// The real disk, with a fault in the files that receive snapshots. It starts after their first megabyte.
final class SnapshotFaultDisk: Disk {
    enum Fault: Sendable { case full, stalled }

    private let disk = RealDisk()
    private let fault: Mutex<Fault?>

    init(_ fault: Fault?) { self.fault = Mutex(fault) }

    func repair() { self.fault.withLock { $0 = nil } }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        let file = try self.disk.open(path, mode)
        return path.hasSuffix(".part") ? File(file: file, disk: self) : file
    }

    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }

    private final class File: DiskFile {
        private let file: any DiskFile
        private let disk: SnapshotFaultDisk

        init(file: any DiskFile, disk: SnapshotFaultDisk) {
            self.file = file
            self.disk = disk
        }

        var path: String { self.file.path }

        func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
            while offset >= 1 << 20, let fault = self.disk.fault.withLock(\.self) {
                guard fault == .stalled else {
                    throw DiskError(operation: "pwrite", path: self.path, code: ENOSPC, reason: "No space left on device")
                }
                // This is the receiver's own thread.
                usleep(10_000)
            }
            try self.file.write(bytes, at: offset)
        }

        func sync() throws(DiskError) { try self.file.sync() }
        func size() throws(DiskError) -> Int64 { try self.file.size() }
        func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] { try self.file.read(at: offset, count: count) }
        func truncate(to size: Int64) throws(DiskError) { try self.file.truncate(to: size) }
        func allocate(to size: Int64) throws(DiskError) { try self.file.allocate(to: size) }
        func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
        func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
        func map(_ size: Int64) throws(DiskError) -> DiskMapping { try self.file.map(size) }
        func close() throws(DiskError) { try self.file.close() }
    }
}
