package import EtcdWire

/// What a revision did to a key. Key lists store the raw values.
package enum KeyChangeKind: UInt8, Sendable, Hashable {
    case created, changed
    /// The new value is a Kubernetes object with a `deletionTimestamp`.
    case terminating
    case deleted

    package init(_ event: WatchEvent) {
        if event.type == .delete {
            self = .deleted
        } else if DeletionTracker.isTerminating(event.kv.value) {
            self = .terminating
        } else {
            self = event.kv.version == 1 ? .created : .changed
        }
    }

    /// Whether it is any step of a deletion.
    package var isDeletion: Bool { self == .terminating || self == .deleted }
}
