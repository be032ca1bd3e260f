internal import Glibc
internal import Platform
internal import Synchronization
internal import WriteAheadLog

/// A disk on which a WAL segment that was listed in a spool stays readable after the archiver has pruned it.
///
/// A segment is pruned only once the backup store has it, so its files are then read from the store. A long restore therefore
/// does not make the spool grow. Only segments that were listed through this disk fall back, so a reader that needs nothing but
/// the spool sends no request to the store.
final class ArchiveFallbackDisk: Disk {
    private let disk: any Disk
    private let roots: [String]
    /// The paths of the listed segments that have a root to fall back to.
    private let listed = Mutex<Set<String>>([])

    /// - Parameter roots: Directories that may hold copies of the same archives. Each falls back to those before it.
    init(_ disk: any Disk, roots: [String]) {
        self.disk = disk
        self.roots = roots
    }

    func list(_ path: String) throws(DiskError) -> [String] {
        let names = try self.disk.list(path)
        if self.roots.dropFirst().contains(where: { path.hasPrefix("\($0)/") }) {
            let segments = names.filter { SegmentName($0) != nil }.map { "\(path)/\($0)" }
            self.listed.withLock { $0.formUnion(segments) }
        }
        return names
    }

    func stat(_ path: String) throws(DiskError) -> FileInfo? {
        if let info = try self.disk.stat(path) { return info }
        return try self.copy(of: path)?.info
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        do throws(DiskError) { return try self.disk.open(path, mode) } catch {
            guard error.code == ENOENT, mode == .read, let copy = try self.copy(of: path) else { throw error }
            return try self.disk.open(copy.path, mode)
        }
    }

    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }

    /// The copy of a pruned segment or of its time marks; nil for any other path, and if no root has one.
    private func copy(of path: String) throws(DiskError) -> (path: String, info: FileInfo)? {
        let suffix = ArchiveDirectory.timesSuffix
        let segment = path.hasSuffix(suffix) ? String(path.dropLast(suffix.count)) : path
        // Pruning removes a segment before its time marks. While the segment exists, missing marks were never written.
        guard self.listed.withLock({ $0.contains(segment) }), try self.disk.stat(segment) == nil,
            let own = self.roots.lastIndex(where: { path.hasPrefix("\($0)/") })
        else { return nil }
        for root in self.roots[..<own] {
            let copy = root + path.dropFirst(self.roots[own].count)
            if let info = try self.disk.stat(copy) { return (copy, info) }
        }
        return nil
    }
}
