internal import Synchronization

/// What was read of stores of snapshots, so that a look reads only what is new or changed since the last one. Shared by the
/// stores of one program. It may forget anything: then that is read again.
///
/// Other processes may use the same stores, and people change what is there. So each look lists the files with their tags,
/// which for a directory are made of size, time and inode:
/// - what was added, removed, replaced or written to shows at the next look;
/// - bytes that changed while the tag stayed, as on a failing disk, show at the next verification, which reads them again.
package final class KnownManifests: Sendable {
    /// One store.
    struct Directory: Sendable {
        /// What the store said of each file before it was read.
        var files: [String: BackupFile] = [:]
        /// The manifests that were read well, with the owner marks beside them.
        var links: [String: SnapshotDirectory.Link] = [:]
        /// What all of it amounted to; nil where anything was wrong, since that may pass.
        var catalog: SnapshotDirectory.Catalog?
        /// How many of the manifests the ``SnapshotIndex`` may lack.
        var unindexedCount = 0
    }

    private struct State {
        /// By path. Those that were not looked at for long go.
        var recent: [String: Directory] = [:]
        var older: [String: Directory] = [:]
        var looks = 0
    }

    private let state = Mutex(State())

    package init() {}

    subscript(path: String) -> Directory {
        self.state.withLock { $0.recent[path] ?? $0.older[path] } ?? Directory()
    }

    /// Whether the index of a store should be written again. The next call says so only after more manifests were read.
    func takeIndexUpdate(at path: String) -> Bool {
        self.state.withLock { state in
            guard state.recent[path]?.unindexedCount ?? 0 >= SnapshotIndex.updateThreshold else { return false }
            state.recent[path]?.unindexedCount = 0
            return true
        }
    }

    func keep(_ directory: Directory, at path: String) {
        self.state.withLock { state in
            state.recent[path] = directory
            state.looks += 1
            guard state.looks > 100 * state.recent.count else { return }
            state.older = state.recent
            state.recent = [:]
            state.looks = 0
        }
    }
}
