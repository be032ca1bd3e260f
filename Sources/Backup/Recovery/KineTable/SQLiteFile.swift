internal import CSQLite

/// A connection to an SQLite file, for one thread. It writes: what stands in a log beside the file is brought into it.
@safe final class SQLiteFile {
    /// What errors name: the file that this one is a copy of.
    let source: String
    fileprivate let handle: OpaquePointer

    init(_ path: String, copyOf source: String) throws(KineTableError) {
        var opened: OpaquePointer?
        let code = unsafe sqlite3_open_v2(path, &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nil)
        guard code == SQLITE_OK, let handle = unsafe opened else {
            let error = unsafe KineTableError(code, of: opened, source)
            unsafe sqlite3_close_v2(opened)
            throw error
        }
        self.source = source
        unsafe self.handle = handle
    }

    deinit {
        unsafe sqlite3_close_v2(self.handle)
    }

    /// The first column of each row.
    func texts(_ sql: String) throws(KineTableError) -> [String] {
        let statement = try SQLiteStatement(sql, on: self)
        var texts: [String] = []
        while try statement.step() { texts.append(String(decoding: statement.bytes(0), as: UTF8.self)) }
        return texts
    }

    /// The first column of the first row; 0 where there is none.
    func number(_ sql: String) throws(KineTableError) -> Int64 {
        let statement = try SQLiteStatement(sql, on: self)
        return try statement.step() ? statement.integer(0) : 0
    }

    fileprivate func failure(_ code: Int32) -> KineTableError {
        unsafe KineTableError(code, of: self.handle, self.source)
    }
}

/// A statement whose rows are taken one after the other.
@safe final class SQLiteStatement {
    private let file: SQLiteFile
    private let handle: OpaquePointer

    init(_ sql: String, on file: SQLiteFile) throws(KineTableError) {
        var prepared: OpaquePointer?
        let code = unsafe sqlite3_prepare_v2(file.handle, sql, -1, &prepared, nil)
        guard code == SQLITE_OK, let handle = unsafe prepared else { throw file.failure(code) }
        self.file = file
        unsafe self.handle = handle
    }

    deinit {
        unsafe sqlite3_finalize(self.handle)
    }

    /// Goes to the next row.
    /// - Returns: Whether there is one.
    func step() throws(KineTableError) -> Bool {
        switch unsafe sqlite3_step(self.handle) {
        case SQLITE_ROW: return true
        case SQLITE_DONE: return false
        case let code: throw self.file.failure(code)
        }
    }

    /// 0 of a column that holds nothing.
    func integer(_ column: Int32) -> Int64 { unsafe sqlite3_column_int64(self.handle, column) }

    /// None of a column that holds nothing.
    func bytes(_ column: Int32) -> [UInt8] {
        // In this order, as a number would be made a text by the first call.
        guard let start = unsafe sqlite3_column_blob(self.handle, column) else { return [] }
        let count = unsafe Int(sqlite3_column_bytes(self.handle, column))
        return unsafe [UInt8](UnsafeRawBufferPointer(start: start, count: count))
    }
}

extension KineTableError {
    /// - Parameter connection: The one that failed; nil where there was no memory for it.
    fileprivate init(_ code: Int32, of connection: OpaquePointer?, _ source: String) {
        let text = unsafe connection.flatMap { unsafe sqlite3_errmsg($0) }.map { unsafe String(cString: $0) } ?? "out of memory"
        // The low byte says what kind of error it is.
        switch code & 0xFF {
        case SQLITE_ERROR: self.init(.otherSchema, source, "SQLite says: \(text)")
        case SQLITE_CORRUPT, SQLITE_NOTADB, SQLITE_FORMAT, SQLITE_TOOBIG:
            self.init(.damaged, source, "SQLite cannot read it: \(text); use another copy")
        default: self.init(.disk, source, "SQLite cannot read a copy of it: \(text)")
        }
    }
}
