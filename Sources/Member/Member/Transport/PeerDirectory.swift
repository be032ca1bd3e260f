internal import MemberCore
internal import Store
internal import Synchronization

/// The member list for threads other than the member's own. It is updated after every turn that changes it.
final class PeerDirectory: Sendable {
    struct Page: Sendable {
        var members: [ClusterMember] = []
        /// Where members are reached that are not known by the log yet: those of the cluster that is joined, and one that
        /// says so itself.
        var remotes: [UInt64: [String]] = [:]
        var removed: Set<UInt64> = []
        /// What this member is, and what its cluster has agreed to be.
        var version: PeerVersion
        /// Whether the cluster may go back to the release before.
        var isDowngradeEnabled = false
    }

    private let page: Mutex<Page>
    private let memberID: UInt64

    init(memberID: UInt64, version: PeerVersion, remotes: [ClusterMember]) {
        self.memberID = memberID
        var page = Page(version: version)
        for member in remotes where member.id != memberID { page.remotes[member.id] = member.peerURLs }
        self.page = Mutex(page)
    }

    func read() -> Page { self.page.withLock { $0 } }

    func write(_ members: [ClusterMember], removed: [UInt64], _ version: PeerVersion, isDowngradeEnabled: Bool) {
        self.page.withLock { page in
            page.members = members
            page.removed = Set(removed)
            page.version = version
            page.isDowngradeEnabled = isDowngradeEnabled
            // From here on the log says who is there.
            if members.contains(where: { $0.id == self.memberID }) { page.remotes = [:] }
        }
    }

    /// - Returns: Whether it was unknown.
    func add(_ remote: PeerDecision.Remote) -> Bool {
        self.page.withLock { page in
            guard remote.id != self.memberID, !page.removed.contains(remote.id), page.remotes[remote.id] == nil,
                page.remotes.count < 100, !page.members.contains(where: { $0.id == remote.id })
            else { return false }
            page.remotes[remote.id] = remote.urls
            return true
        }
    }

    /// Every other member, and where it is reached.
    func peers() -> [UInt64: [String]] {
        let page = self.read()
        var peers = page.remotes
        for member in page.members where member.id != self.memberID { peers[member.id] = member.peerURLs }
        return peers
    }
}
