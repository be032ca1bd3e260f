internal import EtcdFiles

/// How an embedded store is kept.
package struct EmbeddedStoreConfiguration: Sendable {
    /// Bytes after which a log segment is cut.
    package var segmentBytes: Int64 = 8_000_000
    /// Changed rows after which the database is committed. What is not yet committed is in the log, from which a restart
    /// takes it; so this bounds the time that takes, and memory.
    var commitRows = 20_000
    /// The same in bytes of rows.
    var commitBytes = 16_000_000
    /// How long a changed row waits at most for a commit, so that a store at rest restarts at once.
    var commitInterval: Duration = .seconds(5)
    /// Entries after which the log is cut, and let go of up to the cut before: the database has what was in it.
    var snapshotEntries = 100_000
    /// The same in bytes of the log.
    var snapshotBytes = 8_000_000
    /// The database is rewritten when it is so large, and half of it is free.
    var wastedBytes: Int64 = 16_000_000
    /// The largest request, encoded (etcd's `--max-request-bytes`).
    var maximumRequestBytes = 1_572_864
    /// The shortest lease, in seconds.
    var minimumLeaseTTL: Int64 = 2
    /// How often expired leases are looked for.
    var tickInterval: Duration = .milliseconds(500)
    /// How often a watch that asked for it hears that nothing changed.
    var progressInterval: Duration = .seconds(600)
    /// Responses a watch may be behind before the rest waits in the store's history.
    var watchQueueLimit = 64
    /// The ids of a store that is being made; random when nil.
    package var identity: (memberID: UInt64, clusterID: UInt64)?
    /// Called once, with why, when the disk failed and the store stopped. The process should end: nothing that it says
    /// from then on can be relied on.
    package var onFatal: @Sendable (String) -> Void = { _ in }

    package init() {}

    var log: WALConfiguration { WALConfiguration(segmentBytes: self.segmentBytes, commitIsDurable: true) }
}

/// Why an embedded store cannot be opened, or had to stop.
struct EmbeddedStoreError: Error, Hashable, CustomStringConvertible {
    var code: Code
    /// Names the file, and the offset in it where there is one.
    var message: String

    init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    init(_ error: DatabaseError) {
        self.init(error.isOfDisk ? .disk : .corrupt, error.message)
    }

    init(_ error: WALError) {
        let code: Code =
            switch error.code {
            case .disk: .disk
            case .locked: .locked
            default: .corrupt
            }
        self.init(code, error.description)
    }

    var description: String { self.message }

    enum Code: Sendable, Hashable {
        /// Another process has the store open.
        case locked
        /// What was durable is damaged or missing. The files are left as they are.
        case corrupt
        case disk
    }
}
