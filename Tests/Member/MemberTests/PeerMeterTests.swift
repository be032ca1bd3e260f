import EtcdWire
import MemberCore
import Testing

@testable import Member

@Suite("What goes between members")
struct PeerMeterTests {
    private let meter = PeerMeter(heartbeatInterval: .milliseconds(100))

    @Test("A peer is active while a stream stands, and disconnected once when the last is lost")
    func streams() {
        self.meter.add(0xA)
        self.meter.opened(0xA)
        self.meter.opened(0xA)
        self.meter.closed(0xA)
        #expect(self.meter.stats.peers[0xA]?.streams == 1 && self.meter.stats.peers[0xA]?.disconnections == 0)
        self.meter.closed(0xA)
        #expect(self.meter.stats.peers[0xA]?.streams == 0 && self.meter.stats.peers[0xA]?.disconnections == 1)
        self.meter.remove(0xA)
        // What is under way when a member is removed does not bring it back.
        self.meter.sent(5, to: 0xA)
        #expect(self.meter.stats.peers.isEmpty)
    }

    @Test("A heartbeat is late after twice its interval, but not the first of a term")
    func heartbeats() {
        func send(_ term: UInt64, at milliseconds: Int) {
            var message = RaftMessage(.heartbeat, to: 0xA)
            message.term = term
            self.meter.sending([message], at: .milliseconds(milliseconds))
        }
        send(1, at: 0)
        send(1, at: 200)
        #expect(self.meter.stats.lateHeartbeats == 0)
        send(1, at: 401)
        #expect(self.meter.stats.lateHeartbeats == 1)
        send(2, at: 5000)
        #expect(self.meter.stats.lateHeartbeats == 1)
    }

    @Test("Each peer has its samples, by the names and labels of etcd")
    func text() {
        self.meter.add(0xA)
        self.meter.opened(0xA)
        self.meter.sent(5, to: 0xA)
        self.meter.received(6, from: 0xA)
        self.meter.failed(to: 0xA)
        self.meter.answered(0xA, after: .microseconds(150))
        var text = MetricsText()
        text.addPeers(self.meter.stats, of: 0xB)
        let lines = text.text.split(separator: "\n").map(String.init)
        for line in [
            #"etcd_network_active_peers{Local="b",Remote="a"} 1"#,
            #"etcd_network_disconnected_peers_total{Local="b",Remote="a"} 0"#,
            #"etcd_network_peer_sent_bytes_total{To="a"} 5"#, #"etcd_network_peer_received_bytes_total{From="a"} 6"#,
            #"etcd_network_peer_sent_failures_total{To="a"} 1"#,
            #"etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="0.0001"} 0"#,
            #"etcd_network_peer_round_trip_time_seconds_bucket{To="a",le="0.0002"} 1"#,
            #"etcd_network_peer_round_trip_time_seconds_count{To="a"} 1"#,
        ] { #expect(lines.contains(line), "\(line)") }
    }
}
