internal import Glibc
package import Platform
internal import Synchronization

/// The free space that directory stores, spools and scratch files leave on their volume, which etcd may use too.
package struct FreeSpaceReserve: Sendable {
    /// Returns the free and total bytes of the volume at a path; nil if they are not known.
    package typealias Volume = @Sendable (_ path: String) -> (free: Int64, total: Int64)?

    /// The environment variable that replaces the default size, in MiB.
    package static let variable = "QUORATE_RESERVE_MIB"
    /// The reserve on this host's volumes.
    package static let standard = FreeSpaceReserve(
        bytes: ProcessEnvironment.variable(Self.variable).flatMap { UInt32($0) }.map { Int64($0) << 20 })
    /// For a member's own data, which is what the space is reserved for.
    package static let disabled = FreeSpaceReserve { _ in nil }

    private let bytes: Int64?
    private let volume: Volume
    /// A further limit, such as a ``DiskQuota``: why that many more bytes may not be written, or nil if they may.
    package var quota: (@Sendable (_ count: Int64) -> String?)?

    /// - Parameter bytes: Nil for 1 GiB, or a quarter of a volume that is smaller than 4 GiB.
    package init(bytes: Int64? = nil, volume: @escaping Volume = { volumeBytes(at: $0) }) {
        self.bytes = bytes
        self.volume = volume
    }

    /// Why `count` more bytes may not be written at a path, as a sentence without its full stop. Nil if they may, or if the
    /// free space is not known.
    package func shortage(writing count: Int64, at path: String) -> String? {
        if let shortage = self.quota?(count) { return shortage }
        guard let (free, total) = self.volume(path) else { return nil }
        let reserve = self.bytes ?? min(total / 4, 1 << 30)
        guard free - reserve < count else { return nil }
        let needed = count > 1 << 20 ? "\(((count - 1) >> 20) + 1) MiB are needed, " : ""
        return "\(needed)\(free >> 20) MiB are free, and \(reserve >> 20) MiB must stay free for etcd (\(Self.variable))"
    }

    /// The standard reserve for a backup store. It is at least 1 MiB, for the small files that removing backups writes.
    /// - Parameter freeBytes: The free bytes at a path; nil where that is not known, as in a bucket.
    static func store(freeBytes: @escaping @Sendable (_ path: String) -> Int64?) -> FreeSpaceReserve {
        FreeSpaceReserve(bytes: Self.standard.bytes.map { max($0, 1 << 20) }) { path in
            freeBytes(path).map { (free: $0, total: max(volumeBytes(at: path)?.total ?? .max, 4 << 20)) }
        }
    }

    /// - Throws: ``BackupError/Code/full`` if `count` more bytes may not be written to the store at a path.
    func requireSpace(for count: Int64, inStore path: String) throws(BackupError) {
        guard let shortage = self.shortage(writing: count, at: path) else { return }
        var error = BackupError(
            .full, at: path,
            "the backup store is full: \(shortage). Make room there, name another store, or lower spec.backup.retention and "
                + "approve that with quorate backups --apply-retention")
        error.isOutOfSpace = true
        throw error
    }

    /// The same file, whose writes fail with `ENOSPC` instead of using the reserve.
    /// - Parameter directory: A directory on the file's volume.
    func enforced(on file: any DiskFile, in directory: String) -> any DiskFile { ScratchFile(file, directory, self) }
}

extension DiskError {
    /// Whether a write exceeded the free space, a quota or a file size limit. That says nothing about the state of a backup.
    package var isOutOfSpace: Bool { [ENOSPC, EDQUOT, EFBIG].contains(self.code) }
}

/// A file that respects a ``FreeSpaceReserve``. It is checked once for each MiB that is written, so small files always fit.
private final class ScratchFile: DiskFile {
    private static let checkInterval: Int64 = 1 << 20

    private let file: any DiskFile
    private let directory: String
    private let reserve: FreeSpaceReserve
    /// Bytes written since the last successful check.
    private let unchecked = Mutex<Int64>(0)

    init(_ file: any DiskFile, _ directory: String, _ reserve: FreeSpaceReserve) {
        self.file = file
        self.directory = directory
        self.reserve = reserve
    }

    var path: String { self.file.path }

    func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) {
        // A file that does not grow must not fail because others have used up a quota.
        let count = Int64(bytes.count)
        let added = self.reserve.quota == nil ? count : max(0, min(count, offset + count - (try self.file.size())))
        try self.adding(added) { () throws(DiskError) in try self.file.write(bytes, at: offset) }
    }

    func allocate(to size: Int64) throws(DiskError) {
        try self.adding(max(0, size - (try self.file.size()))) { () throws(DiskError) in try self.file.allocate(to: size) }
    }

    private func adding(_ count: Int64, _ write: () throws(DiskError) -> Void) throws(DiskError) {
        let shortage = self.unchecked.withLock { unchecked -> String? in
            unchecked += count
            guard count > 0, unchecked > Self.checkInterval else { return nil }
            let shortage = self.reserve.shortage(writing: count, at: self.directory)
            if shortage == nil { unchecked = 0 }
            return shortage
        }
        do throws(DiskError) {
            if let shortage { throw DiskError(operation: "write", path: self.path, code: ENOSPC, reason: shortage) }
            try write()
        } catch {
            var error = error
            if error.isOutOfSpace { error.reason += "; make room there, and try again" }
            throw error
        }
    }

    func size() throws(DiskError) -> Int64 { try self.file.size() }
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] { try self.file.read(at: offset, count: count) }
    func truncate(to size: Int64) throws(DiskError) {
        let added = self.reserve.quota == nil ? 0 : size - (try self.file.size())
        guard added > 0 else { return try self.file.truncate(to: size) }
        try self.adding(added) { () throws(DiskError) in try self.file.truncate(to: size) }
    }
    func sync() throws(DiskError) { try self.file.sync() }
    func tryLock() throws(DiskError) -> Bool { try self.file.tryLock() }
    func tryFlock() throws(DiskError) -> Bool { try self.file.tryFlock() }
    func map(_ size: Int64) throws(DiskError) -> DiskMapping { try self.file.map(size) }
    func close() throws(DiskError) { try self.file.close() }
}
