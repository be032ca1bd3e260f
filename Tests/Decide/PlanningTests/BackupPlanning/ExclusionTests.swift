import Resources
import Testing

@testable import ClusterState

@Suite("The advice for a host whose cluster a restore has replaced")
struct ExclusionTests {
    @Test("It offers to take the store over only once the restored cluster is not known to serve", arguments: [true, false])
    func supersedes(mayServe: Bool) {
        var lease = ElectionObservation.Lease(BackupWriter(uid: "u", term: 1, host: "cp-1", isPassive: true))
        lease.exclusion = ElectionObservation.Exclusion(currentCluster: "c2", token: "u-1")
        lease.exclusion?.mayCurrentClusterServe = mayServe
        lease.missedRestores = [.init(advice: "Join anew", isOwn: true, awaitsHost: false)]
        #expect(lease.exclusionMessage?.contains("supersedes") == !mayServe)
        lease.exclusion?.replacement = "Stop etcd."
        #expect(lease.exclusionMessage?.hasPrefix("Stop etcd.") == true)
        #expect(lease.exclusionMessage?.contains("supersedes") == !mayServe)
    }
}
