import Platform

/// Reports each path before it is changed, so that a test can read what a writer has left at any point of its work.
// Unchecked: `willChange` is set only while no other thread uses the disk.
final class ChangeObservingDisk: Disk, @unchecked Sendable {
    var willChange: (String) -> Void = { _ in }
    let disk: SimulatedDisk

    init(_ disk: SimulatedDisk) {
        self.disk = disk
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        try (mode == .read ? self.disk : self.changing(path)).open(path, mode)
    }

    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }
    func rename(_ from: String, to: String) throws(DiskError) { try self.changing(to).rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.changing(path).remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.changing(path).makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.changing(path).syncDirectory(path) }

    private func changing(_ path: String) -> any Disk {
        self.willChange(path)
        return self.disk
    }
}
