package import Platform

/// What can still be read of a damaged bbolt file: trees with holes in them, and leaves that no tree leads to.
///
/// It needs no meta page, and the file may end anywhere. Each page is checked as ``BoltFile`` checks it. Only errors of the disk
/// are thrown. Not for use from two threads at once.
package struct BoltRemains {
    package enum Piece {
        /// The entries of a leaf, in order.
        case leaf([BoltEntry])
        /// A page that cannot be read, and everything below it.
        case hole
    }

    /// Goes over a tree in the order of its keys. It reads no page twice, so it ends whatever the pages refer to.
    package struct Walk {
        fileprivate struct Reference {
            var page: UInt64
            /// The first key of the page, and a key that none of it reaches, as the branch above it has them.
            var first: ArraySlice<UInt8>?
            var upper: ArraySlice<UInt8>?
        }

        fileprivate let file: BoltFile
        /// Comes before the pages.
        fileprivate var inline: Piece?
        /// The next one is last.
        fileprivate var pending: [Reference] = []
        fileprivate var visited: Set<UInt64> = []

        /// Nil at the end.
        package mutating func next() throws(BoltError) -> Piece? {
            if let piece = self.inline.take() { return piece }
            while let reference = self.pending.popLast() {
                guard self.visited.insert(reference.page).inserted, let page = try self.file.intactPage(reference.page),
                    reference.first?.elementsEqual(page.key(0)) != false,
                    reference.upper.map(page.key(page.count - 1).precedes) != false
                else { return .hole }
                if page.isLeaf { return .leaf(page.entries) }
                for index in (0..<page.count).reversed() {
                    let upper = index + 1 < page.count ? page.key(index + 1) : reference.upper
                    self.pending.append(Reference(page: page.child(index), first: page.key(index), upper: upper))
                }
            }
            return nil
        }
    }

    /// Bytes that a scan reads at a time.
    private static let chunkBytes = 1 << 20

    /// The root pages that the valid meta pages name, newest first. With fewer than two, a newer one may have existed.
    package let roots: [UInt64]
    private let file: BoltFile

    /// - Parameters:
    ///   - file: Kept open by the caller for as long as this lives.
    ///   - size: Bytes of the image.
    package init(_ file: any DiskFile, size: Int64) throws(BoltError) {
        var metas: [BoltMeta] = []
        for (id, offset) in [(0, 0)] + BoltMeta.pageSizes.map({ (1, $0) }) as [(UInt64, Int)] {
            guard case .meta(let meta) = try BoltFile.meta(file, id: id, at: Int64(offset), size: size),
                id == 0 || meta.pageSize == offset, meta.pageSize == metas.first?.pageSize ?? meta.pageSize
            else { continue }
            metas.append(meta)
        }
        self.roots = metas.sorted { $0.transactionID > $1.transactionID }.map(\.root)
        let pageSize = if let meta = metas.first { meta.pageSize } else { try Self.guessPageSize(file, size: size) }
        self.file = BoltFile(file, size: size, assumingPageSize: pageSize)
    }

    /// Every page begins with its own number, so the right size is the one with which most pages of a sample stand in place.
    private static func guessPageSize(_ file: any DiskFile, size: Int64) throws(BoltError) -> Int {
        var best = (pageSize: 4096, matches: 0)
        for pageSize in BoltMeta.pageSizes {
            let pages = size / Int64(pageSize)
            var matches = 0
            for id in stride(from: 2, to: pages, by: Int(max(1, pages / 512))) {
                let header = try BoltFile.read(file, at: id * Int64(pageSize), count: PageHeader.size)
                if header.count == PageHeader.size, PageHeader(header[...]).id == UInt64(id) { matches += 1 }
            }
            if matches > best.matches { best = (pageSize, matches) }
        }
        return best.pageSize
    }

    /// The tree below a page.
    package func walk(_ root: UInt64) -> Walk { Walk(file: self.file, pending: [.init(page: root)]) }

    /// The tree of the bucket that an entry describes.
    package func walk(_ bucket: BoltEntry) -> Walk {
        switch try? BoltBucket(bucket, in: self.file).content {
        case .page(let root, _): self.walk(root)
        case .inline(let page): Walk(file: self.file, inline: .leaf(page.entries))
        case nil: Walk(file: self.file, inline: .hole)
        }
    }

    /// The entries of a page; none unless it is an intact leaf.
    package func leaf(_ id: UInt64) throws(BoltError) -> [BoltEntry] {
        guard let page = try self.file.intactPage(id), page.isLeaf else { return [] }
        return page.entries
    }

    /// Visits every intact leaf in the file with its first and last entry, whether the leaf is in use or free.
    /// - Parameters:
    ///   - branch: Called with every intact branch, and its first key.
    ///   - progress: Called with the bytes that have been read.
    package func scan(
        leaf: (_ id: UInt64, _ first: BoltEntry, _ last: BoltEntry) -> Void,
        branch: (_ id: UInt64, _ first: ArraySlice<UInt8>) -> Void, progress: (Int64) -> Void
    ) throws(BoltError) {
        let (pageSize, pages) = (self.file.meta.pageSize, self.file.meta.highWaterMark)
        func offer(_ page: Page?, _ id: UInt64) {
            guard let page, page.count > 0 else { return }
            if page.isLeaf { leaf(id, page.entry(0), page.entry(page.count - 1)) } else { branch(id, page.key(0)) }
        }
        // A free leaf's overflow may have been used again, which leaves its header valid and a value wrong. The first page
        // that was written there has a header of its own, so a leaf counts only if no header lies within it.
        var overflowing: PageHeader?
        var id: UInt64 = 2
        while id < pages {
            let count = Int(min(pages - id, UInt64(max(1, Self.chunkBytes / pageSize))))
            let chunk = try self.file.exactly(count * pageSize, at: Int64(id) * Int64(pageSize))
            for start in stride(from: 0, to: chunk.count, by: pageSize) {
                let bytes = chunk[start..<start + pageSize]
                let header = PageHeader(bytes)
                if header.id == id {
                    overflowing = header.overflow > 0 ? header : nil
                    if header.overflow == 0 { offer(try? Page(bytes, at: Int64(id) * Int64(pageSize), of: self.file.path), id) }
                } else if let first = overflowing, first.id + UInt64(first.overflow) == id {
                    offer(try self.file.intactPage(first.id), first.id)
                }
                id += 1
            }
            progress(Int64(id) * Int64(pageSize))
        }
    }
}

extension BoltFile {
    /// A branch or a leaf with at least one element; nil if the page is anything else.
    fileprivate func intactPage(_ id: UInt64) throws(BoltError) -> Page? {
        do throws(BoltError) {
            let page = try self.page(id, referredFrom: 0)
            return page.count > 0 ? page : nil
        } catch  where error.cause == nil {
            return nil
        }
    }
}

extension Page {
    fileprivate var entries: [BoltEntry] { (0..<self.count).map(self.entry) }
}
