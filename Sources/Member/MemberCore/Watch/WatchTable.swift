/// The watches of all streams, by the ids under which the store knows them. An id has its watch's slot in its lower half, so
/// that ten thousand are found without a hash, and a count in its upper half, so that it differs from the slot's last.
struct WatchTable {
    struct Watch {
        let receiver: WatchStreams.Receiver
        let fragments: Bool
        let progressNotify: Bool
        /// Whether nothing was sent since progress was last told.
        var isQuiet = true
    }

    private var slots: [(id: Int64, watch: Watch?)] = []
    private var free: [Int] = []
    private var count: Int64 = 0

    /// The oldest first.
    var ids: [Int64] { self.slots.filter { $0.watch != nil }.map(\.id).sorted() }

    /// - Returns: Its id, never 0.
    mutating func insert(_ watch: Watch) -> Int64 {
        let slot = self.free.popLast() ?? self.slots.count
        if slot == self.slots.count { self.slots.append((0, nil)) }
        self.count = self.count % Int64(Int32.max) + 1
        self.slots[slot] = (self.count << 32 | Int64(slot), watch)
        return self.slots[slot].id
    }

    mutating func remove(_ id: Int64) {
        guard let slot = self.slot(of: id) else { return }
        self.slots[slot] = (0, nil)
        self.free.append(slot)
    }

    /// - Returns: The watch as it was before.
    mutating func setQuiet(_ id: Int64, _ isQuiet: Bool) -> Watch? {
        guard let slot = self.slot(of: id) else { return nil }
        defer { self.slots[slot].watch?.isQuiet = isQuiet }
        return self.slots[slot].watch
    }

    private func slot(of id: Int64) -> Int? {
        let slot = Int(id & 0xFFFF_FFFF)
        return slot < self.slots.count && self.slots[slot].id == id ? slot : nil
    }
}
