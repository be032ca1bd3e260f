internal import Backups
internal import Codecs
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// The writes that one undo, revert or undelete attempted. It holds no values: those, and whether each write succeeded, are in
/// the cluster's history.
struct RecoveryRecord: Sendable {
    /// The first line of the file.
    struct Header: Sendable, Codable {
        var verb: String
        var time: String
        var etcdPrefix: String
        /// The cluster's revision before the first write.
        var startRevision: Int64
    }

    /// A line that is synced before its write is sent.
    struct Write: Sendable, Codable {
        var key: String
        /// The mod revision that it replaces; 0 for a missing key.
        var expectedRevision: Int64
        /// Identifies the written value in the history. Nil for a removal.
        var digest: String?
    }

    /// The last line, unless the run was interrupted.
    struct Footer: Sendable, Codable {
        var endRevision: Int64
    }

    var id: String
    var header: Header
    var writes: [Write]
    var footer: Footer?

    /// A value includes its object's random UID, which the record lacks, so a password cannot be guessed from this.
    static func digest(of value: [UInt8]) -> String { hexadecimal(SHA256.hash(value).prefix(8)) }

    /// The attempts for each object, sorted by key.
    var objects: [(key: StorageKey, writes: [Write])] {
        let layout = KeyLayout(prefix: self.header.etcdPrefix)
        return Dictionary(grouping: self.writes, by: \.key).compactMap { key, writes in
            layout.parse(Array(key.utf8)).map { (key: $0, writes: writes) }
        }.sorted { $0.key < $1.key }
    }
}

/// A cluster's records: one file of JSON lines each, on the controller's disk. Every call blocks.
struct RecoveryRecords: Sendable {
    static let maxCount = 100
    private static let suffix = ".jsonl"
    private static let maxFileBytes = 256 << 20
    /// How many objects of each record a listing names.
    private static let maxListed = 4

    private let directory: String
    private let parent: String
    private let disk: any Disk

    init(in clusterDirectory: String, _ disk: any Disk) {
        self.directory = "\(clusterDirectory)/.object-records"
        self.parent = clusterDirectory
        self.disk = disk
    }

    private func path(_ id: String) -> String { "\(self.directory)/\(id)\(Self.suffix)" }

    /// Oldest first, because an ID starts with its time.
    private func ids() throws -> [String] {
        guard try self.disk.stat(self.directory) != nil else { return [] }
        return try self.disk.list(self.directory).filter { $0.hasSuffix(Self.suffix) }.map {
            String($0.dropLast(Self.suffix.count))
        }
    }

    /// Also removes the oldest records beyond ``maxCount``.
    /// - Returns: The ID, such as `20270102-080043-5f1c`.
    func create(_ header: RecoveryRecord.Header) throws -> String {
        let digits = header.time.filter(\.isNumber).prefix(14)
        let existing = try self.ids()
        var id: String
        repeat {
            id = "\(digits.prefix(8))-\(digits.dropFirst(8))-\(hexadecimal(UInt64.random(in: 0...0xffff), digits: 4))"
        } while existing.contains(id)
        try self.disk.makeDirectory(self.directory)
        try self.append([header], to: id, mode: .createNew)
        // A concurrent run may have removed it.
        for old in existing.dropLast(Self.maxCount - 1) { try? self.disk.remove(self.path(old)) }
        try self.disk.syncDirectory(self.directory)
        try self.disk.syncDirectory(self.parent)
        return id
    }

    func append(_ lines: [some Encodable], to id: String, mode: OpenMode = .readWrite) throws {
        let file = try self.disk.open(self.path(id), mode)
        defer { try? file.close() }
        try file.write(lines.flatMap { ObjectJSON.encode($0) + [UInt8(ascii: "\n")] }, at: try file.size())
        try file.sync()
    }

    func read(_ id: String) throws -> RecoveryRecord {
        guard try self.ids().contains(id) else {
            throw RecoveryError(
                .notFound, "", "this controller has no such record for this cluster; `quorate objects records` lists them")
        }
        let file = try self.disk.open(self.path(id), .read)
        defer { try? file.close() }
        let size = Int(clamping: try file.size())
        // A crash can tear the last line. Its write was never sent.
        let bytes = try file.read(at: 0, count: min(size, Self.maxFileBytes))
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast().map { Array($0) }
        let footer = lines.last.flatMap { ObjectJSON.decode(RecoveryRecord.Footer.self, $0) }
        let writes = lines.compactMap { ObjectJSON.decode(RecoveryRecord.Write.self, $0) }
        guard let header = lines.first.flatMap({ ObjectJSON.decode(RecoveryRecord.Header.self, $0) }), size == bytes.count,
            footer == nil || writes.count == lines.count - 2, (1 ..< .max).contains(header.startRevision)
        else { throw RecoveryError(.damaged, self.path(id), "the record is damaged; undo its period with --since instead") }
        return RecoveryRecord(id: id, header: header, writes: writes, footer: footer)
    }

    /// - Parameter id: The record whose objects are all listed; nil for a summary of every record.
    func events(listing id: String?) throws -> [ObjectEvent] {
        var (items, notes) = ([RecordReport.Item](), [ObjectEvent]())
        for name in try id.map({ [$0] }) ?? self.ids() {
            do {
                let record = try self.read(name)
                let objects = record.objects
                items.append(
                    RecordReport.Item(
                        id: name, time: record.header.time, verb: record.header.verb, isFinished: record.footer != nil,
                        objects: objects.prefix(id == nil ? Self.maxListed : .max).map { ReportedObject($0.key) },
                        totalObjects: objects.count))
            } catch let error where id == nil {
                notes.append(.note(text: "\(error)"))
            }
        }
        return notes + [.records(report: RecordReport(records: items))]
    }
}

/// Keeps the record of one run. A run that writes nothing leaves none.
actor RecoveryRecorder {
    private let request: ObjectRequest
    private let records: RecoveryRecords
    nonisolated let encryption: ObjectEncryption?
    /// For reads. Writes go through ``write(_:stopsAtFailure:)``.
    nonisolated let writer: UndeleteWriter
    private var id: String?

    init(_ request: ObjectRequest, in records: RecoveryRecords, writer: UndeleteWriter, encryption: ObjectEncryption?) {
        self.encryption = encryption
        self.request = request
        self.records = records
        self.writer = writer
    }

    /// Encrypts the values, makes the writes durable in the record, and then sends them.
    func write(_ plain: [UndeleteWriter.Item], stopsAtFailure: Bool = false) async throws -> [UndeleteWriter.Outcome] {
        let items = try await self.encrypted(plain)
        let writes = items.map {
            RecoveryRecord.Write(
                key: String(decoding: $0.key, as: UTF8.self), expectedRevision: $0.expectedRevision,
                digest: $0.isRemoval ? nil : RecoveryRecord.digest(of: $0.value))
        }
        do {
            let id = try await self.begin()
            try await blocking { [records] in try records.append(writes, to: id) }
        } catch let error as DiskError {
            throw RecoveryError(
                .disk, "", "stopped before a write that could not be recorded: \(error). Fix the controller's disk")
        }
        return try await self.writer.write(items, stopsAtFailure: stopsAtFailure)
    }

    /// See ``ObjectEncryption/prepare(toWrite:in:isChecked:)``.
    func prepare(toWrite keys: [StorageKey]) async throws -> [String] {
        try await self.encryption?.prepare(toWrite: keys, in: self.stored, isChecked: self.checksKeys) ?? []
    }

    private var stored: LiveObjects { LiveObjects(self.writer.client, self.request.layout) }
    private var checksKeys: Bool {
        !self.request.allowsUnusedKey && self.request.skippedChecks?.contains(ObjectCheck.encryptionName) != true
    }

    private func encrypted(_ items: [UndeleteWriter.Item]) async throws -> [UndeleteWriter.Item] {
        guard let encryption else { return items }
        var result = items
        for (index, item) in items.enumerated() where !item.isRemoval {
            guard let key = self.request.layout.parse(item.key) else { continue }
            result[index].value = try await encryption.encrypt(item.value, as: key, in: self.stored, isChecked: self.checksKeys)
        }
        return result
    }

    /// - Returns: The ID of the record, if there is one.
    func finish() async -> String? {
        // The footer only shortens the search for the writes.
        if let id, let revision = try? await self.revision() {
            try? await blocking { [records] in try records.append([RecoveryRecord.Footer(endRevision: revision)], to: id) }
        }
        return self.id
    }

    private func begin() async throws -> String {
        if let id { return id }
        let header = RecoveryRecord.Header(
            verb: self.request.verb.rawValue, time: Timestamp(seconds: self.writer.clock.now().seconds).rfc3339,
            etcdPrefix: self.request.etcdPrefix, startRevision: try await self.revision())
        let id = try await blocking { [records] in try records.create(header) }
        self.id = id
        return id
    }

    private nonisolated func revision() async throws -> Int64 {
        let request = RangeRequest(key: Array(self.request.layout.root.utf8), keysOnly: true)
        return try await self.writer.retrying { () async throws(EtcdError) in
            try await self.writer.client.range(request).header.revision
        }
    }
}
