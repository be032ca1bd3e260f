extension BoltBucket {
    /// Visits some leaves from all over the bucket, always the same ones, to estimate sums over all its entries.
    ///
    /// Each descent picks one child of every branch. A leaf below branches of 3 and 40 children is then reached once in 120
    /// descents, and stands for 120 leaves (Knuth, "Estimating the efficiency of backtrack programs", 1975).
    /// - Parameter visit: Receives an entry, and how many entries and bytes of pages it stands for.
    package func sample(
        descents: Int, _ visit: (_ entry: BoltEntry, _ count: Double, _ bytes: Double) throws(BoltError) -> Void
    ) throws(BoltError) {
        guard case .page(let root, let referrer) = self.content else { return }
        for descent in 1...descents {
            // Multiples of the golden ratio spread evenly at every depth.
            var place = (Double(descent) * 0.618_033_988_749_895).truncatingRemainder(dividingBy: 1)
            var (page, weight) = (try self.file.page(root, referredFrom: referrer), 1 / Double(descents))
            for _ in 0..<BoltCursor.maximumDepth where !page.isLeaf {
                place *= Double(page.count)
                weight *= Double(page.count)
                let index = min(Int(place), page.count - 1)
                place -= Double(index)
                page = try self.file.page(page.child(index), referredFrom: page.elementOffset(index) + 8)
            }
            guard page.isLeaf else { throw self.file.error(at: page.offset, "this page is part of a cycle of references") }
            let entries = (0..<page.count).map(page.entry)
            let scale = weight * Double(page.bytes.count) / Double(entries.reduce(1) { $0 + $1.key.count + $1.value.count })
            for entry in entries { try visit(entry, weight, scale * Double(entry.key.count + entry.value.count)) }
        }
    }
}
