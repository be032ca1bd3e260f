internal import Backups
package import Platform

// Replaces a replica so that either the old or the new one survives any crash. Only the follower calls these.

extension ReplicaFiles {
    /// Where the next replica is built.
    package var replacement: ReplicaFiles { ReplicaFiles("\(self.directory)/next", disk: self.disk) }

    /// Keeps restores from using the replica. Its database stays until a replacement is complete.
    /// - Returns: The database's path.
    @discardableResult
    package func withdraw() throws(DiskError) -> String {
        try self.disk.deleteTree(self.history)
        try self.disk.syncDirectory(self.directory)
        return self.database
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
