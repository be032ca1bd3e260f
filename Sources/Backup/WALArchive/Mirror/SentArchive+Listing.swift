internal import Backups
internal import EtcdFiles

/// Finds the ends of an archive in a bucket without listing all of it. A week's archive is about 70 pages of a listing.
extension SentArchive {
    /// Names within the archive's folder, sorted.
    struct Page {
        var names: [String]
        var isLast: Bool

        /// The segments that have their manifest on the page.
        var closed: [SegmentName] {
            self.names.compactMap { ArchivedSegment.segment(ofManifest: $0).flatMap { SegmentName($0) } }
        }
    }

    func list(after name: String, firstPageOnly: Bool) throws(BackupError) -> Page {
        let page = try self.files.list(self.folder, after: name.isEmpty ? "" : self.folder + name, firstPageOnly: firstPageOnly)
        return Page(names: page.files.map { String($0.name.dropFirst(self.folder.count)) }, isLast: page.isLast)
    }

    /// The names from the manifest of some closed segment to the end of the folder, which include the newest manifest.
    ///
    /// Segment names begin with a sequence number, so this is an exponential search. With 300 segments on a page, it lists
    /// one page 300 segments further on, then 600, 1,200 and so on, until a page has no manifest. From then on the step is
    /// halved. The search only chooses where the final listing starts, so missing segments cannot make it skip anything.
    func listEnd(after firstPage: Page) throws(BackupError) -> [String] {
        guard !firstPage.isLast else { return firstPage.names }
        guard var known = firstPage.closed.last else { return try self.list(after: "", firstPageOnly: false).names }
        let pageLength = UInt64(firstPage.closed.count)
        var (step, isGrowing) = (pageLength, true)
        while step >= pageLength, step <= UInt64.max - known.sequence {
            let page = try self.list(after: "\(SegmentName(sequence: known.sequence + step, index: 0))", firstPageOnly: true)
            if let found = page.closed.last {
                if page.isLast { return page.names }
                known = found
            } else {
                isGrowing = false
            }
            step = isGrowing ? min(step, UInt64.max / 2) * 2 : step / 2
        }
        return try self.list(after: "\(known)", firstPageOnly: false).names
    }

    /// The first closed segment whose name is not before `start`.
    func firstClosed(from start: String, _ firstPage: Page) throws(BackupError) -> String? {
        if let name = firstPage.closed.lazy.map(\.description).first(where: { $0 >= start }) { return name }
        return try firstPage.isLast ? nil : self.list(after: start, firstPageOnly: true).closed.first?.description
    }
}
