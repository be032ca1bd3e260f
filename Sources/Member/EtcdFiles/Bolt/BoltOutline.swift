package import Platform
internal import Synchronization

/// The structure of a bbolt file that passes by once, as a stream, without the bulk of its values. Afterwards it is read like
/// the file itself, so ``BoltFile`` can check every page without a second copy of the data.
///
/// Only the whole tree tells which pages are in use, so everything that looks like a page is kept. Memory is 8 bytes for each
/// page of the file, and a few MiB; the rest goes to a scratch file.
package final class BoltOutline: DiskFile {
    /// Returns what to keep of a value, which must not be longer; nil to keep all of it.
    package typealias Reduce = @Sendable (_ key: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) -> [UInt8]?

    private struct State {
        /// The bytes from the start of page `ends.count` on.
        var window: [UInt8] = []
        var size: Int64 = 0
        var pageSize: Int?
        /// For each page, where its record ends. Records follow each other, and are empty for what is no page.
        var ends: [Int64] = []
        /// The first `spilled` bytes of the records are in the scratch file, and the rest in `records`.
        var scratch: (any DiskFile)?
        var spilled: Int64 = 0
        var records: [UInt8] = []
    }

    package let path: String
    private let reduce: Reduce
    private let makeScratch: @Sendable () throws(DiskError) -> any DiskFile
    private let memoryLimit: Int
    private let state = Mutex(State())

    /// - Parameter memoryLimit: How many bytes of records are kept before `makeScratch` is called.
    package init(
        path: String, memoryLimit: Int = 2 << 20, reduce: @escaping Reduce,
        makeScratch: @escaping @Sendable () throws(DiskError) -> any DiskFile
    ) {
        self.path = path
        self.memoryLimit = memoryLimit
        self.reduce = reduce
        self.makeScratch = makeScratch
    }

    deinit {
        try? self.close()
    }

    /// Takes the next bytes of the file. It can be read once the last have come.
    package func append(_ bytes: [UInt8], isLast: Bool) throws(DiskError) {
        try self.state.withLock { state throws(DiskError) in
            state.size += Int64(bytes.count)
            state.window += bytes
            if state.pageSize == nil, state.window.count >= BoltMeta.size { state.pageSize = Self.pageSize(state.window) }
            guard let pageSize = state.pageSize else { return }
            var start = 0
            while state.window.count - start >= pageSize,
                let record = self.record(state.window[start...], id: state.ends.count, pageSize, isLast: isLast)
            {
                state.records += record
                state.ends.append(state.spilled + Int64(state.records.count))
                // Not by its overflow: this may be a free page, whose former overflow holds pages that are in use.
                start += pageSize
            }
            state.window.removeFirst(start)
            guard state.records.count > self.memoryLimit else { return }
            if state.scratch == nil { state.scratch = try self.makeScratch() }
            try state.scratch?.write(state.records, at: state.spilled)
            state.spilled += Int64(state.records.count)
            state.records.removeAll(keepingCapacity: true)
        }
    }

    /// If the first meta page is invalid, any size will do: ``BoltFile`` reports that page.
    private static func pageSize(_ file: [UInt8]) -> Int {
        guard case .meta(let meta) = BoltMeta.read(Array(file.prefix(BoltMeta.size)), id: 0, at: 0) else { return 4096 }
        return meta.pageSize
    }

    /// What to keep of the page that `bytes` begin with; nil if its overflow has not arrived yet.
    private func record(_ bytes: ArraySlice<UInt8>, id: Int, _ pageSize: Int, isLast: Bool) -> ArraySlice<UInt8>? {
        guard id >= 2 else { return bytes.prefix(BoltMeta.size) }
        let header = PageHeader(bytes)
        guard header.id == UInt64(id) else { return [] }
        let count = (Int(header.overflow) + 1) * pageSize
        // A header alone is enough for the check to refuse a page that is in use.
        let invalid = bytes.prefix(PageHeader.size)
        guard count <= BoltFile.maximumPageBytes,
            [PageHeader.branch, PageHeader.leaf, PageHeader.freelist].contains(header.flags)
        else { return invalid }
        guard bytes.count >= count else { return isLast ? invalid : nil }
        if header.flags == PageHeader.freelist { return bytes.prefix(count) }
        guard let page = try? Page(bytes.prefix(count), at: 0, of: self.path) else { return invalid }
        return page.isLeaf ? self.reduced(page)[...] : bytes[..<page.end]
    }

    /// The leaf with its values reduced.
    private func reduced(_ page: Page) -> [UInt8] {
        let elementSize = 16
        var (elements, data) = (Array(page.bytes.prefix(PageHeader.size)), [UInt8]())
        elements.reserveCapacity(PageHeader.size + page.count * 64)
        for index in 0..<page.count {
            let entry = page.entry(index)
            let value = (entry.isBucket ? nil : self.reduce(entry.key, entry.value)?[...]) ?? entry.value
            let position = (page.count - index) * elementSize + data.count
            for field in [entry.isBucket ? 1 : 0, position, entry.key.count, value.count] {
                for byte in 0..<4 { elements.append(UInt8(truncatingIfNeeded: field >> (byte * 8))) }
            }
            data += entry.key
            data += value
        }
        return elements + data
    }

    // MARK: DiskFile

    package func size() -> Int64 { self.state.withLock { $0.size } }

    /// What was not kept reads as zeros. A page and its overflow can be read only from their beginning.
    package func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        try self.state.withLock { state throws(DiskError) in
            let count = Int(max(0, min(Int64(count), state.size - offset)))
            let (page, within) = Int(offset).quotientAndRemainder(dividingBy: state.pageSize ?? .max)
            var bytes: [UInt8] = []
            if within == 0, state.ends.indices.contains(page) {
                let start = page == 0 ? 0 : state.ends[page - 1]
                let kept = min(count, Int(state.ends[page] - start))
                bytes =
                    start < state.spilled
                    ? try state.scratch?.read(at: start, count: kept) ?? []
                    : Array(state.records[Int(start - state.spilled)...].prefix(kept))
            }
            bytes.append(contentsOf: repeatElement(0, count: count - bytes.count))
            return bytes
        }
    }

    package func close() throws(DiskError) {
        try self.state.withLock { $0.scratch.take() }?.close()
    }

    package func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw self.readOnly("write") }
    package func truncate(to size: Int64) throws(DiskError) { throw self.readOnly("ftruncate") }
    package func allocate(to size: Int64) throws(DiskError) { throw self.readOnly("fallocate") }
    package func sync() throws(DiskError) { throw self.readOnly("fdatasync") }
    package func tryLock() throws(DiskError) -> Bool { throw self.readOnly("lock") }

    private func readOnly(_ operation: String) -> DiskError {
        DiskError(operation: operation, path: self.path, code: 30, reason: "Read-only file system")
    }
}
