internal import Backups
package import Platform

// Replaces a replica so that either the old or the new one survives any crash. Only the follower calls these.

extension ReplicaFiles {
    /// Where the next replica is built.
    package var replacement: ReplicaFiles { ReplicaFiles("\(self.directory)/next", disk: self.disk) }

    /// Keeps restores from using the replica.
    func withdraw() throws(DiskError) {
        try self.disk.deleteTree(self.history)
        try self.disk.syncDirectory(self.directory)
    }

    /// Withdraws a replica that is wrong or damaged, and keeps its database beside any replacement.
    /// - Returns: The database's new path; nil if there is none.
    @discardableResult
    package func moveAside() throws(DiskError) -> String? {
        guard try self.disk.stat(self.database)?.size ?? 0 > 0 else { return nil }
        let path = "\(self.directory)/rejected.db"
        try self.withdraw()
        try self.disk.rename(self.database, to: path)
        try self.disk.syncDirectory(self.directory)
        return path
    }

    /// Makes the complete replacement the replica.
    package func adoptReplacement() throws {
        let next = self.replacement.directory
        try self.disk.syncDirectory(self.directory)
        // A reader may be copying the database.
        try self.withLock(timeout: .seconds(600 + self.sizeBytes >> 20)) {
            try self.withdraw()
            for name in ["db", "checked", "history"] where try self.disk.stat("\(next)/\(name)") != nil {
                try self.disk.rename("\(next)/\(name)", to: "\(self.directory)/\(name)")
                for directory in [self.directory, next] { try self.disk.syncDirectory(directory) }
            }
        }
        try self.replacement.remove()
    }

    /// After a crash, completes a replacement whose adoption had begun, and removes any other.
    package func resumeReplacement() throws {
        if try self.disk.stat(self.history) == nil, try self.disk.stat(self.replacement.history) != nil {
            try self.adoptReplacement()
        } else {
            try self.replacement.remove()
        }
    }
}
