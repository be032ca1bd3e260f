/// Some rows of bucket `key`, by their position in it. It takes one bit for each row of the bucket.
struct RowSet: Sendable, Hashable {
    /// The position of a row, and its size up to 16 MiB, in one word.
    struct Row {
        private let packed: Int64

        init(position: Int64, size: Int) { self.packed = position << 24 | Int64(min(size, 0xFF_FFFF)) }

        var position: Int64 { self.packed >> 24 }
        var size: Int64 { self.packed & 0xFF_FFFF }
    }

    private var words: [UInt64] = []
    /// The size of its rows together.
    private(set) var bytes: Int64 = 0

    func contains(_ position: Int64) -> Bool {
        position / 64 < self.words.count && self.words[Int(position / 64)] & 1 << UInt64(position % 64) != 0
    }

    mutating func insert(_ row: Row) {
        guard !self.contains(row.position) else { return }
        let word = Int(row.position / 64)
        if word >= self.words.count { self.words += repeatElement(0, count: word + 1 - self.words.count) }
        self.words[word] |= 1 << UInt64(row.position % 64)
        self.bytes += row.size
    }
}
