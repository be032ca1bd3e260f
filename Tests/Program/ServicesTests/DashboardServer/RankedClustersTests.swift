internal import CLITestSupport
internal import Resources
internal import Testing

@testable import Client
@testable internal import Platform
@testable internal import Services

@Suite("The problems that the dashboard shows")
struct RankedClustersTests {
    @Test("Clusters come with their troubles, ranked as for get ec; what tells of none stays as it is")
    func ranks() throws {
        let lost = Samples.clusterJSON("c", [("BackupReady", .false, "SnapshotFailed"), ("Quorate", .false, "QuorumLost")])
        let text = String(decoding: lost, as: UTF8.self)
        let list = try Codec.node(RankedClusters().list(Array(#"{"kind":"List","items":[\#(text)]}"#.utf8)))
        let changed = try Codec.node(RankedClusters().change(Array(#"{"type":"MODIFIED","object":\#(text)}"#.utf8)))
        for cluster in [list["items"]?[0], changed["object"]] {
            let troubles = cluster?["troubles"]?.sequence ?? []
            #expect(troubles.map { $0["what"]?.string } == ["No quorum", "Backups failing"])
            #expect(troubles.map { $0["isGrave"]?.bool } == [true, true])
            #expect(troubles.map { $0["command"]?.string } == ["quorate restore c", "quorate snapshot c"])
            #expect(troubles.last?["remedy"]?.string == "Fix the cause, then take a snapshot: ")
            #expect(cluster?["metadata"]?["name"]?.string == "c" && cluster?["status"]?["leader"]?.string == "orders-1")
        }
        let line = Array(#"{"type":"DELETED","object":{}}"#.utf8)
        #expect(try RankedClusters().change(line) == line)
        let strange = try Codec.node(RankedClusters().list(Array(#"{"items":[{"kind":"EtcdCluster"}]}"#.utf8)))
        #expect(strange["items"]?[0]?["troubles"]?[0]?["what"]?.string == "Unknown health")
    }
}
