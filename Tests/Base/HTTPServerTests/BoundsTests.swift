import NIOCore
import Testing

@testable import HTTPServer

@Suite("Connections of one address")
struct BoundsTests {
    @Test("One address has a quarter of them, and room again when they close; others come in all the while")
    func quarter() throws {
        let bounds = ConnectionBounds(connections: 40, handshakes: 8)
        for address in ["10.0.0.1", "fd00::1"] {
            for _ in 0..<10 { #expect(bounds.admit(address)) }
            #expect(!bounds.admit(address))
            #expect(bounds.admit("10.0.0.2"))
            bounds.leave(address)
            #expect(bounds.admit(address))
            #expect(!bounds.admit(address))
        }
    }
}

@Suite("Who may connect, and who has to go")
struct DoorkeeperTests {
    private static func second(_ number: Int) -> NIODeadline { .uptimeNanoseconds(UInt64(number) * 1_000_000_000) }

    /// A doorkeeper with connections that are numbered, and since when each is idle.
    private struct Door {
        var doorkeeper: Doorkeeper
        var idleSince: [Int: NIODeadline] = [:]
        var count = 0

        init(room: Int, hasOwner: Bool = false) { self.doorkeeper = Doorkeeper(room: room, hasOwner: hasOwner) }

        /// At the second of its number.
        mutating func arrive(_ client: Doorkeeper.Client, isUsed: Bool = false) -> Doorkeeper.Verdict {
            self.count += 1
            let idleSince = self.idleSince
            let now = DoorkeeperTests.second(self.count)
            let verdict = self.doorkeeper.arrived(self.count, client, at: now) { idleSince[$0] }
            if !isUsed { self.idleSince[self.count] = now }
            return verdict
        }
    }

    @Test("An idle crowd makes room for who comes: the one that has been idle for longest goes, and none in use")
    func idleCrowd() {
        var door = Door(room: 8)
        let here = Doorkeeper.Client.address("127.0.0.1")
        #expect(door.arrive(here, isUsed: true) == .enters(leaving: []))
        for _ in 2...8 { #expect(door.arrive(here) == .enters(leaving: door.count == 8 ? [2] : [])) }
        door.idleSince[3] = Self.second(100)
        #expect(door.arrive(here) == .enters(leaving: [4]))
        #expect(door.arrive(.address("10.0.0.1")) == .enters(leaving: []), "an eighth is for others")
        #expect(door.arrive(.address("10.0.0.2")) == .enters(leaving: [5]), "of the largest crowd")
    }

    @Test("A client has no more than its share, and is told so; one that leaves makes room")
    func share() {
        var door = Door(room: 16)
        let there = Doorkeeper.Client.address("10.0.0.1")
        for _ in 0..<4 { #expect(door.arrive(there, isUsed: true) == .enters(leaving: [])) }
        #expect(door.arrive(there) == .refused(.client("10.0.0.1", connections: 4), leaving: []))
        #expect(door.arrive(.address("10.0.0.2")) == .enters(leaving: []))
        door.doorkeeper.left(1)
        #expect(door.arrive(there) == .enters(leaving: []))
    }

    @Test("When a connection stays, the next arrival closes one more", arguments: [false, true])
    func stayed(isOneClient: Bool) {
        var door = Door(room: isOneClient ? 16 : 4)
        let crowd = Doorkeeper.Client.address(isOneClient ? "10.0.0.1" : "127.0.0.2")
        let newcomer = isOneClient ? crowd : .address("127.0.0.1")
        for _ in 1...4 { #expect(door.arrive(crowd) == .enters(leaving: [])) }
        #expect(door.arrive(newcomer) == .enters(leaving: [1]))
        door.doorkeeper.stayed(1, crowd)
        door.idleSince[1] = nil
        #expect(door.arrive(newcomer) == .enters(leaving: [2, 3]))
    }

    @Test("The owner gets in when all others are in use, and what is the owner's makes no room for them")
    func owner() {
        var door = Door(room: 16, hasOwner: true)
        for user in 1...14 as ClosedRange<UInt32> { #expect(door.arrive(.user(user), isUsed: true) == .enters(leaving: [])) }
        #expect(door.arrive(.user(20)) == .refused(.full(connections: 14), leaving: []))
        #expect(door.arrive(.owner) == .enters(leaving: []))
        #expect(door.arrive(.owner) == .enters(leaving: []))
        #expect(door.arrive(.user(21)) == .refused(.full(connections: 16), leaving: []))
        #expect(door.arrive(.owner) == .enters(leaving: [16]))
        // One that was asked to go was in use after all: it is counted again.
        door.doorkeeper.stayed(16, .owner)
        door.idleSince[16] = nil
        #expect(door.arrive(.user(22)) == .refused(.full(connections: 17), leaving: [15]))
    }
}
