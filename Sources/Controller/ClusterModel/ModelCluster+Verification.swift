package import Backups
package import Platform
package import Resources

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

extension SnapshotVerification {
    package init(_ manifest: SnapshotManifest, _ result: Result, at time: Timestamp) {
        self.init(
            snapshot: manifest.name, number: manifest.number, takenAt: manifest.labels.takenAt,
            revision: manifest.contents.reached, result: result, time: time)
    }
}
