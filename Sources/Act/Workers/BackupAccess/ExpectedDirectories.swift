internal import Backups
internal import Synchronization

/// The directories of one cluster's stores, as of its last turn. Its workers open their stores through ``StoreAccess``, so none
/// of them can create a directory that must exist.
final class ExpectedDirectories: Sendable {
    private let directories = Mutex<[StoreDirectory]>([])

    func set(_ directories: [StoreDirectory]) { self.directories.withLock { $0 = directories } }

    subscript(store: BackupLocation) -> StoreDirectory? { self.directories.withLock { $0.first { $0.path == store.path } } }
}
