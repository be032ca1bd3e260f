internal import Glibc

/// This host's disk, on which a file that root renames into place gets the owner of its directory.
///
/// Commands update a store's record as root. The service must still read it, and its capability does not apply on a file server.
package struct OwnerPreservingDisk: Disk {
    private let disk = RealDisk()

    package init() {}

    package func rename(_ from: String, to: String) throws(DiskError) {
        var directory = Glibc.stat()
        if geteuid() == 0, unsafe fstatat(AT_FDCWD, parentDirectory(of: to), &directory, 0) == 0 {
            // This fails where the file system maps all users to one, and is not needed there.
            _ = unsafe lchown(from, directory.st_uid, directory.st_gid)
        }
        try self.disk.rename(from, to: to)
    }

    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile { try self.disk.open(path, mode) }
    package func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    package func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    package func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    package func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }
    package func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }
}
