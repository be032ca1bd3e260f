internal import Backups
internal import Platform
internal import Resources

extension ModelCluster {
    func verify(_ manifest: SnapshotManifest, _ level: VerificationSpec.Level, _ now: Timestamp) -> SnapshotVerification {
        var proof = SnapshotVerification(manifest, level == .restore ? .restored : .checked, at: now)
        if let obstacle = self.verificationBlocker {
            proof.result = .unknown
            proof.message = obstacle
        } else if self.damagedSnapshots.contains(manifest.name) {
            proof.result = .damaged
            proof.message = "at byte 1: a bit is wrong"
        }
        return proof
    }
}
