import Platform
import Resources
import Testing

@testable import Commands

@Suite struct SpecIdentityTests {
    @Test func theSpecEncryptsForAKeyThatIsNeverReplaced() throws {
        let disk = SimulatedDisk(seed: 1)
        let (first, second) = (try SpecIdentity(at: "/key", on: disk), try SpecIdentity(at: "/key", on: disk))
        #expect(first.isNew && !second.isNew && first.encryption == second.encryption)
        var external = ExternalSpec()
        external.endpoints = ["http://127.0.0.1:2379"]
        let text = DiagnosisView.spec(named: "control-plane", external, first.encryption)
        let reading = Manifest.read(Array(text.utf8), file: "spec")
        guard case .cluster(let cluster)? = reading.resources.first?.resource else { throw SpecErrors(errors: reading.errors) }
        #expect(cluster.spec.backup?.encryption == first.encryption && first.encryption.recipients.count == 1)
    }
}
