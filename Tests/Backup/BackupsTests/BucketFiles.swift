import Backups
import Platform
import Synchronization

/// A bucket in memory that notes what is read of it, and fails when it is told to. Also the stores of which it is the only one.
final class BucketFiles: BackupFiles, BackupStores {
    private struct State {
        var files: [String: BackupFile] = [:]
        var contents: [String: [UInt8]] = [:]
        var reads: [(name: String, bytes: Range<Int>)] = []
        var failure: BackupError?
        var calls = 0
    }

    let uri = "s3://bucket"
    private let state = Mutex(State())

    func fill(_ name: String, _ bytes: [UInt8], at seconds: Int64 = 1) {
        self.state.withLock { state in
            let tag = "\(Int(state.files[name]?.tag ?? "0")! + 1)"
            state.files[name] = BackupFile(
                name: name, size: Int64(bytes.count), modified: Timestamp(seconds: seconds), tag: tag)
            state.contents[name] = bytes
        }
    }

    /// Has every call fail, or none.
    func fail(_ error: BackupError?) {
        self.state.withLock { $0.failure = error }
    }

    /// How often anything was asked.
    var calls: Int { self.state.withLock { $0.calls } }

    /// What was read, in order.
    var reads: [Range<Int>] { self.state.withLock { $0.reads.map(\.bytes) } }

    /// How often the byte was fetched that was fetched most often.
    var most: Int {
        self.state.withLock { state in
            var most = 0
            for read in state.reads {
                most = max(most, state.reads.count { $0.name == read.name && $0.bytes.contains(read.bytes.lowerBound) })
            }
            return most
        }
    }

    private func look<Value: Sendable>(_ body: (inout State) -> Value) throws(BackupError) -> Value {
        let result = self.state.withLock { state -> Result<Value, BackupError> in
            state.calls += 1
            if let failure = state.failure { return .failure(failure) }
            return .success(body(&state))
        }
        return try result.get()
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.look { state in
            state.files.values.filter { $0.name.hasPrefix(prefix) }
                .sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        }
    }

    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.look { $0.files[name] } }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        let bytes = try self.look { state -> [UInt8]? in
            guard let bytes = state.contents[name] else { return nil }
            let range = min(bytes.count, Int(offset))..<min(bytes.count, Int(offset) + count)
            state.reads.append((name, range))
            return Array(bytes[range])
        }
        guard let bytes else { throw BackupError(.notFound, at: "\(self.uri)/\(name)", "there is no such file") }
        return bytes
    }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw BackupError(.refused, "not here")
    }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw BackupError(.refused, "not here") }
    func remove(_ names: [String]) throws(BackupError) { throw BackupError(.refused, "not here") }
    func freeBytes() -> Int64? { nil }
    func sweep() throws(BackupError) {}

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        guard uri == self.uri || uri.hasPrefix("\(self.uri)/") else {
            throw BackupError(.refused, at: uri, "no such bucket is described")
        }
        return (self, String(uri.dropFirst(self.uri.count + 1)))
    }
}
