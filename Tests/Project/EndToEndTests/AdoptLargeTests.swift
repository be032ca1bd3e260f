internal import EtcdWire
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Each of its members, old and new, writes more than a gigabyte: too much for every run.
    @Suite("An etcd with a large database is adopted", .enabled(if: AdoptRuns.areAll && EtcdVersion.v35.isEnabled))
    struct AdoptLargeTests {
        @Test("New members get all of a gigabyte, and writes go on meanwhile", .timeLimit(.minutes(15)))
        func gigabyte() async throws {
            let shape = HandmadeShape(gigabytes: 1)
            try await AdoptStage.play(shape) { stage, old, load in
                var figures = AdoptFigures(shape)
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.adopt(old)
                    return try await figures.measure(load) {
                        try await stage.awaits("the cluster is adopted", within: .seconds(600)) { cluster in
                            cluster.isSettled(shape.size) && cluster.status.adoption?.completedAt != nil
                        }
                    }
                }
                #expect(cluster.status.clusterID == old.id, "it is the same cluster")
                for endpoint in cluster.endpoints {
                    let connection = old.connect(to: [endpoint])
                    let size = try await connection.status().dbSize
                    #expect(size >= 1_000_000_000, "\(endpoint) has \(size) bytes")
                    let request = RangeRequest(
                        key: Array("bulk/".utf8), rangeEnd: Array("bulk0".utf8), serializable: true, countOnly: true)
                    #expect(try await connection.range(request).count == Int64(HandmadeCluster.valuesPerGigabyte))
                }
                try await load.expectAll(at: cluster.endpoints, &figures)
            }
        }
    }
}
