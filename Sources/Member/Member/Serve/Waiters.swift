internal import HTTPServer
internal import MemberCore

/// Who waits for an answer of a member's core.
enum Waiter {
    case call(CallID)
    case rangeStream(CallID)
    /// A peer, or one who asks over HTTP/1.
    case closure(@Sendable (MemberCore.Response) -> Void)
    /// A read of a probe, by its number.
    case probe(UInt64)
}

/// Those who wait, by numbers for the core. A slot is used again, and its number is another one then: a second answer to the
/// first finds nobody.
struct Waiters {
    private var slots: [(waiter: Waiter?, uses: UInt32)] = []
    private var free: [UInt32] = []

    var count: Int { self.slots.count - self.free.count }

    mutating func add(_ waiter: Waiter) -> MemberCore.Caller {
        let slot = self.free.popLast() ?? UInt32(self.slots.count)
        if slot == self.slots.count { self.slots.append((nil, 0)) }
        self.slots[Int(slot)].waiter = waiter
        return Int(self.slots[Int(slot)].uses) << 32 | Int(slot)
    }

    mutating func remove(_ caller: MemberCore.Caller) -> Waiter? {
        let slot = caller & 0xFFFF_FFFF
        guard slot < self.slots.count, self.slots[slot].uses == caller >> 32, let waiter = self.slots[slot].waiter else {
            return nil
        }
        self.slots[slot] = (nil, (self.slots[slot].uses + 1) & 0x7FFF_FFFF)
        self.free.append(UInt32(slot))
        return waiter
    }

    /// Removes all.
    mutating func removeAll() -> [Waiter] {
        defer {
            self.slots = []
            self.free = []
        }
        return self.slots.compactMap(\.waiter)
    }
}
