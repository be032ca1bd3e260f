package import Backups

/// An action that failed. It may have taken effect all the same: the next observation shows.
package struct ActionError: Error, Hashable, CustomStringConvertible {
    /// The raw values are reasons of conditions and requests.
    package enum Reason: String, Sendable, Hashable {
        /// etcd refuses a change that it will soon accept: a wait, not a failure.
        case tooEarly = "TooEarly"
        /// A background job was cancelled because it made no progress.
        case stalled = "Stalled"
        case unreachable = "Unreachable"
        case refused = "Refused"
        case notAllowed = "NotAllowed"
        case diskFailed = "DiskFailed"
        case other = "Other"

        case engineMissing = "EngineMissing"
        case noPort = "NoPort"
        case startFailed = "StartFailed"

        /// A backup store does not answer.
        case storeAway = "StoreUnavailable"
        case storeChanged = "StoreChanged"
        case storeDenied = "StoreDenied"
        case storeFull = "StoreFull"
        case badSnapshot = "BadSnapshot"
        case snapshotIncomplete = "SnapshotIncomplete"
        case snapshotDamaged = "SnapshotDamaged"
        case snapshotNotFound = "SnapshotNotFound"
        case identityMissing = "IdentityMissing"
        /// The backups do not reach the target of a restore.
        case notReachable = "NotReachable"
        /// The sources of a restore no longer yield its data, so that trying again is of no use.
        case unrestorable = "Unrestorable"
        /// A restore has stopped a serving cluster, and cannot read the WALs of a majority of its members.
        case lastWritesUnreadable = "LastWritesUnreadable"

        case noAuthorities = "NoAuthorities"
        case certificatesFailed = "CertificatesFailed"
        case noPasswords = "NoPasswords"
        case noPassword = "NoPassword"
        case badPassword = "BadPassword"
        case noSecrets = "NoSecrets"
        case notPermitted = "NotPermitted"
        case unreadable = "Unreadable"
        case storeFailed = "StoreFailed"
    }

    package var action: String
    package var reason: Reason
    package var message: String

    package init(action: String, reason: Reason, message: String) {
        self.action = action
        self.reason = reason
        self.message = message
    }

    package var description: String { "\(self.action): \(self.message)" }
}

extension BackupError {
    package var reason: ActionError.Reason {
        switch self.code {
        case .incomplete: .snapshotIncomplete
        case .damaged: .snapshotDamaged
        case .notFound: .snapshotNotFound
        case .refused: .refused
        case .conflict: .storeChanged
        case .unavailable: .storeAway
        case .denied: .storeDenied
        case .full: .storeFull
        case .needsIdentity: .identityMissing
        case .disk: .diskFailed
        }
    }
}
