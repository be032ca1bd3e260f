import Platform
import Testing

@testable import KubernetesClient

@Suite("When a lease may be taken")
struct LeaseRecordTests {
    private let now = Timestamp(nanoseconds: 1_800_000_000_000_042_000)

    private func lease(_ holder: String, _ term: Int, version: String) -> Node {
        .mapping([
            "metadata": .mapping(["name": "quorate", "namespace": "a", "resourceVersion": .string(version)]),
            "spec": .mapping([
                "holderIdentity": .string(holder), "leaseDurationSeconds": 15, "leaseTransitions": .int(term),
            ]),
        ])
    }

    private func term(_ step: LeaseRecord.Step) -> Int64? {
        if case .take(_, let term) = step { term } else { nil }
    }

    @Test("Without a lease the term is above the highest that is known")
    func absent() throws {
        var record = LeaseRecord(namespace: "a", name: "quorate", identity: "me")
        guard case .take(let lease, let term) = record.look(at: nil, highest: 7, now: self.now, uptime: .zero) else {
            Issue.record("it is free")
            return
        }
        #expect(term == 8 && lease["spec"]?["leaseTransitions"]?.int == 8)
        #expect(lease["metadata"]?["name"]?.string == "quorate" && lease["metadata"]?["namespace"]?.string == "a")
        #expect(lease["spec"]?["holderIdentity"]?.string == "me")
        #expect(lease["spec"]?["renewTime"]?.string == "2027-01-15T08:00:00.000042Z")
    }

    @Test("Another's lease is free once it has not changed for its duration")
    func silent() {
        var record = LeaseRecord(namespace: "a", name: "quorate", identity: "me")
        func look(_ version: String, at seconds: Int) -> Int64? {
            self.term(
                record.look(at: self.lease("other", 3, version: version), highest: 0, now: self.now, uptime: .seconds(seconds)))
        }
        #expect(look("1", at: 100) == nil)
        #expect(look("1", at: 114) == nil)
        #expect(look("2", at: 115) == nil, "It was renewed")
        #expect(look("2", at: 129) == nil)
        #expect(look("2", at: 130) == 4)
    }

    @Test("A lease that was given back, or was ours before a restart, is free at once", arguments: ["", "me"])
    func free(holder: String) {
        var record = LeaseRecord(namespace: "a", name: "quorate", identity: "me")
        let lease = self.lease(holder, 3, version: "1")
        #expect(self.term(record.look(at: lease, highest: 9, now: self.now, uptime: .zero)) == 10)
        #expect(self.term(record.look(at: nil, highest: 0, now: self.now, uptime: .zero)) == 11, "Its own terms count too")
    }
}
