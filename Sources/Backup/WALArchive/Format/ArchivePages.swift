internal import Backups
internal import EtcdFiles

/// Lists the directory of a WAL archive in a bucket, several pages at a time.
///
/// A week's archive has about 70 pages, and S3 gives the token of a page only with the one before it. But segment names begin
/// with a sequence number, so the first page tells where the next ones begin. If it holds segments 0 to 333, the pages after
/// segments 333, 655, 977 and 1,299 are requested together. They overlap a little. Where they do not, the hole is listed too,
/// so a wrong estimate costs requests but never a name.
struct ArchivePages: Sendable {
    private static let concurrency: UInt64 = 4
    private static let sequenceDigits = 16

    let files: any BackupFiles
    /// The archive's directory, with a `/` at its end.
    let folder: String

    /// Nil if the prefix is not the directory of an archive.
    init?(_ prefix: String, of files: any BackupFiles) {
        guard prefix.hasSuffix("/"), let name = prefix.split(separator: "/").last, ArchiveLocation(String(name)) != nil,
            files is any BulkOperations
        else { return nil }
        self.files = files
        self.folder = prefix
    }

    /// All files, sorted by bytes. Blocks.
    func list() throws(BackupError) -> [BackupFile] {
        var listing = try self.page(after: "")
        let first = listing.files.lazy.compactMap(self.sequence).first ?? 0
        let length = listing.files.last.flatMap(self.sequence).map { $0 - min($0, first) } ?? 0
        let step = length - length / 32
        while !listing.isLast, let last = listing.files.last {
            guard let sequence = self.sequence(of: last), step > 0, step <= (UInt64.max - sequence) / Self.concurrency else {
                return listing.files + (try self.files.list(self.folder, after: last.name, firstPageOnly: false).files)
            }
            let starts = [last.name] + (1..<Self.concurrency).map { self.name(before: sequence + $0 * step) }
            let pages = try ConcurrentReads.map(starts, in: self.files.uri) { start throws(BackupError) in
                try self.page(after: start)
            }
            for (start, page) in zip(starts, pages) { try self.add(page, after: start, to: &listing) }
        }
        return listing.files
    }

    private func add(_ page: ListingPage, after start: String, to listing: inout ListingPage) throws(BackupError) {
        while !listing.isLast, let last = listing.files.last, last.name.utf8.lexicographicallyPrecedes(start.utf8) {
            let hole = try self.page(after: last.name)
            listing.files += hole.files
            listing.isLast = hole.isLast
        }
        guard !listing.isLast else { return }
        // The pages were listed in any order. The files of a segment must come from one, or from one and a later one.
        while let last = listing.files.last, start.utf8.lexicographicallyPrecedes(last.name.utf8) { listing.files.removeLast() }
        listing.files += page.files
        listing.isLast = page.isLast
    }

    private func page(after name: String) throws(BackupError) -> ListingPage {
        try self.files.list(self.folder, after: name, firstPageOnly: true)
    }

    private func sequence(of file: BackupFile) -> UInt64? {
        let digits = file.name.utf8.dropFirst(self.folder.utf8.count).prefix(Self.sequenceDigits)
        return digits.count == Self.sequenceDigits ? UInt64(String(decoding: digits, as: UTF8.self), radix: 16) : nil
    }

    /// A name that sorts just before the files of a segment.
    private func name(before sequence: UInt64) -> String {
        self.folder + "\(SegmentName(sequence: sequence, index: 0))".prefix(Self.sequenceDigits)
    }
}
