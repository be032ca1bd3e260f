internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// A native member counts only the pages in use towards its quota, and etcd counts the whole file. So a file that a native
// member serves without trouble can make etcd raise NOSPACE for the whole cluster.

extension MembershipRules {
    /// Defragments the native members whose files are too large for etcd. All come before the first restart, because an etcd
    /// member that falls behind is sent the leader's file.
    /// - Parameter what: The change that waits, as `status.blocked` names it.
    mutating func shrinkFilesForEtcd(for what: String) -> Readiness {
        let large = self.followersFirst.filter { self.isTooLargeForEtcd($0) }
        for member in large {
            let isOverQuota = member.fills(1, of: self.quota)
            if !self.isSuspended(member.defragmentation), isOverQuota || member.freeShare >= 0.05 {
                guard let endpoint = member.endpoint else { continue }
                let why = "etcd counts the free pages of \(member.name) towards the quota, so they are released first."
                return .notYet(self.defragment(member, endpoint, why: why, yielding: true))
            }
            guard isOverQuota else { continue }
            let least = StorageSpec.leastQuota(forDatabaseOf: member.response?.dbSize ?? 0)
            self.block(
                what,
                "the database of \(member.name) exceeds the quota even after a defragmentation, so etcd would refuse writes",
                until: "spec.storage.quota is \(StorageSpec.text(least)) or more, or keys are deleted and compacted")
            return .notYet(nil)
        }
        return .ready
    }
}

extension RuleContext {
    /// Whether the spec changes a native member to etcd, and its file, as last seen, nearly fills the quota or exceeds it.
    func isTooLargeForEtcd(_ member: MemberView) -> Bool {
        guard member.process?.engine ?? member.process?.lastEngine?.type == .native, self.wantedEngine.type == .etcd else {
            return false
        }
        return Double(member.response?.dbSize ?? member.previous?.dbSize ?? 0) >= MemberView.fullShare * Double(self.quota)
    }
}
