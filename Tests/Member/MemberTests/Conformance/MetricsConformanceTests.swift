import EtcdWire
import NIOPosix
import Platform
import TestSupport
import Testing

@testable import HTTPServer
@testable import Member
@testable import MemberCore
@testable import Network

/// What etcd's alerts and dashboards ask for, in `contrib/mixin` of its releases and in the dashboard of its documentation.
@Suite("Metrics as etcd's", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct MetricsConformanceTests {
    /// A metric with its type and its labels' names. Of some etcd says nothing until there is something to say: ours have a 0.
    private struct Asked {
        var name: String
        var type = "gauge"
        var labels: Set<String> = []
        var isRare = false
    }

    private static let call: Set = ["grpc_method", "grpc_service", "grpc_type"]
    private static let asked = [
        Asked(name: "etcd_disk_backend_commit_duration_seconds", type: "histogram", labels: ["le"]),
        Asked(name: "etcd_disk_wal_fsync_duration_seconds", type: "histogram", labels: ["le"]),
        Asked(name: "etcd_mvcc_db_total_size_in_bytes"),
        Asked(name: "etcd_mvcc_db_total_size_in_use_in_bytes"),
        Asked(name: "etcd_network_client_grpc_received_bytes_total", type: "counter"),
        Asked(name: "etcd_network_client_grpc_sent_bytes_total", type: "counter"),
        Asked(name: "etcd_network_peer_received_bytes_total", type: "counter", labels: ["From"]),
        Asked(name: "etcd_network_peer_sent_bytes_total", type: "counter", labels: ["To"]),
        Asked(name: "etcd_network_peer_sent_failures_total", type: "counter", labels: ["To"], isRare: true),
        Asked(name: "etcd_network_peer_round_trip_time_seconds", type: "histogram", labels: ["To", "le"], isRare: true),
        Asked(name: "etcd_server_has_leader"),
        Asked(name: "etcd_server_leader_changes_seen_total", type: "counter"),
        Asked(name: "etcd_server_proposals_applied_total"),
        Asked(name: "etcd_server_proposals_committed_total"),
        Asked(name: "etcd_server_proposals_failed_total", type: "counter"),
        Asked(name: "etcd_server_proposals_pending"),
        Asked(name: "etcd_server_quota_backend_bytes"),
        Asked(name: "grpc_server_handled_total", type: "counter", labels: Self.call.union(["grpc_code"])),
        Asked(name: "grpc_server_handling_seconds", type: "histogram", labels: Self.call.union(["le"])),
        Asked(name: "grpc_server_started_total", type: "counter", labels: Self.call),
        Asked(name: "process_resident_memory_bytes"),
    ]

    /// Prometheus' text, read for tests: no label has a comma or a quote in it.
    private struct Scrape {
        var types: [String: String] = [:]
        var values: [String: [Set<String>: Double]] = [:]

        init(_ text: String) {
            for line in text.split(separator: "\n") {
                let words = line.split(separator: " ")
                if line.hasPrefix("# TYPE ") { self.types[String(words[2])] = String(words[3]) }
                guard !line.hasPrefix("#"), words.count == 2 else { continue }
                let parts = words[0].split { $0 == "{" || $0 == "}" }
                let labels = parts.count > 1 ? parts[1].split(separator: ",").map(String.init) : []
                self.values[String(parts[0]), default: [:]][Set(labels)] = Double(words[1])
            }
        }

        /// Of a histogram, its buckets.
        func series(_ name: String) -> [Set<String>: Double] {
            self.values[name + (self.types[name] == "histogram" ? "_bucket" : "")] ?? [:]
        }
    }

    private func scrape(_ seat: Seat) async throws -> Scrape {
        let port = seat.etcd.clientPort
        return try await NIOThreadPool.singleton.runIfActive {
            Scrape(try Loopback.exchange("GET", "/metrics", body: "", within: 10, port: port).body)
        }
    }

    /// The same to each member.
    private func load(_ cluster: MixedCluster, _ seat: Int) async throws {
        try await cluster.put(10, through: seat, "k\(seat)-")
        let member = try RemoteMember(cluster.seats[seat].etcd.clientURL)
        _ = try await member.call(Methods.range, RangeRequest(key: [0], rangeEnd: [0]))
        await #expect(throws: EtcdError.self) {
            _ = try await member.call(Methods.compact, CompactionRequest(revision: 1_000_000))
        }
        await member.close()
    }

    @Test("All that etcd's alerts and dashboards ask for is there, of the same type and with the same labels")
    func conformance() async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(.v35), [.ours, .etcd], extra: ["--metrics=extensive"]) {
            $0.timesCalls = true
        }
        for seat in 0..<2 { try await self.load(cluster, seat) }
        let (ours, theirs) = (try await self.scrape(cluster.seats[0]), try await self.scrape(cluster.seats[1]))
        for asked in Self.asked {
            for (scrape, isOurs) in [(ours, true), (theirs, false)] where isOurs || !asked.isRare {
                let whose = "\(asked.name) of \(isOurs ? "ours" : "etcd's")"
                #expect(scrape.types[asked.name] == asked.type, "\(whose)")
                let series = scrape.series(asked.name)
                #expect(!series.isEmpty, "\(whose)")
                for labels in series.keys {
                    #expect(Set(labels.map { String($0.prefix { $0 != "=" }) }) == asked.labels, "\(whose): \(labels)")
                }
            }
            // Each call, code and bound that etcd tells of from the start: else a rate misses the first one, and what is open
            // cannot be had as what began less what ended.
            guard asked.labels.isDisjoint(with: ["From", "To"]) else { continue }
            let etcds = theirs.series(asked.name).keys.filter { labels in
                !labels.contains { $0.hasPrefix("grpc_service=") && !$0.contains("etcdserverpb.") }
            }
            let missing = Set(etcds).subtracting(ours.series(asked.name).keys)
            #expect(missing.isEmpty, "\(asked.name): \(missing.first ?? [])")
        }
        let put = ["grpc_method=\"Put\"", "grpc_service=\"etcdserverpb.KV\"", "grpc_type=\"unary\""]
        let compact = ["grpc_method=\"Compact\"", put[1], put[2]]
        for scrape in [ours, theirs] {
            #expect(scrape.values["grpc_server_started_total"]?[Set(put)] == 10)
            #expect(scrape.values["grpc_server_handled_total"]?[Set(put + ["grpc_code=\"OK\""])] == 10)
            #expect(scrape.values["grpc_server_handled_total"]?[Set(compact + ["grpc_code=\"OutOfRange\""])] == 1)
            #expect(scrape.values["grpc_server_handling_seconds_count"]?[Set(put)] == 10)
            #expect(scrape.values["grpc_server_handling_seconds_bucket"]?[Set(put + ["le=\"+Inf\""])] == 10)
            #expect(scrape.values["etcd_server_has_leader"] == [[]: 1])
        }
        // Where a peer has been asked already, its answer took some time.
        let roundTrip = "etcd_network_peer_round_trip_time_seconds"
        for (peer, count) in ours.values[roundTrip + "_count"] ?? [:] where count > 0 {
            #expect(ours.values[roundTrip + "_sum"]?[peer] ?? 0 > 1e-5 * count)
        }
        try await cluster.stop()
    }

    @Test("The cluster's version has no patch")
    func version() {
        var member = MemberStats()
        member.clusterVersion = "3.5.0"
        let text = MetricsText.all(member, CallCounts(), DiskMeter.Stats(), PeerMeter.Stats())
        #expect(text.contains("\netcd_cluster_version{cluster_version=\"3.5\"} 1\n"))
    }

    @Test("Calls are timed with --metrics extensive, and not else")
    func extensive() throws {
        for (value, isTimed) in [("extensive", true), ("basic", false), ("", false), ("more", false)] {
            let settings = try MemberSettings(arguments: ["--metrics=\(value)"], environment: [:]) { _ in [] }
            #expect(settings.configuration.timesCalls == isTimed && settings.remarks.isEmpty, "\(value)")
        }
    }
}
