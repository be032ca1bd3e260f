package import EtcdWire
package import Platform

/// etcd's write-ahead log, open for writing: segments of records with a running CRC-32C, preallocated, locked.
///
/// Each call of ``append(_:_:)`` is one write and one sync; when it returns, its entries are durable. After the first
/// error every call throws that error again: what a failed sync left behind is unknown, and the process must stop.
/// Owned by one thread.
package final class WriteAheadLog {
    package let directory: String
    private let disk: any Disk
    private let configuration: WALConfiguration
    private let metadata: [UInt8]
    private(set) var segments: [(name: SegmentName, file: any DiskFile)]
    private var offset: Int64
    /// The newest segment has been written up to here, with records or with zeros; see ``zeros(after:)``.
    private var preparedOffset: Int64 = 0
    private var crc: UInt32
    private var state: HardState
    private var lastIndex: UInt64
    private var failure: WALError?

    private init(
        _ directory: String, _ disk: any Disk, _ configuration: WALConfiguration, _ contents: LogContents,
        _ segments: [(name: SegmentName, file: any DiskFile)], offset: Int64, crc: UInt32
    ) {
        self.directory = directory
        self.disk = disk
        self.configuration = configuration
        self.segments = segments
        self.metadata = contents.metadata
        self.state = contents.state
        // The next segment is named after this. A reader would skip a snapshot record that lies before a lower name.
        self.lastIndex = max(contents.lastIndex, contents.snapshots.last?.index ?? 0)
        self.offset = offset
        self.crc = crc
    }

    // MARK: Opening

    /// Creates a log. After a crash it is either complete or absent; see ``isAbsent(_:disk:)``.
    ///
    /// An existing directory is kept, with its owner and mode: it may be a mount point, or its parent may be read-only.
    /// - Parameters:
    ///   - metadata: Whose log it is, an encoded ``WALMetadata``; repeated in each segment.
    ///   - start: The snapshot that the log goes on from; by default it begins at the beginning.
    package static func create(
        _ directory: String, metadata: [UInt8], after start: WALSnapshot = WALSnapshot(), disk: any Disk,
        configuration: WALConfiguration = .init()
    ) throws(WALError) -> WriteAheadLog {
        let name = SegmentName(sequence: 0, index: start.index)
        var bytes: [UInt8] = []
        var crc: UInt32 = 0
        Frame.append(.crc, [], crc: &crc, to: &bytes)
        Frame.append(.metadata, metadata, crc: &crc, to: &bytes)
        Frame.append(.snapshot, start.encoded(), crc: &crc, to: &bytes)
        let path = withoutTrailingSlashes(directory)
        let file =
            try WALError.onDisk({ () throws(DiskError) in try disk.stat(path) }) == nil
            ? try self.createDirectory(path, with: name, bytes, disk, configuration)
            : try self.createSegment(name, bytes, in: path, disk, configuration)
        var contents = LogContents()
        contents.metadata = metadata
        contents.lastIndex = start.index
        return WriteAheadLog(
            directory, disk, configuration, contents, [(name, file)], offset: Int64(bytes.count), crc: crc)
    }

    /// Whether no log was created at this path: nothing is there, or a directory that is empty except for `lost+found`, hidden
    /// files and the temporary file of an interrupted creation.
    package static func isAbsent(_ directory: String, disk: any Disk) throws(WALError) -> Bool {
        try WALError.onDisk { () throws(DiskError) in
            guard let info = try disk.stat(directory) else { return true }
            guard info.isDirectory else { return false }
            return try disk.list(directory).allSatisfy { $0 == "lost+found" || $0 == Self.firstTemporary || $0.hasPrefix(".") }
        }
    }

    /// The name of the first segment until it is durable. ``cut()`` and etcd use the same name, and overwrite such a file.
    private static let firstTemporary = "0.tmp"

    /// Writes the first segment into a temporary directory, and renames that directory.
    private static func createDirectory(
        _ directory: String, with name: SegmentName, _ header: [UInt8], _ disk: any Disk, _ configuration: WALConfiguration
    ) throws(WALError) -> any DiskFile {
        try WALError.onDisk { () throws(DiskError) in
            let temporary = directory + ".tmp"
            if try disk.stat(temporary) != nil {
                for leftover in try disk.list(temporary) { try disk.remove("\(temporary)/\(leftover)") }
            }
            try disk.makeDirectory(temporary)
            let file = try disk.open("\(temporary)/\(name)", .createNew)
            _ = try file.tryLock()
            if configuration.preallocates { try file.allocate(to: configuration.segmentBytes) }
            try file.write(header, at: 0)
            try file.sync()
            try disk.syncDirectory(temporary)
            try disk.rename(temporary, to: directory)
            try disk.syncDirectory(parent(of: directory))
            return file
        }
    }

    /// Writes the first segment under a temporary name in an existing directory, and renames that file.
    private static func createSegment(
        _ name: SegmentName, _ header: [UInt8], in directory: String, _ disk: any Disk, _ configuration: WALConfiguration
    ) throws(WALError) -> any DiskFile {
        guard try self.isAbsent(directory, disk: disk) else {
            throw WALError(.disk, directory, "cannot create a WAL here: it is not an empty directory")
        }
        let temporary = "\(directory)/\(Self.firstTemporary)"
        let file = try WALError.onDisk { () throws(DiskError) in try disk.open(temporary, .create) }
        // Checked again under the lock: the rename below would replace the segment of a process that was faster.
        guard try WALError.onDisk({ () throws(DiskError) in try file.tryLock() }), try self.isAbsent(directory, disk: disk)
        else {
            throw WALError(.locked, directory, "the log is in use by another process")
        }
        try WALError.onDisk { () throws(DiskError) in
            // Whoever made the directory may not have synced its name. A parent that this user cannot read is left alone.
            do throws(DiskError) { try disk.syncDirectory(parent(of: directory)) } catch {
                let (permissionDenied, readOnlyFileSystem): (Int32, Int32) = (13, 30)
                guard error.code == permissionDenied || error.code == readOnlyFileSystem else { throw error }
            }
            try file.truncate(to: 0)
            if configuration.preallocates { try file.allocate(to: configuration.segmentBytes) }
            try file.write(header, at: 0)
            try file.sync()
            try disk.rename(temporary, to: "\(directory)/\(name)")
            try disk.syncDirectory(directory)
        }
        return file
    }

    /// Opens a log for writing and reads it from a snapshot on. A torn tail is kept beside as `<segment>.broken`, then cut;
    /// what it held was never acknowledged. Damage to anything else throws, and changes nothing.
    package static func open(
        _ directory: String, after snapshot: WALSnapshot, disk: any Disk, configuration: WALConfiguration = .init()
    ) throws(WALError) -> (log: WriteAheadLog, contents: LogContents) {
        let (log, contents, _) = try self.open(directory, from: snapshot, disk, configuration)
        return (log, contents)
    }

    /// Cuts a torn tail off a log, as ``open(_:after:disk:configuration:)`` does, and as etcd does when it starts.
    /// - Returns: How the log ended before: ``LogEnd/clean`` or ``LogEnd/torn(file:offset:)``. Worse throws.
    package static func repair(
        _ directory: String, disk: any Disk, configuration: WALConfiguration = .init()
    ) throws(WALError) -> LogEnd {
        let (log, _, end) = try self.open(directory, from: nil, disk, configuration)
        try log.close()
        return end
    }

    private static func open(
        _ directory: String, from snapshot: WALSnapshot?, _ disk: any Disk, _ configuration: WALConfiguration
    ) throws(WALError) -> (log: WriteAheadLog, contents: LogContents, end: LogEnd) {
        let locked = try self.lock(directory, from: snapshot, disk)
        var builder = LogBuilder(after: snapshot)
        var unsettled = Unsettled()
        var cursor = try LogReader.cursor(directory, from: snapshot, disk: disk, configuration: configuration)
        while let item = try cursor.next() {
            try builder.add(item, directory)
            unsettled.add(item)
        }
        let contents = try builder.finish(cursor.place.file, at: cursor.place.offset)
        guard let window = cursor.window, let last = locked.last?.name, last.sequence < .max, contents.lastIndex < .max else {
            throw WALError(.corrupt, directory, "the log has run out of numbers")
        }
        // A full disk cannot shorten a preallocated segment.
        if cursor.isCutOff, configuration.preallocates, window.size < configuration.segmentBytes {
            throw WALError(.corrupt, window.path, at: Int64(cursor.offset), "the segment is truncated inside a record")
        }
        let log = WriteAheadLog(
            directory, disk, configuration, contents, locked, offset: Int64(cursor.offset), crc: cursor.crc ?? 0)
        try log.settle(window, from: unsettled.offset, to: cursor.offset)
        return (log, contents, cursor.end ?? .clean)
    }

    /// Where in the newest segment what may have been read from a cache alone begins: with the first entry above the commit
    /// index, and with what the last sync was for. That is the last entries and all since the ones before them, for a commit
    /// index is not synced by itself; and the index that is written with entries can cover them.
    private struct Unsettled {
        private var segment: SegmentName?
        private var entries: [(index: UInt64, offset: Int)] = []
        /// How many of ``entries``, from the first, are committed.
        private var settled = 0
        private var last = 0
        /// Where the last entries without another record between them begin, and where the ones before do.
        private var (run, runBefore, isInRun) = (0, 0, false)

        mutating func add(_ item: LogItem) {
            self.last = Int(item.offset)
            if item.segment != self.segment {
                self.segment = item.segment
                self.entries = []
                self.settled = 0
                (self.run, self.runBefore, self.isInRun) = (self.last, self.last, false)
            }
            if case .entry = item.kind {
                if !self.isInRun { (self.run, self.runBefore) = (self.last, self.run) }
                self.isInRun = true
            } else {
                self.isInRun = false
            }
            switch item.kind {
            case .entry(let entry):
                self.entries.append((entry.index, self.last))
            case .state(let state):
                while self.settled < self.entries.count, self.entries[self.settled].index <= state.commit { self.settled += 1 }
            default: break
            }
        }

        var offset: Int {
            min(self.runBefore, self.settled < self.entries.count ? self.entries[self.settled].offset : self.last)
        }
    }

    private static func lock(
        _ directory: String, from snapshot: WALSnapshot?, _ disk: any Disk
    ) throws(WALError) -> [(name: SegmentName, file: any DiskFile)] {
        var locked: [(name: SegmentName, file: any DiskFile)] = []
        for name in try LogReader.names(directory, from: snapshot?.index, disk: disk) {
            let path = "\(directory)/\(name)"
            let file = try WALError.onDisk { () throws(DiskError) in try disk.open(path, .readWrite) }
            guard try WALError.onDisk({ () throws(DiskError) in try file.tryLock() }) else {
                throw WALError(.locked, path, "the log is in use by another process")
            }
            locked.append((name, file))
        }
        return locked
    }

    /// Makes sure that what was just read is what a next reader will read, and that nothing follows it.
    ///
    /// The last batch may have been read from a cache that a failed sync left behind: it is written again before anyone
    /// relies on it. What follows the last record is zeroed, for a record must never be found behind the end.
    private func settle(_ window: FileWindow, from start: Int, to end: Int) throws(WALError) {
        let file = self.segments[self.segments.count - 1].file
        let garbageEnd = try window.endOfContent(from: end)
        let settled = try window.read(start, count: end - start)
        try self.guarded { () throws(DiskError) in
            if garbageEnd > end { try self.keepAside(file, upTo: garbageEnd) }
            let zeros = [UInt8](repeating: 0, count: garbageEnd - end)
            try file.write(settled + zeros, at: Int64(start))
            if self.configuration.preallocates { try file.allocate(to: self.configuration.segmentBytes) }
            try file.sync()
            // So may the segment's name have been.
            try self.disk.syncDirectory(self.directory)
        }
    }

    private func keepAside(_ file: any DiskFile, upTo end: Int) throws(DiskError) {
        let copy = try self.disk.open(file.path + ".broken", .create)
        try copy.truncate(to: 0)
        var offset = 0
        while offset < end {
            let part = try file.read(at: Int64(offset), count: min(FileWindow.chunk, end - offset))
            guard !part.isEmpty else { break }
            try copy.write(part, at: Int64(offset))
            offset += part.count
        }
        try copy.sync()
        try copy.close()
        try self.disk.syncDirectory(self.directory)
    }

    // MARK: Writing

    /// Writes entries and, where given, a hard state after them, and makes them durable: one write, one sync. A hard state
    /// that only moves the commit index is written but not waited for, as in etcd.
    package func append(_ entries: [RaftEntry], _ state: HardState? = nil) throws(WALError) {
        if let failure { throw failure }
        // An empty state says nothing, and is not written; one without a term is none.
        let state = state == HardState() ? nil : state
        precondition(state.map { $0.term > 0 } ?? true, "a hard state has a term")
        precondition(entries.allSatisfy { $0.term > 0 && $0.index > 0 }, "an entry has a term and an index")
        precondition(entries.allSatisfy { $0.kind == .normal || !$0.data.isEmpty }, "a change of members says which")
        var bytes: [UInt8] = []
        bytes.reserveCapacity(entries.reduce(64) { $0 + $1.data.count + 64 })
        var writer = ProtoWriter()
        for entry in entries {
            entry.encode(into: &writer)
            Frame.append(.entry, writer.bytes, crc: &self.crc, to: &bytes)
            writer.removeAll()
        }
        if let state { Frame.append(.state, state.encoded(), crc: &self.crc, to: &bytes) }
        guard !bytes.isEmpty else { return }
        let mustSync = !entries.isEmpty || state.map { $0.term != self.state.term || $0.vote != self.state.vote } ?? false
        if let state { self.state = state }
        if let last = entries.last { self.lastIndex = last.index }
        try self.write(bytes, sync: mustSync)
        if self.offset >= self.configuration.segmentBytes { try self.cut() }
    }

    /// Notes that a snapshot is durable, so that the log can be read from it.
    package func append(_ snapshot: WALSnapshot) throws(WALError) {
        if let failure { throw failure }
        var bytes: [UInt8] = []
        Frame.append(.snapshot, snapshot.encoded(), crc: &self.crc, to: &bytes)
        self.lastIndex = max(self.lastIndex, snapshot.index)
        try self.write(bytes, sync: true)
    }

    /// Waits for what was written without waiting: a commit index that something else is about to rest on.
    package func sync() throws(WALError) {
        if let failure { throw failure }
        let file = self.segments[self.segments.count - 1].file
        try self.guarded { () throws(DiskError) in try file.sync() }
    }

    private func write(_ bytes: [UInt8], sync: Bool) throws(WALError) {
        let (file, zeros) = (self.segments[self.segments.count - 1].file, self.zeros(after: bytes.count))
        try self.guarded { () throws(DiskError) in
            try file.write(zeros == 0 ? bytes : bytes + repeatElement(0, count: zeros), at: self.offset)
            if sync { try file.sync() }
        }
        self.offset += Int64(bytes.count)
        self.preparedOffset = max(self.preparedOffset, self.offset + Int64(zeros))
    }

    /// How many zeros to append to a write of `count` bytes, to prepare the segment for the writes that follow.
    ///
    /// The first sync of a block that is only reserved also commits the file system's journal, which takes longer than a small
    /// write itself. Zeros in steps avoid that without the long pause of filling a whole segment. Large writes do without.
    private func zeros(after count: Int) -> Int {
        let end = self.offset + Int64(count)
        guard self.configuration.preallocates, count < 32 << 10, end > self.preparedOffset else { return 0 }
        return Int(max(0, min(256 << 10, self.configuration.segmentBytes - end)))
    }

    /// Ends the segment and begins the next: whole and durable under a temporary name before it gets its own.
    package func cut() throws(WALError) {
        if let failure { throw failure }
        let last = self.segments[self.segments.count - 1]
        let name = SegmentName(sequence: last.name.sequence + 1, index: self.lastIndex + 1)
        var bytes: [UInt8] = []
        var crc = self.crc
        Frame.append(.crc, [], crc: &crc, to: &bytes)
        Frame.append(.metadata, self.metadata, crc: &crc, to: &bytes)
        if self.state != HardState() { Frame.append(.state, self.state.encoded(), crc: &crc, to: &bytes) }
        let header = bytes
        let file = try self.guarded { () throws(DiskError) in
            try last.file.truncate(to: self.offset)
            try last.file.sync()
            let temporary = "\(self.directory)/\(name.sequence % 2).tmp"
            let file = try self.disk.open(temporary, .create)
            try file.truncate(to: 0)
            _ = try file.tryLock()
            if self.configuration.preallocates { try file.allocate(to: self.configuration.segmentBytes) }
            try file.write(header, at: 0)
            try file.sync()
            try self.disk.rename(temporary, to: "\(self.directory)/\(name)")
            try self.disk.syncDirectory(self.directory)
            return file
        }
        self.segments.append((name, file))
        self.offset = Int64(header.count)
        self.preparedOffset = 0
        self.crc = crc
    }

    /// Removes the segments that reading from a snapshot at `index` does not need. Oldest first, each made durable before
    /// the next, so that no crash leaves a gap.
    /// - Parameter count: So many of the newest stay in any case. etcd's servers keep 5.
    package func purge(before index: UInt64, keeping count: Int = 1) throws(WALError) {
        precondition(count > 0, "the segment that is written stays")
        if let failure { throw failure }
        let names = try WALError.onDisk { () throws(DiskError) in try self.disk.list(self.directory) }
            .compactMap { SegmentName($0) }.sorted()
        guard let keep = names.lastIndex(where: { $0.index <= index }) else { return }
        for name in names[..<min(keep, max(0, names.count - count))] {
            try self.guarded { () throws(DiskError) in
                try self.disk.remove("\(self.directory)/\(name)")
                try self.disk.syncDirectory(self.directory)
                if self.segments.count > 1, self.segments[0].name == name { try self.segments.removeFirst().file.close() }
            }
        }
    }

    /// Lets go of all segments but the newest: they stay on the disk, and are neither locked nor purged any more.
    package func release() throws(WALError) {
        for segment in self.segments.dropLast() {
            try self.guarded { () throws(DiskError) in try segment.file.close() }
        }
        self.segments.removeFirst(self.segments.count - 1)
    }

    /// The newest segment, which is being written.
    package var segment: SegmentName { self.segments[self.segments.count - 1].name }
    /// Bytes of records in it.
    package var segmentSize: Int64 { self.offset }

    /// Ends the log. What was appended is durable already.
    package func close() throws(WALError) {
        for segment in self.segments {
            try WALError.onDisk { () throws(DiskError) in try segment.file.close() }
        }
        self.failure = self.failure ?? WALError(.disk, self.directory, "the log is closed")
    }

    /// Runs file operations; the first that fails ends the log for good.
    private func guarded<Value>(_ body: () throws(DiskError) -> Value) throws(WALError) -> Value {
        do throws(DiskError) {
            return try body()
        } catch {
            let failure = WALError(error)
            self.failure = failure
            throw failure
        }
    }
}

private func withoutTrailingSlashes(_ path: String) -> String {
    var path = path
    while path.count > 1, path.hasSuffix("/") { path.removeLast() }
    return path
}

private func parent(of path: String) -> String {
    guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
    return slash == path.utf8.startIndex ? "/" : String(path.utf8[..<slash]) ?? "."
}
