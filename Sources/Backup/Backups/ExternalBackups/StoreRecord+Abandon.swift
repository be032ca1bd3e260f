extension StoreRecord {
    /// Marks a restore as abandoned if it is still pending, so that no further host joins it. Blocks.
    package static func abandon(_ restore: RecordedRestore, of cluster: String, in files: any BackupFiles) throws(BackupError) {
        try StoreOwners.update(in: files) { (owners) throws(BackupError) in
            var record = try StoreRecord(of: cluster, in: owners, files)
            guard record.pendingRestore?.clusterID == restore.clusterID else { return false }
            record.endPendingRestore(as: .abandoned)
            record.store(of: cluster, in: &owners)
            return true
        }
    }
}
