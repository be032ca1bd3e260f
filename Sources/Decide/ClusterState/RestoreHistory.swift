internal import Runtimes

/// The restore requests that a cluster's data has already been through, oldest first.
///
/// Manifests in Git outlive a recovery, and a request that ran again would replace newer data. The history is therefore kept
/// with the data: in the status, in each member's directory, and in each snapshot's manifest.
package struct RestoreHistory: Sendable, Hashable {
    /// Stands for a restore by `spec.bootstrap.mode`, which is no request.
    package static let automatic = "auto"

    /// One fingerprint for each request.
    package private(set) var fingerprints: [String] = []

    /// Merges histories. The later ones count as newer.
    package init(_ histories: [String]...) {
        for history in histories { self.fingerprints = RuntimeConfiguration.mergeRestores(self.fingerprints, history) }
    }

    package func contains(_ fingerprint: String) -> Bool { self.fingerprints.contains(fingerprint) }
}
