/// Follows the versions of one key, and finds where its last deletion began.
///
/// Kubernetes deletes many objects in two steps: it sets `deletionTimestamp`, and removes the key once the finalizers have
/// run. A version from between the two is deleted again as soon as it is restored. Other keys are deleted in one step.
package struct DeletionTracker: Sendable {
    /// The first revision of the last deletion whose beginning was seen.
    package private(set) var revision: Int64?
    /// Whether the last version is an object that is being deleted.
    package private(set) var isTerminating = false
    private var isLive: Bool

    package init(key: [UInt8]) {
        // A compacted history can start with a tombstone. That of an object does not show when its deletion began.
        self.isLive = StorageKey(key) == nil
    }

    /// - Parameter followsGap: Whether the previous version may be compacted.
    package mutating func add(_ change: KeyChangeKind, at revision: Int64, followsGap: Bool = false) {
        self.isTerminating = change == .terminating
        if self.isLive, change.isDeletion, !(followsGap && self.isTerminating) { self.revision = revision }
        self.isLive = !change.isDeletion
    }

    package static func isTerminating(_ value: [UInt8]) -> Bool { ObjectMetadata(value)?.isTerminating == true }
}
