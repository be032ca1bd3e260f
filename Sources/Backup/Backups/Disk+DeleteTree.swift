internal import Glibc
package import Platform

extension Disk {
    /// Deletes a file, or a directory with all that is in it. A symbolic link is deleted, never followed. Does nothing if
    /// nothing is there.
    package func deleteTree(_ path: String) throws(DiskError) {
        do {
            return try self.remove(path)
        } catch {
            if error.code == ENOENT { return }
            guard error.code == ENOTEMPTY || error.code == EEXIST || error.code == EISDIR else { throw error }
        }
        for name in try self.list(path) { try self.deleteTree(path + "/" + name) }
        try self.remove(path)
    }
}
