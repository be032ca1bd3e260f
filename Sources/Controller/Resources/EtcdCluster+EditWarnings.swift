extension EtcdCluster {
    /// The effects of removing a field that no step of a plan shows, as sentences.
    package func warnings(changingTo new: EtcdClusterSpec) -> [String] {
        var warnings: [String] = []
        if self.spec.auth != nil, new.auth == nil {
            warnings.append(
                "Without spec.auth, authentication stays enabled and the controller keeps its access as root; to turn it off, "
                    + "run `etcdctl auth disable` afterwards.")
        }
        if self.spec.backup?.encryption != nil, let backup = new.backup, backup.encryption == nil {
            warnings.append(
                "Without spec.backup.encryption, new backups are stored in plaintext, and a revert does not encrypt them.")
        }
        if self.spec.backup?.archive != nil, new.backup?.archive == nil {
            warnings.append(
                "Without spec.backup.archive, new writes have no point-in-time recovery, and a revert may leave a gap.")
        }
        return warnings
    }
}
