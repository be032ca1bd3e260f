package import Backups
internal import Platform
internal import Synchronization

/// A backup store in memory, for tests and the simulation. It keeps to the rules of S3, or to stricter ones: no locks, no
/// renames, and no file whose name is the folder of another's.
package final class MemoryFiles: BackupFiles {
    /// What is asked of the store.
    package enum Operation: String, Sendable, Hashable, CaseIterable {
        case list, stat, read, put, upload, write, commit, remove, sweep
    }

    /// What goes wrong with a call.
    package enum Fault: Sendable, Hashable {
        /// Nothing is done.
        case refusal(BackupError.Code)
        /// All is done, but the answer is lost.
        case lostAnswer
    }

    private struct File: Sendable {
        var bytes: [UInt8]
        var info: BackupFile
    }

    private struct State: Sendable {
        var files: [String: File] = [:]
        /// The names of `files` in byte order, so that no call has to visit every file.
        var names: [String] = []
        var uploads: [Int: (name: String, bytes: [UInt8], begun: Timestamp)] = [:]
        /// How many tags and uploads there have been.
        var count = 0
        var now = Timestamp(seconds: 1_800_000_000)
        var calls: [Operation: Int] = [:]
        var fault: (@Sendable (Operation, String) -> Fault?)?

        /// The names that do not sort before `name`.
        func sortedNames(from name: String) -> ArraySlice<String> {
            var (low, high) = (0, self.names.count)
            while low < high {
                let middle = (low + high) / 2
                if self.names[middle].utf8.lexicographicallyPrecedes(name.utf8) { low = middle + 1 } else { high = middle }
            }
            return self.names[low...]
        }

        func list(_ prefix: String) -> [BackupFile] {
            let matching = self.sortedNames(from: prefix).prefix(while: { $0.utf8.starts(with: prefix.utf8) })
            return matching.compactMap { self.files[$0]?.info }
        }

        /// Whether `name` is the folder of a file, or one of its own folders is a file.
        func hasFolderConflict(_ name: String) -> Bool {
            if !self.list("\(name)/").isEmpty { return true }
            return name.indices.contains(where: { name[$0] == "/" && self.files[String(name[..<$0])] != nil })
        }

        mutating func insert(_ file: File) {
            self.remove(file.info.name)
            let index = self.sortedNames(from: file.info.name).startIndex
            self.names.insert(file.info.name, at: index)
            self.files[file.info.name] = file
        }

        mutating func remove(_ name: String) {
            guard let file = self.files.removeValue(forKey: name) else { return }
            let index = self.sortedNames(from: file.info.name).startIndex
            self.names.remove(at: index)
        }
    }

    package let uri: String
    private let state = Mutex(State())

    package init(uri: String = "s3://memory") {
        self.uri = uri
    }

    // MARK: For tests

    /// How often each call was made since this was asked last.
    package func takeCalls() -> [Operation: Int] {
        self.state.withLock { state in
            defer { state.calls = [:] }
            return state.calls
        }
    }

    /// Decides about each call, by its operation and the name it is about, whether it goes wrong.
    package func fail(_ fault: (@Sendable (Operation, String) -> Fault?)?) {
        self.state.withLock { $0.fault = fault }
    }

    /// Lets time pass for the store.
    package func advance(by duration: Duration) {
        self.state.withLock { $0.now = $0.now + duration }
    }

    /// How many uploads were neither committed nor dropped.
    package var uploadCount: Int { self.state.withLock { $0.uploads.count } }

    /// Changes a file's bytes behind everybody's back; its tag stays.
    package func edit(_ name: String, _ change: @Sendable (inout [UInt8]) -> Void) {
        self.state.withLock { state in
            guard var file = state.files[name] else { return }
            change(&file.bytes)
            state.files[name] = file
        }
    }

    /// Lists a file as being in S3 Glacier, and refuses to read it.
    package func moveToColdStorage(_ name: String) {
        self.state.withLock { $0.files[name]?.info.coldStorageClass = "GLACIER" }
    }

    // MARK: BackupFiles

    package func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        try self.call(.list, prefix) { state throws(BackupError) in state.list(prefix) }
    }

    package func stat(_ name: String) throws(BackupError) -> BackupFile? {
        try self.call(.stat, name) { state throws(BackupError) in state.files[name]?.info }
    }

    package func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.call(.read, name) { state throws(BackupError) in
            guard let bytes = state.files[name]?.bytes else { throw self.missing(name) }
            guard state.files[name]?.info.coldStorageClass == nil else { throw BackupError(.refused, at: name, "is archived") }
            guard offset >= 0, offset < bytes.count, count > 0 else { return [] }
            return Array(bytes[Int(offset)...].prefix(count))
        }
    }

    @discardableResult
    package func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.call(.put, name) { state throws(BackupError) in try self.store(name, bytes, condition, in: &state) }
    }

    package func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        let number = try self.call(.upload, name) { state throws(BackupError) in
            _ = try FileName(checking: name)
            state.count += 1
            state.uploads[state.count] = (name, [], state.now)
            return state.count
        }
        return MemoryUpload(self, number, name)
    }

    package func remove(_ names: [String]) throws(BackupError) {
        for name in names {
            try self.call(.remove, name) { state throws(BackupError) in
                _ = try FileName(checking: name)
                state.remove(name)
            }
        }
    }

    package func freeBytes() -> Int64? { nil }

    package func sweep() throws(BackupError) {
        try self.call(.sweep, "") { state throws(BackupError) in
            let now = state.now
            state.uploads = state.uploads.filter { now - $0.value.begun <= .seconds(86_400) }
        }
    }

    // MARK: Uploads

    fileprivate func write(_ bytes: [UInt8], to number: Int, _ name: String) throws(BackupError) {
        try self.call(.write, name) { state throws(BackupError) in
            guard state.uploads[number] != nil else { throw self.missing(name) }
            state.uploads[number]!.bytes += bytes
        }
    }

    fileprivate func commit(_ number: Int, _ name: String) throws(BackupError) -> BackupFile {
        try self.call(.commit, name) { state throws(BackupError) in
            guard let upload = state.uploads[number] else { throw self.missing(name) }
            let info = try self.store(name, upload.bytes, .absent, in: &state)
            state.uploads[number] = nil
            return info
        }
    }

    fileprivate func abandon(_ number: Int) {
        self.state.withLock { $0.uploads[number] = nil }
    }

    // MARK: Helpers

    private func missing(_ name: String) -> BackupError {
        BackupError(.notFound, at: "\(self.uri)/\(name)", "there is no such file")
    }

    private func store(
        _ name: String, _ bytes: [UInt8], _ condition: PutCondition, in state: inout State
    ) throws(BackupError) -> BackupFile {
        _ = try FileName(checking: name)
        guard !state.hasFolderConflict(name) else {
            throw BackupError(.refused, at: "\(self.uri)/\(name)", "one file's name would be the folder of another's")
        }
        let present = state.files[name]?.info.tag
        let isMet =
            switch condition {
            case .always: true
            case .absent: present == nil
            case .unchanged(let tag): present == tag
            }
        guard isMet else { throw BackupError(.conflict, at: "\(self.uri)/\(name)", "was written by another writer") }
        state.count += 1
        let info = BackupFile(name: name, size: Int64(bytes.count), modified: state.now, tag: "\"\(state.count)\"")
        state.insert(File(bytes: bytes, info: info))
        return info
    }

    private func call<Value: Sendable>(
        _ operation: Operation, _ name: String, _ work: (inout State) throws(BackupError) -> Value
    ) throws(BackupError) -> Value {
        let decide = self.state.withLock { state in
            state.calls[operation, default: 0] += 1
            return state.fault
        }
        // Asked without the lock, so that it may use the store itself.
        let fault = decide?(operation, name)
        if case .refusal(let code) = fault { throw BackupError(code, at: "\(self.uri)/\(name)", "\(operation): was refused") }
        let result = self.state.withLock { state in Result { () throws(BackupError) in try work(&state) } }
        if fault == .lostAnswer {
            throw BackupError(.unavailable, at: "\(self.uri)/\(name)", "\(operation): no answer came")
        }
        return try result.get()
    }
}

private final class MemoryUpload: ObservableUpload {
    private let files: MemoryFiles
    private let number: Int
    private let name: String
    private let handler = Mutex<(@Sendable () -> Void)?>(nil)

    init(_ files: MemoryFiles, _ number: Int, _ name: String) {
        self.files = files
        self.number = number
        self.name = name
    }

    func write(_ bytes: [UInt8]) throws(BackupError) { try self.files.write(bytes, to: self.number, self.name) }
    func abandon() { self.files.abandon(self.number) }
    func onProgress(_ handler: @escaping @Sendable () -> Void) { self.handler.withLock { $0 = handler } }

    /// As in a bucket, the last bytes are sent only now.
    func commit() throws(BackupError) -> BackupFile {
        self.handler.withLock { $0 }?()
        return try self.files.commit(self.number, self.name)
    }
}
