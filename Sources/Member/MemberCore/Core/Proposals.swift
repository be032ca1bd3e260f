/// What clients wait for that stands, or is to stand, in the log. Each has an id that the entry carries.
struct Proposals {
    /// What kind of answer the client wants.
    enum Kind {
        case request
        /// Of `added` the answer speaks alone as well.
        case memberAdd(added: UInt64)
        case members
        case downgrade
        case login
        /// `RoleGet` of `root`, for which etcd 3.6 and later list what the role implies, not what was granted to it.
        case rootRole
    }

    struct Waiter {
        var caller: MemberCore.Caller
        var kind: Kind
    }

    /// Ids are the member's own: its id's lower 16 bits, and a count that never begins where an earlier run of the member
    /// may have been (etcd's `idutil`).
    private var next: UInt64
    /// One slot for each of the latest ids, ending with `next`; nil where nobody waits. Those before `first` are all nil.
    private var slots: [(waiter: Waiter, deadline: Duration)?] = []
    private var first = 0
    private(set) var count = 0

    init(memberID: UInt64, start: UInt64) {
        self.next = memberID << 48 | start & 0xFFFF_FFFF_FFFF
    }

    /// An id for a request that nobody waits for.
    mutating func makeID() -> UInt64 {
        self.slots.append(nil)
        self.next &+= 1
        return self.next
    }

    mutating func add(_ caller: MemberCore.Caller, _ kind: Kind, until deadline: Duration) -> UInt64 {
        let id = self.makeID()
        self.slots[self.slots.count - 1] = (Waiter(caller: caller, kind: kind), deadline)
        self.count += 1
        return id
    }

    mutating func remove(_ id: UInt64) -> Waiter? {
        let age = self.next &- id
        guard id != 0, age < self.slots.count, let slot = self.slots[self.slots.count - 1 - Int(age)].take() else { return nil }
        self.count -= 1
        return slot.waiter
    }

    /// Gives up those whose time is over.
    mutating func expire(at now: Duration, _ body: (MemberCore.Caller) -> Void) {
        while self.first < self.slots.count, self.slots[self.first]?.deadline ?? now <= now {
            if let slot = self.slots[self.first].take() {
                self.count -= 1
                body(slot.waiter.caller)
            }
            self.first += 1
        }
        if self.first * 2 > self.slots.count {
            self.slots.removeSubrange(..<self.first)
            self.first = 0
        }
    }
}
