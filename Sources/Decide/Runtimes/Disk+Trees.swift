internal import Backups
package import Platform

extension Disk {
    /// All bytes of a file; nil where nothing is.
    package func contents(of path: String, limit: Int = 1 << 20) throws(DiskError) -> [UInt8]? {
        guard try self.stat(path) != nil else { return nil }
        let file = try self.open(path, .read)
        let bytes = try file.read(at: 0, count: limit)
        try file.close()
        return bytes
    }

    /// The names in a directory; none if it does not exist.
    func names(in path: String) throws(RuntimeError) -> [String] {
        try RuntimeError.onDisk { () throws(DiskError) in try self.stat(path) == nil ? [] : self.list(path) }
    }

    /// Puts a file in place whole: written beside, synced, renamed.
    package func replace(_ path: String, with bytes: [UInt8]) throws(DiskError) {
        let file = try self.open(path + ".tmp", .create)
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        try file.sync()
        try file.close()
        try self.rename(path + ".tmp", to: path)
        try self.syncDirectory(directory(of: path))
    }

    /// Makes all files and names below a directory durable.
    package func syncTree(_ path: String) throws(DiskError) {
        for name in try self.list(path) {
            let child = path + "/" + name
            if try self.stat(child)?.isDirectory == true {
                try self.syncTree(child)
            } else {
                let file = try self.open(child, .readWrite)
                try file.sync()
                try file.close()
            }
        }
        try self.syncDirectory(path)
    }

    /// Deletes a file, or a directory with all that is in it. A symbolic link is deleted, never followed. Nothing when
    /// nothing is there.
    package func removeTree(_ path: String) throws(DiskError) {
        try self.deleteTree(path)
    }
}

/// The directory that the last name of an absolute path stands in.
func directory(of path: String) -> String {
    let parent = path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[..<$0]) } ?? "."
    return parent.isEmpty ? "/" : parent
}
