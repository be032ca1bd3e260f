internal import Testing

@testable internal import Runtimes

@Suite("Who is connected to a member")
struct ConnectionTests {
    private static let table = ConnectionTable([
        """
          sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
           0: 0100000A:094B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1
           1: 0100000A:094B 0900000A:D431 01 00000000:00000000 00:00000000 00000000     0        0 2
           2: 0100000A:094B 0100000A:D432 01 00000000:00000000 00:00000000 00000000     0        0 3
           3: 0100000A:094C 0800000A:D433 01 00000000:00000000 00:00000000 00000000     0        0 4
           4: 0100007F:094B 0100007F:D435 01 00000000:00000000 00:00000000 00000000     0        0 5
           5: 0100000A:D432 0100000A:094B 01 00000000:00000000 00:00000000 00000000     0        0 30
           6: 0100007F:D435 0100007F:094B 01 00000000:00000000 00:00000000 00000000     0        0 31
        """,
        """
        head
         0: 0000000000000000FFFF00000100000A:094B 0000000000000000FFFF00000700000A:D431 01 0 0 0 0 0 6
         1: 000000FD000000000000000001000000:094B 000000FD000000000000000002000000:D431 01 0 0 0 0 0 7
         2: what is no line
        """,
    ])

    @Test("Others are read from /proc/net/tcp; those of the machine itself only where its sockets are known")
    func clients() {
        let others = ["10.0.0.7:54321", "10.0.0.9:54321", "[fd00::2]:54321"]
        #expect(Self.table.clients(of: [2379], besides: nil, at: "10.0.0.1") == others)
        #expect(Self.table.clients(of: [2379], besides: [30], at: "10.0.0.1") == ["10.0.0.1:54325"] + others)
        #expect(Self.table.clients(of: [2379], besides: [30], at: nil) == others.prefix(2) + ["127.0.0.1:54325", others[2]])
        #expect(Self.table.clients(of: [2380], besides: nil, at: nil) == ["10.0.0.8:54323"])
    }

    @Test("Connections of a controller are known by their own ends")
    func own() {
        #expect(Self.table.ends(of: [30, 99]) == ["10.0.0.1:54322"])
        let clients = ["10.0.0.1:54322", "10.0.0.9:2", "10.0.0.9:1", "[fd00::2]:1"]
        #expect(ConnectedClients.addresses(clients, besides: ["10.0.0.1:54322"]) == ["10.0.0.9", "fd00::2"])
    }
}
