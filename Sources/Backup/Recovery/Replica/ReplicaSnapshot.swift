package import Backups
internal import EtcdFiles
internal import Platform

/// A replica's database as it was at one commit. Another thread can read it while the follower continues. Every call blocks.
///
/// The follower does not reuse its pages until this is released. Results mean nothing once the database has been closed.
package struct ReplicaSnapshot: Sendable {
    private let path: String
    private let disk: any Disk
    /// The first two pages, which later commits overwrite.
    private let metaPages: [UInt8]
    private let pin: BoltReadTransaction
    package let compactRevision: Int64

    /// - Parameter pin: Of the last commit.
    init(_ files: ReplicaFiles, pin: BoltReadTransaction, compactRevision: Int64) throws {
        let file = try files.disk.open(files.database, .read)
        defer { try? file.close() }
        self.metaPages = try file.read(at: 0, count: 2 * BoltFile(file).meta.pageSize)
        self.path = files.database
        self.disk = files.disk
        self.pin = pin
        self.compactRevision = compactRevision
    }

    private func reading<Value>(for job: IOJob, _ body: (any Disk) throws -> Value) rethrows -> Value {
        defer { extendLifetime(self.pin) }
        return try body(FrozenDisk(base: self.disk.paced(for: job), path: self.path, metaPages: self.metaPages))
    }

    /// Reads all pages and rows.
    package func requireNoDamage(for job: IOJob) throws {
        try self.reading(for: job) { try ReplicaFiles(parentDirectory(of: self.path), disk: $0).requireNoDamage(in: self.path) }
    }

    /// The hash that etcd computes when it compacts this state to a revision; nil if that cannot be known.
    package func hash(compactingTo revision: Int64, for job: IOJob) throws -> MemberHash? {
        let compacted = max(0, self.compactRevision)
        let found = try self.reading(for: job) { try KeyHash.totals(self.path, at: revision, compactedTo: compacted, disk: $0) }
        // Without a live key, etcd hashes whatever its last compaction has not removed yet.
        guard let hash = found.hash, found.live > 0 || compacted == 0 else { return nil }
        return MemberHash(revision: revision, compactRevision: compacted, hash: hash)
    }

    /// Whether it has a member's hash; nil if a compaction keeps them from being compared.
    package func matches(_ expected: MemberHash, for job: IOJob) throws -> Bool? {
        // etcd versions disagree about the hash of the compacted revision itself.
        guard self.compactRevision <= expected.compactRevision, expected.compactRevision < expected.revision else { return nil }
        let found = try self.reading(for: job) {
            try KeyHash.totals(self.path, at: expected.revision, compactedTo: expected.compactRevision, disk: $0)
        }
        if found.hash == expected.hash { return true }
        return found.live > 0 || expected.compactRevision == 0 ? false : nil
    }
}

/// A disk on which one database keeps its meta pages, and so its content.
private struct FrozenDisk: DiskView {
    let base: any Disk
    let path: String
    let metaPages: [UInt8]

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        // The pages are plain, and a commit may be overwriting the bytes by which an encoded file is recognized.
        path == self.path ? FrozenFile(try self.base.stored.open(path, .read), self.metaPages) : try self.base.open(path, mode)
    }

    func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }
}

private final class FrozenFile: ReadOnlyFile {
    private let file: any DiskFile
    private let metaPages: [UInt8]

    init(_ file: any DiskFile, _ metaPages: [UInt8]) {
        self.file = file
        self.metaPages = metaPages
    }

    var path: String { self.file.path }
    func size() throws(DiskError) -> Int64 { try self.file.size() }
    func close() throws(DiskError) { try self.file.close() }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        var bytes = try self.file.read(at: offset, count: count)
        guard offset < self.metaPages.count else { return bytes }
        let frozen = self.metaPages[Int(offset)...].prefix(bytes.count)
        bytes.replaceSubrange(..<frozen.count, with: frozen)
        return bytes
    }
}
