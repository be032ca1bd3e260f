/// One change of one key, as kine keeps it.
struct KineRow: Sendable, Hashable {
    /// The revision: each change has the next.
    var id: Int64
    var name: [UInt8]
    var isCreation: Bool
    var isDeletion: Bool
    /// Of the row that made the key; 0 in that row itself, and in a deletion.
    var createRevision: Int64
    /// Of the key's row before this one; 0 where there was none.
    var previousRevision: Int64
    /// Seconds that the key lives, counted anew from each start of kine; 0 for ever.
    var lease: Int64
    var value: [UInt8]

    init(
        id: Int64, name: [UInt8], isCreation: Bool = false, isDeletion: Bool = false, createRevision: Int64 = 0,
        previousRevision: Int64 = 0, lease: Int64 = 0, value: [UInt8] = []
    ) {
        self.id = id
        self.name = name
        self.isCreation = isCreation
        self.isDeletion = isDeletion
        self.createRevision = createRevision
        self.previousRevision = previousRevision
        self.lease = lease
        self.value = value
    }

    /// The row by which kine knows how far it has compacted.
    static let compactionName = Array("compact_rev_key".utf8)
}

/// kine's table, read from the first revision to the last. Only one row is in memory at a time.
///
/// Format: kine, `pkg/drivers/sqlite/sqlite.go`.
final class KineTable {
    private static let columns = "id, name, created, deleted, create_revision, prev_revision, lease, value"

    /// Of the last row; 0 where there is none.
    let revision: Int64
    /// History up to here is gone, but for the last row of each key.
    let compactRevision: Int64
    private let rows: SQLiteStatement
    private let source: String

    /// - Parameters:
    ///   - copy: See ``KineFile/copy(to:disk:progress:)``. It is written to.
    ///   - source: The file that errors name.
    init(_ copy: String, of source: String) throws(KineTableError) {
        let file = try SQLiteFile(copy, copyOf: source)
        // Whoever wrote the file may have put anything into its schema.
        for setting in ["trusted_schema = OFF", "cell_size_check = ON"] { _ = try file.texts("PRAGMA \(setting)") }
        let tables = try file.texts("SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name")
        guard tables.contains("kine") else {
            let others = tables.isEmpty ? "it has none" : "it has \(tables.prefix(8).joined(separator: ", "))"
            throw KineTableError(
                .otherSchema, source,
                "this SQLite file has no table kine, in which K3s keeps its objects: \(others)"
                    + "; if it is from an export that failed, export again")
        }
        let present = Set(try file.texts("SELECT name FROM pragma_table_info('kine')"))
        let missing = Self.columns.split(separator: ", ").map(String.init).filter { !present.contains($0) }
        guard missing.isEmpty else {
            throw KineTableError(
                .otherSchema, source,
                "its table kine does not have kine's columns: it has no \(missing.joined(separator: ", "))")
        }
        let problems = try file.texts("PRAGMA quick_check('kine')")
        guard problems == ["ok"] else {
            throw KineTableError(
                .damaged, source, "SQLite reports damage: \(problems.first ?? "no details"); use another copy")
        }
        self.revision = try file.number("SELECT MAX(id) FROM kine")
        self.compactRevision = try file.number("SELECT MAX(prev_revision) FROM kine WHERE name = 'compact_rev_key'")
        self.rows = try SQLiteStatement("SELECT \(Self.columns) FROM kine ORDER BY id", on: file)
        self.source = source
    }

    /// The next row; nil after the last.
    func next() throws(KineTableError) -> KineRow? {
        guard try self.rows.step() else { return nil }
        let row = KineRow(
            id: self.rows.integer(0), name: self.rows.bytes(1), isCreation: self.rows.integer(2) != 0,
            isDeletion: self.rows.integer(3) != 0, createRevision: self.rows.integer(4),
            previousRevision: self.rows.integer(5), lease: self.rows.integer(6), value: self.rows.bytes(7))
        guard row.id > 0, !row.name.isEmpty else {
            throw KineTableError(.damaged, self.source, "row \(row.id) of its table kine has no name, or no revision")
        }
        return row
    }
}
