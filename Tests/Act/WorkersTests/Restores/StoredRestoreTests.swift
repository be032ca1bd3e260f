import Resources
import TestSupport
import Testing

@Suite("Stored restore requests")
struct StoredRestoreTests {
    @Test("The plan that commit 22dd211 stored has no target, keeps all writes, and is not stale")
    func withoutTarget() throws {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/22dd211.restore.json"))
        let restore = try EtcdRestore(json: Array(text.utf8))
        #expect(restore.isPlan && !restore.hasStalePlan && !restore.spec.namesLatest)
        #expect(restore.status.report?.keepsAllWrites == true)
    }
}
