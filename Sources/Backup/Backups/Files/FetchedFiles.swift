internal import Dispatch
internal import Glibc
internal import Platform
internal import Synchronization

/// The downloads of files that are open or were closed recently. All who open one file share its download.
///
/// Open files are always kept. Of closed ones, it keeps the snapshot that was opened last in each store, because a restore
/// opens that several times, and the most recently used others up to a limit. So the scratch space does not grow with the
/// amount that is read.
final class FetchedFiles: Sendable {
    private struct Key: Hashable {
        var path: String
        var tag: String
    }

    private struct Entry {
        var file: FetchedFile
        /// How many have it open.
        var readers = 0
        var closedAt: ContinuousClock.Instant
    }

    private struct State {
        var entries: [Key: Entry] = [:]
        /// The closed files that take scratch space, least recently used first.
        var closed: [(key: Key, blocks: Int)] = []
        /// The snapshot that was opened last, by the URI of its store.
        var snapshots: [String: Key] = [:]
        /// Whether a thread will look for what nobody needs any more.
        var isWatched = false

        /// Removes closed files until the rest is within the limit.
        /// - Returns: The removed files, to be released outside of the lock.
        mutating func evict(keeping maxBlocks: Int) -> [FetchedFile] {
            let spared = Set(self.snapshots.values)
            let candidates = self.closed.filter { !spared.contains($0.key) }
            var blocks = candidates.reduce(0) { $0 + $1.blocks }
            var evicted: [FetchedFile] = []
            for candidate in candidates where blocks > maxBlocks {
                blocks -= candidate.blocks
                if let file = self.remove(candidate.key) { evicted.append(file) }
            }
            return evicted
        }

        mutating func remove(_ key: Key) -> FetchedFile? {
            guard let file = self.entries.removeValue(forKey: key)?.file else { return nil }
            self.closed.removeAll { $0.key == key }
            if self.snapshots[file.files.uri] == key { self.snapshots[file.files.uri] = nil }
            return file
        }
    }

    private let scratch: ScratchBlocks
    private let keeps: Duration?
    private let maxBlocks: Int
    private let state = Mutex(State())

    /// - Parameter maxBlocks: How many blocks of closed files are kept, besides the last snapshot of each store.
    init(_ scratch: ScratchBlocks, keeps: Duration?, maxBlocks: Int = 128) {
        self.scratch = scratch
        self.keeps = keeps
        self.maxBlocks = maxBlocks
    }

    func open(_ file: BackupFile, of files: any BackupFiles) -> FetchedFile {
        let key = Key(path: "\(files.uri)/\(file.name)", tag: file.tag)
        // Snapshots of other tools have any name. A small one is cheap to download again.
        let isSnapshot = file.size > Int64(self.maxBlocks / 4) * ScratchBlocks.size && !file.name.hasSuffix(".wal")
        let scratch = isSnapshot ? self.scratch.separate() : self.scratch
        let (opened, evicted) = self.state.withLock { state in
            var entry = state.entries[key] ?? Entry(file: FetchedFile(file, of: files, scratch), closedAt: ContinuousClock.now)
            entry.readers += 1
            state.entries[key] = entry
            if !entry.file.isSmall { state.closed.removeAll { $0.key == key } }
            if isSnapshot { state.snapshots[files.uri] = key }
            return (entry.file, isSnapshot ? state.evict(keeping: self.maxBlocks) : [])
        }
        withExtendedLifetime(evicted) {}
        return opened
    }

    /// - Parameter keepsDownload: False to free the file's scratch space now, unless another reader has it open.
    func close(_ file: FetchedFile, keepsDownload: Bool = true) {
        let key = Key(path: "\(file.files.uri)/\(file.file.name)", tag: file.file.tag)
        let (needsWatch, evicted) = self.state.withLock { state -> (Bool, [FetchedFile]) in
            state.entries[key]?.readers -= 1
            state.entries[key]?.closedAt = ContinuousClock.now
            defer { state.isWatched = true }
            guard state.entries[key]?.readers == 0, !file.isSmall else { return (!state.isWatched, []) }
            guard keepsDownload else { return (!state.isWatched, state.remove(key).map { [$0] } ?? []) }
            state.closed.append((key, max(1, file.keptBlocks)))
            return (!state.isWatched, state.evict(keeping: self.maxBlocks))
        }
        withExtendedLifetime(evicted) {}
        if needsWatch, let keeps { self.watch(keeps) }
    }

    /// Frees the scratch space of all closed files.
    func removeClosed() {
        let removed = self.state.withLock { state in state.closed.map(\.key).compactMap { state.remove($0) } }
        withExtendedLifetime(removed) {}
    }

    private func watch(_ keeps: Duration) {
        let time = DispatchTimeInterval.seconds(Int(clamping: keeps.components.seconds) + 1)
        DispatchQueue.global().asyncAfter(deadline: .now() + time) { [weak self] in
            if let self, self.forget(after: keeps) { self.watch(keeps) }
        }
    }

    /// Drops what was closed so long ago, and small files once they were closed for a day where others are after five minutes:
    /// manifests are read again and again, and each would be a request.
    /// - Returns: Whether there is anything left to look after.
    func forget(after time: Duration) -> Bool {
        // They end outside of the lock.
        let (gone, goesOn) = self.state.withLock { state -> ([FetchedFile], Bool) in
            let now = ContinuousClock.now
            let old = state.entries.filter { entry in
                let limit = entry.value.file.isSmall ? time * 288 : time
                return entry.value.readers == 0 && now - entry.value.closedAt >= limit
            }
            for key in old.keys { _ = state.remove(key) }
            state.isWatched = !state.entries.isEmpty
            return (old.values.map(\.file), state.isWatched)
        }
        withExtendedLifetime(gone) {}
        return goesOn
    }
}

/// One file of a store, as it was when it was opened, with the blocks of it that were fetched.
final class FetchedFile: Sendable {
    private struct Blocks {
        /// Where in the scratch file they are.
        var kept: [Int64: Int64] = [:]
        /// All of a small file.
        var whole: [UInt8]?
        /// Who fetches them just now.
        var coming: [Int64: DispatchGroup] = [:]
    }

    private enum Step {
        case whole([UInt8])
        case kept(Int64)
        case wait(DispatchGroup)
        case fetch(Range<Int64>, DispatchGroup)
    }

    /// How many blocks ahead of a sequential reader are downloaded.
    private static let prefetchWindow: Int64 = 16

    let file: BackupFile
    let files: any BackupFiles
    private let scratch: ScratchBlocks
    private let blocks = Mutex(Blocks())

    init(_ file: BackupFile, of files: any BackupFiles, _ scratch: ScratchBlocks) {
        self.file = file
        self.files = files
        self.scratch = scratch
    }

    deinit {
        self.scratch.free(self.blocks.withLock { Array($0.kept.values) })
    }

    var size: Int64 { self.file.size }

    /// Whether it is kept in memory.
    var isSmall: Bool { self.size <= 4096 }

    /// How many blocks of the scratch file it takes, once those that are being downloaded have arrived.
    var keptBlocks: Int { self.blocks.withLock { $0.kept.count + $0.coming.count } }

    /// Reads a part of one block.
    /// - Parameter ahead: How many blocks to fetch, where this one is not there.
    func read(_ block: Int64, at start: Int64, count: Int, ahead: Int, path: String) throws(DiskError) -> [UInt8] {
        while true {
            switch self.step(block, ahead) {
            case .whole(let bytes): return Array(bytes.dropFirst(Int(start)).prefix(count))
            case .kept(let place): return try self.scratch.read(place, at: start, count: count, for: path)
            case .wait(let group): group.wait()
            case .fetch(let range, let group):
                var kept: [Int64: Int64] = [:]
                defer { self.end(range, kept, group) }
                try self.fetch(range, into: &kept, path)
            }
        }
    }

    /// Starts to download the blocks from one on, in parallel requests. Errors are left for the reader to meet.
    func prefetch(from first: Int64, path: String) {
        let blockCount = (self.size + ScratchBlocks.size - 1) / ScratchBlocks.size
        for block in stride(from: first, to: min(first + Self.prefetchWindow, blockCount), by: 1) {
            guard self.blocks.withLock({ $0.kept[block] == nil && $0.coming[block] == nil }) else { continue }
            guard self.scratch.prefetchSlots.wait(timeout: .now()) == .success else { return }
            guard case .fetch(let range, let group) = self.step(block, ReadOrder.most) else {
                self.scratch.prefetchSlots.signal()
                continue
            }
            startThread(named: "prefetch") {
                var kept: [Int64: Int64] = [:]
                try? self.fetch(range, into: &kept, path)
                self.scratch.prefetchSlots.signal()
                self.end(range, kept, group)
            }
        }
    }

    /// What is to be done for a block.
    private func step(_ block: Int64, _ ahead: Int) -> Step {
        self.blocks.withLock { blocks in
            if let bytes = blocks.whole { return .whole(bytes) }
            if let place = blocks.kept[block] { return .kept(place) }
            if let group = blocks.coming[block] { return .wait(group) }
            let last = (self.size - 1) / ScratchBlocks.size
            var end = block + 1
            while end <= last, end - block < Int64(ahead), blocks.kept[end] == nil, blocks.coming[end] == nil { end += 1 }
            let group = DispatchGroup()
            group.enter()
            for block in block..<end { blocks.coming[block] = group }
            return .fetch(block..<end, group)
        }
    }

    /// Whoever waits goes on, and fetches for itself what did not come.
    private func end(_ range: Range<Int64>, _ kept: [Int64: Int64], _ group: DispatchGroup) {
        self.blocks.withLock { blocks in
            for block in range {
                blocks.coming[block] = nil
                blocks.kept[block] = kept[block]
            }
        }
        group.leave()
    }

    private func fetch(_ range: Range<Int64>, into kept: inout [Int64: Int64], _ path: String) throws(DiskError) {
        let start = range.lowerBound * ScratchBlocks.size
        let count = min(self.size, range.upperBound * ScratchBlocks.size) - start
        let bytes = try DiskError.of("read", path) { () throws(BackupError) in
            try self.files.read(self.file, at: start, count: Int(count))
        }
        guard bytes.count == Int(count) else {
            throw DiskError(
                operation: "read", path: path, code: EIO,
                reason: "asked for \(count) bytes from byte \(start), but the store sent \(bytes.count)")
        }
        if self.isSmall { return self.blocks.withLock { $0.whole = bytes } }
        for block in range {
            let first = Int((block - range.lowerBound) * ScratchBlocks.size)
            let part = bytes[first..<min(bytes.count, first + Int(ScratchBlocks.size))]
            kept[block] = try self.scratch.keep(part.count == bytes.count ? bytes : Array(part), for: path)
        }
    }
}

/// Blocks of files in one scratch file without a name: it goes with who has it open, whatever happens.
final class ScratchBlocks: Sendable {
    /// Bytes of a block.
    static let size: Int64 = 1 << 20

    private struct State {
        var file: (any DiskFile)?
        /// Places that are free again.
        var free: [Int64] = []
        /// The first place that was never used.
        var end: Int64 = 0
    }

    /// Limits the downloads that no reader waits for yet, of all files together. Each has its blocks in memory.
    let prefetchSlots: DispatchSemaphore

    private let directory: String
    private let disk: any Disk
    private let reserve: FreeSpaceReserve
    private let state = Mutex(State())

    init(
        _ directory: String, _ disk: any Disk, reserve: FreeSpaceReserve = .standard,
        prefetchSlots: DispatchSemaphore = DispatchSemaphore(value: 6)
    ) {
        self.directory = directory
        self.disk = disk
        self.reserve = reserve
        self.prefetchSlots = prefetchSlots
    }

    /// Blocks in another scratch file, for a large download. A scratch file does not shrink while any of its blocks is in use.
    func separate() -> ScratchBlocks {
        ScratchBlocks(self.directory, self.disk, reserve: self.reserve, prefetchSlots: self.prefetchSlots)
    }

    /// - Returns: The block's place.
    func keep(_ bytes: [UInt8], for path: String) throws(DiskError) -> Int64 {
        try self.explaining(path) { () throws(DiskError) in
            let (file, place) = try self.place()
            do throws(DiskError) { try file.write(bytes, at: place * Self.size) } catch {
                self.free([place])
                throw error
            }
            return place
        }
    }

    /// A place that is free, and the file.
    private func place() throws(DiskError) -> (any DiskFile, Int64) {
        try self.state.withLock { (state) throws(DiskError) in
            let file: any DiskFile
            if let made = state.file {
                file = made
            } else {
                file = self.reserve.enforced(on: try self.disk.unnamedFile(in: self.directory), in: self.directory)
            }
            state.file = file
            if let place = state.free.popLast() { return (file, place) }
            state.end += 1
            return (file, state.end - 1)
        }
    }

    func read(_ place: Int64, at start: Int64, count: Int, for path: String) throws(DiskError) -> [UInt8] {
        try self.explaining(path) { () throws(DiskError) in
            guard let file = self.state.withLock({ $0.file }) else { preconditionFailure("a block is kept without a file") }
            let bytes = try file.read(at: place * Self.size + start, count: count)
            guard bytes.count == count else { throw DiskError("read", self.directory, EIO) }
            return bytes
        }
    }

    /// Gives places back; with the last of them the file's room.
    func free(_ places: [Int64]) {
        guard !places.isEmpty else { return }
        let file = self.state.withLock { state -> (any DiskFile)? in
            state.free += places
            guard state.free.count == Int(state.end) else { return nil }
            defer { state = State() }
            return state.file
        }
        try? file?.truncate(to: 0)
        try? file?.close()
    }

    private func explaining<Value>(
        _ path: String, _ work: () throws(DiskError) -> Value
    ) throws(DiskError) -> Value {
        do throws(DiskError) { return try work() } catch {
            throw DiskError(
                operation: "read", path: path, code: error.code,
                reason: "downloads cannot be stored in \(self.directory): \(error.operation): \(error.reason)")
        }
    }
}
