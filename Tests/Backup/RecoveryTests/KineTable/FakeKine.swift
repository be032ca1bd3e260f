import CSQLite
import EtcdWire
import Platform
import TestSupport

/// A table that is written by kine's rules, and what its keys are by them.
@safe final class FakeKine {
    let path: String
    /// Keys that live, as kine's API shows them, but for their versions.
    private(set) var keys: [String: KeyValue] = [:]
    private(set) var revision: Int64 = 0
    private(set) var compactRevision: Int64 = 0
    private let handle: OpaquePointer
    private var isOpen = true
    /// The last revision of keys that are there no more.
    private var deleted: [String: Int64] = [:]

    init(_ path: String) throws {
        var opened: OpaquePointer?
        let code = unsafe sqlite3_open(path, &opened)
        guard code == SQLITE_OK, let handle = unsafe opened else { throw TestSupportError("sqlite3_open \(path): \(code)") }
        self.path = path
        unsafe self.handle = handle
        try self.run("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0")
        let numbers = ["created", "deleted", "create_revision", "prev_revision", "lease"].map { "\($0) INTEGER" }
        try self.run(
            "CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, \(numbers.joined(separator: ", ")), "
                + "value BLOB, old_value BLOB)")
        try self.insert("compact_rev_key", isCreation: true)
    }

    deinit { self.close() }

    /// Brings the log into the file and removes it, as whoever closes it last does.
    func close() {
        if self.isOpen { unsafe sqlite3_close(self.handle) }
        self.isOpen = false
    }

    func run(_ sql: String) throws {
        guard unsafe sqlite3_exec(self.handle, sql, nil, nil, nil) == SQLITE_OK else {
            throw TestSupportError("\(sql): \(unsafe String(cString: sqlite3_errmsg(self.handle)))")
        }
    }

    @discardableResult
    func insert(
        _ name: String, _ value: String = "", isCreation: Bool = false, isDeletion: Bool = false, create: Int64 = 0,
        previous: Int64 = 0, lease: Int64 = 0
    ) throws -> Int64 {
        let numbers = [isCreation ? 1 : 0, isDeletion ? 1 : 0, create, previous, lease].map { "\($0)" }
        try self.run(
            "INSERT INTO kine (name, value, created, deleted, create_revision, prev_revision, lease) "
                + "VALUES ('\(name)', CAST('\(value)' AS BLOB), \(numbers.joined(separator: ", ")))")
        self.revision = unsafe sqlite3_last_insert_rowid(self.handle)
        return self.revision
    }

    /// Creates the key or changes it.
    func put(_ name: String, _ value: String, lease: Int64 = 0) throws {
        let before = self.keys[name]
        let revision = try self.insert(
            name, value, isCreation: before == nil, create: before?.createRevision ?? 0,
            previous: before?.modRevision ?? self.deleted[name] ?? 0, lease: lease)
        self.keys[name] = KeyValue(
            key: Array(name.utf8), createRevision: before?.createRevision ?? revision, modRevision: revision,
            value: Array(value.utf8), lease: lease)
    }

    func delete(_ name: String) throws {
        guard let before = self.keys.removeValue(forKey: name) else { return }
        self.deleted[name] = try self.insert(name, isDeletion: true, previous: before.modRevision)
    }

    /// Removes what no revision from this one on shows.
    func compact(to revision: Int64) throws {
        try self.run(
            "DELETE FROM kine WHERE id <= \(revision) AND name <> 'compact_rev_key' "
                + "AND (deleted = 1 OR id IN (SELECT prev_revision FROM kine WHERE id <= \(revision)))")
        try self.run("UPDATE kine SET prev_revision = \(revision) WHERE name = 'compact_rev_key'")
        self.compactRevision = revision
    }
}
