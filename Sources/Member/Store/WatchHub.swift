internal import EtcdWire

/// One open watch: a place in the history, and what is to be told of it. It holds no reference, so that a copy costs
/// next to nothing: the hub has its range and its events.
struct Watcher: Sendable {
    /// How the watch gets its events.
    enum State: Sendable {
        /// It was told everything, and is told of each change as it is made.
        case synced
        /// It is read from history, a share at a time.
        case behind
        /// Its receiver is not ready.
        case paused
    }

    let id: Int64
    let withoutPuts: Bool
    let withoutDeletions: Bool
    let prevKv: Bool
    var state = State.behind
    /// Everything before this revision was told, or is not wanted.
    var cursor: Int64
    /// Events that were not taken yet: a list of ``SharedEvents``. Only while synced, or during a scan of history.
    var pending: Int?
    /// Whether the running compaction has passed its cursor, and has not dropped an event of it so far.
    var isOvertaken = false
    /// Whether it is in the hub's queue of single keys.
    var isQueued = false
    /// Its position in ``WatchHub/scanning``, while it is there.
    var scanPlace: Int?
    /// The list of the watches of its range, and its position among those there in its state.
    var list = 0
    var place = 0

    func wants(_ row: RowID) -> Bool {
        row.main >= self.cursor && !(row.isTombstone ? self.withoutDeletions : self.withoutPuts)
    }

    func wantsSame(as other: Watcher) -> Bool {
        self.cursor == other.cursor && self.list == other.list && self.prevKv == other.prevKv
            && self.withoutPuts == other.withoutPuts && self.withoutDeletions == other.withoutDeletions
    }
}

/// The open watches, and who is to be told of which key.
struct WatchHub: Sendable {
    private var slots: [Watcher?] = []
    private var free: [Int] = []
    /// Looked up, never iterated: its order is no one's.
    private var slotByID: [Int64: Int] = [:]
    private var nextID: Int64 = 1
    /// The watches of one range.
    private struct List {
        let range: KeyRange
        var synced: [Int] = []
        var behind: [Int] = []
        var paused: [Int] = []

        subscript(state: Watcher.State) -> [Int] {
            get { state == .synced ? self.synced : state == .behind ? self.behind : self.paused }
            _modify {
                switch state {
                case .synced: yield &self.synced
                case .behind: yield &self.behind
                case .paused: yield &self.paused
                }
            }
        }
    }
    private var lists: [List] = []
    private var freeLists: [Int] = []
    /// Where the watches of a single key, and those of another range, are in `lists`. Looked up, never iterated.
    private var listByKey: [Key: Int] = [:]
    private var listByRange: [KeyRange: Int] = [:]
    /// The lists of those other ranges.
    private var ranges = IntervalTree()
    private var events = SharedEvents()
    /// Watches that have something pending, in the order in which they got it.
    private(set) var told: [Int] = []
    /// The watches of ranges that are behind, in no order. They share scans of the history.
    private(set) var scanning: [Int] = []
    /// The watches of single keys that are behind, in the order in which they are served from the key index.
    private var queue: [Int64] = []
    private var queueHead = 0
    private(set) var count = 0
    /// How many watches are overtaken, and a revision that none of their cursors precedes; see ``Watcher/isOvertaken``.
    private var overtaken = 0
    private var oldestOvertaken: Int64 = 0
    /// Where the last scan began that was not for the watches furthest behind.
    var sweep = Int64.max
    /// Rows written since history was last read.
    var newRows = 0

    /// Bytes of the pending events, counted once for each response that has them.
    var pendingBytes: Int { self.events.bytes }

    var queued: Int {
        self.queue.count - self.queueHead
    }

    subscript(slot: Int) -> Watcher? {
        self.slots[slot]
    }

    func slot(of id: Int64) -> Int? {
        self.slotByID[id]
    }

    func range(of watcher: Watcher) -> KeyRange {
        self.lists[watcher.list].range
    }

    mutating func update<Result>(_ slot: Int, _ body: (inout Watcher) -> Result) -> Result? {
        guard self.slots[slot] != nil else { return nil }
        return body(&self.slots[slot]!)
    }

    /// An id that no watch has.
    mutating func makeID() -> Int64 {
        while self.slotByID[self.nextID] != nil { self.nextID += 1 }
        defer { self.nextID += 1 }
        return self.nextID
    }

    mutating func insert(_ watcher: Watcher, of range: KeyRange) -> Int {
        var watcher = watcher
        watcher.list = (range.isSingle ? self.listByKey[range.start] : self.listByRange[range]) ?? self.makeList(range)
        let slot: Int
        if let reused = self.free.popLast() {
            slot = reused
            self.slots[slot] = watcher
        } else {
            slot = self.slots.count
            self.slots.append(watcher)
        }
        self.slotByID[watcher.id] = slot
        self.count += 1
        self.register(slot)
        return slot
    }

    private mutating func makeList(_ range: KeyRange) -> Int {
        let list = self.freeLists.popLast() ?? self.lists.count
        if list == self.lists.count { self.lists.append(List(range: range)) } else { self.lists[list] = List(range: range) }
        if range.isSingle {
            self.listByKey[range.start] = list
        } else {
            self.listByRange[range] = list
            self.ranges.insert(range, list)
        }
        return list
    }

    private mutating func leave(_ list: Int) {
        guard self.lists[list].synced.isEmpty, self.lists[list].behind.isEmpty, self.lists[list].paused.isEmpty else { return }
        let range = self.lists[list].range
        if range.isSingle {
            self.listByKey[range.start] = nil
        } else {
            self.listByRange[range] = nil
            self.ranges.remove(range, list)
        }
        self.lists[list] = List(range: range)
        self.freeLists.append(list)
    }

    mutating func remove(_ slot: Int) {
        guard let watcher = self.slots[slot] else { return }
        self.unregister(slot)
        self.leave(watcher.list)
        if watcher.isOvertaken { self.overtaken -= 1 }
        self.slotByID[watcher.id] = nil
        self.slots[slot] = nil
        self.free.append(slot)
        self.count -= 1
    }

    /// Moves a watch from one state to another. Who leaves `synced` is rewound first.
    mutating func setState(of slot: Int, to state: Watcher.State) {
        guard let former = self.slots[slot]?.state, former != state else { return }
        self.unregister(slot)
        self.slots[slot]?.state = state
        self.register(slot)
    }

    /// Puts a watch of a single key at the end of the queue.
    mutating func enqueue(_ slot: Int) {
        guard let watcher = self.slots[slot], !watcher.isQueued else { return }
        self.slots[slot]?.isQueued = true
        self.queue.append(watcher.id)
    }

    /// The watch behind that waited longest, or nil when that one is gone or behind no more.
    mutating func dequeue() -> Int? {
        guard self.queueHead < self.queue.count else { return nil }
        let id = self.queue[self.queueHead]
        self.queueHead += 1
        if self.queueHead == self.queue.count {
            self.queue.removeAll(keepingCapacity: true)
            self.queueHead = 0
        } else if self.queueHead > 1024, self.queueHead * 2 > self.queue.count {
            self.queue.removeSubrange(0..<self.queueHead)
            self.queueHead = 0
        }
        guard let slot = self.slotByID[id] else { return nil }
        self.slots[slot]?.isQueued = false
        return self.slots[slot]?.state == .behind ? slot : nil
    }

    /// The synced watches of a key.
    func matches(_ key: Key) -> [Int] {
        var slots = self.listByKey[key].map { self.lists[$0].synced } ?? []
        for list in self.ranges.members(holding: key) { slots += self.lists[list].synced }
        return slots
    }

    /// The watches of ranges with this key that are behind.
    func scanning(_ key: Key) -> [Int] {
        var slots: [Int] = []
        for list in self.ranges.members(holding: key) { slots += self.lists[list].behind }
        return slots
    }

    /// Removes the watches that do not want a row, and those whose cursors precede `revision`.
    func keep(_ slots: inout [Int], wanting row: RowID, from revision: Int64) {
        let watchers = self.slots
        slots.removeAll { slot in watchers[slot].map { $0.cursor < revision || !$0.wants(row) } ?? true }
    }

    /// Gives an event to those of the watches that want its row, and want it with or without the previous value.
    ///
    /// - Returns: Whether some want it in the other form.
    @discardableResult
    mutating func deliver(_ event: WatchEvent, of row: RowID, withPrevious: Bool, to slots: [Int]) -> Bool {
        var added: Int?
        var hasOthers = false
        for slot in slots {
            guard let watcher = self.slots[slot], watcher.wants(row) else { continue }
            guard watcher.prevKv == withPrevious else {
                hasOthers = true
                continue
            }
            let number = added ?? self.events.add(event)
            added = number
            if watcher.pending == nil { self.told.append(slot) }
            let list = self.events.appending(number, for: watcher)
            self.slots[slot]?.pending = list
        }
        return hasOthers
    }

    /// Drops what a synced watch has pending, and sets its cursor so that history has the same for it.
    mutating func rewind(_ slot: Int, at revision: Int64) {
        guard var watcher = self.slots[slot], watcher.state == .synced else { return }
        watcher.cursor = watcher.pending.flatMap { self.events.firstRevision(of: $0) } ?? max(watcher.cursor, revision + 1)
        watcher.pending = nil
        self.slots[slot] = watcher
    }

    /// Leaves nothing to what was just changed: every synced watch reads on from what it was told last.
    mutating func fallBehind(after revision: Int64) {
        for slot in self.slots.indices {
            // No compaction of the new store tells what these have missed.
            self.slots[slot]?.isOvertaken = false
            guard self.slots[slot]?.state == .synced else { continue }
            self.rewind(slot, at: revision)
            self.setState(of: slot, to: .behind)
        }
        self.overtaken = 0
        self.told = []
        self.events = SharedEvents()
    }

    /// Takes all that is pending.
    mutating func removeDelivered(_ header: ResponseHeader) -> [SharedWatchResponse] {
        guard !self.told.isEmpty else { return [] }
        var responses: [SharedWatchResponse] = []
        var places = [Int](repeating: -1, count: self.events.count)
        for slot in self.told {
            guard let watcher = self.slots[slot], let list = watcher.pending else { continue }
            self.slots[slot]?.pending = nil
            if places[list] < 0 {
                places[list] = responses.count
                let response = WatchResponse(header: header, events: self.events[list])
                responses.append(SharedWatchResponse(response: response, watchIDs: []))
            }
            responses[places[list]].watchIDs.append(watcher.id)
        }
        self.told.removeAll(keepingCapacity: true)
        self.events = SharedEvents()
        return responses
    }

    private mutating func register(_ slot: Int) {
        guard let watcher = self.slots[slot] else { return }
        self.slots[slot]?.place = self.lists[watcher.list][watcher.state].count
        self.lists[watcher.list][watcher.state].append(slot)
        guard watcher.state == .behind else { return }
        guard !self.lists[watcher.list].range.isSingle else { return self.enqueue(slot) }
        self.slots[slot]?.scanPlace = self.scanning.count
        self.scanning.append(slot)
    }

    private mutating func unregister(_ slot: Int) {
        guard let watcher = self.slots[slot] else { return }
        let moved = self.lists[watcher.list][watcher.state].fillFromEnd(watcher.place)
        if let moved { self.slots[moved]?.place = watcher.place }
        guard let place = watcher.scanPlace else { return }
        self.slots[slot]?.scanPlace = nil
        if let moved = self.scanning.fillFromEnd(place) { self.slots[moved]?.scanPlace = place }
    }
}

// A compaction cancels a watch only if it drops one of the watch's events. The compaction visits every key anyway, so it finds
// that out on its way, and the watches that it has overtaken wait until then.
extension WatchHub {
    /// Marks the watches that have not got to `revision`, except those that are lost to the `previous` compaction.
    mutating func beginCompaction(at revision: Int64, after previous: Int64) {
        for slot in self.slots.indices {
            guard let watcher = self.slots[slot], watcher.state != .synced, !watcher.isOvertaken,
                (previous..<revision).contains(watcher.cursor)
            else { continue }
            self.slots[slot]?.isOvertaken = true
            self.oldestOvertaken = self.overtaken == 0 ? watcher.cursor : min(self.oldestOvertaken, watcher.cursor)
            self.overtaken += 1
        }
    }

    /// Leaves the overtaken watches that want a row of this key to be canceled. Rows of the compacted revision count too: their
    /// previous values are dropped.
    /// - Returns: How many watches were visited.
    mutating func compact(_ key: Key, _ history: History, at revision: Int64) -> Int {
        guard self.overtaken > 0, history.latest.main >= self.oldestOvertaken else { return 0 }
        var slots = self.listByKey[key].map { self.lists[$0].behind + self.lists[$0].paused } ?? []
        for list in self.ranges.members(holding: key) { slots += self.lists[list].behind + self.lists[list].paused }
        for slot in slots {
            guard let watcher = self.slots[slot], watcher.isOvertaken, history.latest.main >= watcher.cursor,
                history.rows(from: watcher.cursor).lazy.prefix(while: { $0.main <= revision }).contains(where: watcher.wants)
            else { continue }
            self.slots[slot]?.isOvertaken = false
            self.overtaken -= 1
        }
        return slots.count
    }

    /// Lets the watches that have missed nothing continue from the compacted revision.
    mutating func endCompaction(at revision: Int64) {
        guard self.overtaken > 0 else { return }
        self.overtaken = 0
        for slot in self.slots.indices where self.slots[slot]?.isOvertaken == true {
            self.slots[slot]?.isOvertaken = false
            self.slots[slot]?.cursor = revision
        }
    }
}

extension [Int] {
    /// Removes an element in constant time, by moving the last one to its place.
    /// - Returns: The element that was moved, if any.
    fileprivate mutating func fillFromEnd(_ place: Int) -> Int? {
        let last = self.removeLast()
        guard place < self.count else { return nil }
        self[place] = last
        return last
    }
}
