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
struct ConnectionLimiterTests {
    private static func second(_ number: Int) -> NIODeadline { .uptimeNanoseconds(UInt64(number) * 1_000_000_000) }

    /// A limiter with connections that are numbered, and since when each is idle.
    private struct Door {
        var limiter: ConnectionLimiter
        var idleSince: [Int: NIODeadline] = [:]
        var count = 0

        init(room: Int, hasOwner: Bool = false) { self.limiter = ConnectionLimiter(room: room, hasOwner: hasOwner) }

        /// At the second of its number.
        mutating func arrive(_ client: ConnectionLimiter.Client, isUsed: Bool = false) -> ConnectionLimiter.Verdict {
            self.count += 1
            let idleSince = self.idleSince
            let now = ConnectionLimiterTests.second(self.count)
            let verdict = self.limiter.connectionOpened(self.count, client, at: now) { idleSince[$0] }
            if !isUsed { self.idleSince[self.count] = now }
            return verdict
        }
    }

    @Test("An idle crowd makes room for who comes: the one that has been idle for longest goes, and none in use")
    func idleCrowd() {
        var listener = Door(room: 8)
        let here = ConnectionLimiter.Client.address("127.0.0.1")
        #expect(listener.arrive(here, isUsed: true) == .enters(leaving: []))
        for _ in 2...8 { #expect(listener.arrive(here) == .enters(leaving: listener.count == 8 ? [2] : [])) }
        listener.idleSince[3] = Self.second(100)
        #expect(listener.arrive(here) == .enters(leaving: [4]))
        #expect(listener.arrive(.address("10.0.0.1")) == .enters(leaving: []), "an eighth is for others")
        #expect(listener.arrive(.address("10.0.0.2")) == .enters(leaving: [5]), "of the largest crowd")
    }

    @Test("A client has no more than its share, and is told so; one that leaves makes room")
    func share() {
        var listener = Door(room: 16)
        let there = ConnectionLimiter.Client.address("10.0.0.1")
        for _ in 0..<4 { #expect(listener.arrive(there, isUsed: true) == .enters(leaving: [])) }
        #expect(listener.arrive(there) == .refused(.client("10.0.0.1", connections: 4), leaving: []))
        #expect(listener.arrive(.address("10.0.0.2")) == .enters(leaving: []))
        listener.limiter.left(1)
        #expect(listener.arrive(there) == .enters(leaving: []))
    }

    @Test("When a connection stays, the next arrival closes one more", arguments: [false, true])
    func stayed(isOneClient: Bool) {
        var listener = Door(room: isOneClient ? 16 : 4)
        let crowd = ConnectionLimiter.Client.address(isOneClient ? "10.0.0.1" : "127.0.0.2")
        let newcomer = isOneClient ? crowd : .address("127.0.0.1")
        for _ in 1...4 { #expect(listener.arrive(crowd) == .enters(leaving: [])) }
        #expect(listener.arrive(newcomer) == .enters(leaving: [1]))
        listener.limiter.stayed(1, crowd)
        listener.idleSince[1] = nil
        #expect(listener.arrive(newcomer) == .enters(leaving: [2, 3]))
    }

    @Test("The owner gets in when all others are in use, and what is the owner's makes no room for them")
    func owner() {
        var listener = Door(room: 16, hasOwner: true)
        for user in 1...14 as ClosedRange<UInt32> {
            #expect(listener.arrive(.user(user), isUsed: true) == .enters(leaving: []))
        }
        #expect(listener.arrive(.user(20)) == .refused(.full(connections: 14), leaving: []))
        #expect(listener.arrive(.owner) == .enters(leaving: []))
        #expect(listener.arrive(.owner) == .enters(leaving: []))
        #expect(listener.arrive(.user(21)) == .refused(.full(connections: 16), leaving: []))
        #expect(listener.arrive(.owner) == .enters(leaving: [16]))
        // One that was asked to go was in use after all: it is counted again.
        listener.limiter.stayed(16, .owner)
        listener.idleSince[16] = nil
        #expect(listener.arrive(.user(22)) == .refused(.full(connections: 17), leaving: [15]))
    }
}
