import KubernetesStorage
import Testing

@testable import ObjectRecovery

@Suite("Changes and usage on a busy cluster")
struct BusyClusterTests {
    private struct UnexpectedEvent: Error {}

    private func bursts(in cluster: ObjectCluster) throws -> [ChangeReport.Burst] {
        var request = ObjectRequest(.changes)
        request.isDeletedOnly = true
        guard case .changes(let report)? = try cluster.read(request).last else { throw UnexpectedEvent() }
        return report.bursts ?? []
    }

    @Test(
        "The suggested undo restores the incident, and nothing that an operator deleted meanwhile",
        arguments: [
            "example.com/zones/shop/run", "configmaps/shop/run", "configmaps/ci/run", "namespaces/run", "jobs/shop/run",
        ])
    func turnover(series: String) async throws {
        try await ObjectCluster.run { cluster in
            let victims = ["configmaps/shop/settings", "secrets/shop/db"]
            try await cluster.put(
                "apiextensions.k8s.io/customresourcedefinitions/zones.example.com", "spec: {versions: [{name: v1}]}")
            var deletions: [Int64] = []
            for round in 0..<20 {
                if round >= 2 { try await cluster.delete("\(series)-\(round - 2)") }
                try await cluster.put("\(series)-\(round)")
                if round == 5 { for path in victims { try await cluster.put(path) } }
                guard round == 10 || round == 15 else { continue }
                try await cluster.delete(victims[deletions.count])
                deletions.append(cluster.revision)
            }
            let bursts = try self.bursts(in: cluster)
            try #require(bursts.map { [$0.period.firstRevision, $0.period.lastRevision] } == [deletions])
            var request = ObjectRequest(.undo)
            request.firstRevision = deletions[0]
            request.lastRevision = deletions[1]
            request.isDeletedOnly = true
            request.excluded = bursts[0].excluded
            #expect(request.problem == nil)
            #expect(try await cluster.recover(request).plan.names(.restore).sorted() == ["db", "settings"])
        }
    }

    @Test("Deleting many or old objects of a series is a burst", arguments: [(0, 2), (15, 12)])
    func incidentInSeries(createdIn: Int, count: Int) async throws {
        try await ObjectCluster.run { cluster in
            let victims = (0..<count).map { "configmaps/shop/run-kept-\($0)" }
            for round in 0..<20 {
                if round > 0 { try await cluster.delete("configmaps/shop/run-\(round - 1)") }
                if round == createdIn { for path in victims { try await cluster.put(path) } }
                if round == 15 { for path in victims { try await cluster.delete(path) } }
                try await cluster.put("configmaps/shop/run-\(round)")
            }
            #expect(try self.bursts(in: cluster).map(\.deleted) == [count])
        }
    }

    @Test("Usage names the most written objects, and the managers that write them")
    func usage() async throws {
        try await ObjectCluster.run { cluster in
            func entry(_ name: String, _ second: Int) -> String { "{manager: \(name), time: '2026-01-01T00:00:\(second)Z'}" }
            for second in 12..<42 {
                let entries = [entry("helm", 10), entry("even", second / 2 * 2), entry("odd", (second - 1) | 1)]
                try await cluster.put("configmaps/shop/hot", "metadata: {managedFields: [\(entries.joined(separator: ", "))]}")
            }
            try await cluster.putEncrypted("secrets/shop/db")
            guard case .usage(let report)? = try cluster.read(ObjectRequest(.usage)).last else { throw UnexpectedEvent() }
            #expect(report.mostWritten?.map(\.writes) == [30, 1])
            #expect(report.mostWritten?.map(\.managers) == [["even", "odd"], []])
        }
    }

    @Test("An object that becomes busy late is found among far more objects than the table holds")
    func boundedMemory() {
        var counter = WriteCounter(capacity: 64)
        for revision in 0..<4000 as Range<Int64> {
            let name = revision >= 2000 && revision % 10 == 0 ? "hot" : "other-\(revision / 3)"
            counter.add(KeyLayout().key(.namespaces, name: name), at: revision, bytes: 1)
        }
        let top = counter.top(1)[0].item
        #expect(counter.count <= 64 && top.object.name == "hot" && (190...200).contains(top.writes) && !top.isExact)
    }
}
