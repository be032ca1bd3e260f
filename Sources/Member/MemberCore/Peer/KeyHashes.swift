package import EtcdWire
package import Platform

/// What the members of a cluster hold, compared: the hash of one member's keys at a revision, and what the others answered
/// when they were asked for theirs.
package struct KeyHashes: Sendable {
    package struct Peer: Sendable {
        var id: UInt64
        var response: HashKVResponse

        package init(id: UInt64, response: HashKVResponse) {
            self.id = id
            self.response = response
        }
    }

    /// Who asked.
    var memberID: UInt64
    var own: HashKVResponse
    /// Those who could say. One that lags behind cannot, nor one that has compacted the revision.
    var peers: [Peer]
    /// Of the whole cluster.
    var memberCount: Int

    package init(memberID: UInt64, own: HashKVResponse, peers: [Peer], memberCount: Int) {
        self.memberID = memberID
        self.own = own
        self.peers = peers
        self.memberCount = memberCount
    }

    /// Those whose keys differ, though they have compacted as far as this member.
    var different: [UInt64] {
        self.peers.filter { $0.response.compactRevision == self.own.compactRevision && $0.response.hash != self.own.hash }
            .map(\.id)
    }

    /// Those who hold what they should not: all that do not agree with the majority. Where there is none it may be anyone, and
    /// the answer is 0, etcd's name for the whole cluster.
    package var corrupt: [UInt64] {
        guard !self.different.isEmpty else { return [] }
        var members = [self.own.hash: [self.memberID]]
        for peer in self.peers where peer.response.compactRevision == self.own.compactRevision {
            members[peer.response.hash, default: []].append(peer.id)
        }
        guard let majority = members.first(where: { $0.value.count > self.memberCount / 2 })?.key else { return [0] }
        return members.filter { $0.key != majority }.flatMap(\.value).sorted()
    }

    /// Those who have what the cluster never agreed upon.
    ///
    /// - Parameters:
    ///   - revision: Of a leader that has applied all that the others had when they answered.
    ///   - compactRevision: Likewise.
    package func ahead(of revision: Int64, compactRevision: Int64) -> [UInt64] {
        self.peers.filter { $0.response.header.revision > revision || $0.response.compactRevision > compactRevision }.map(\.id)
    }
}

extension MemberError {
    /// Why a member does not start whose keys are not those of the others; nil where they are.
    package init?(_ hashes: KeyHashes, _ configuration: MemberConfiguration) {
        let different = hashes.different
        guard !different.isEmpty else { return nil }
        func text(_ ids: [UInt64]) -> String { ids.map { String($0, radix: 16) }.joined(separator: ", ") }
        let own = text([hashes.memberID])
        let corrupt = hashes.corrupt
        let remedy =
            if corrupt.contains(hashes.memberID) {
                "most members agree, and not with this one: remove it with `etcdctl member remove \(own)`, move its data "
                    + "directory away, and add a new member"
            } else if corrupt == [0] {
                "no majority agrees, so it is not known which member is right: compare their data with `quorate diff`, remove "
                    + "the wrong one with `etcdctl member remove`, and add a new member"
            } else {
                "most members agree with this one: remove \(text(corrupt)) with `etcdctl member remove`, add a new member, and "
                    + "start this one again"
            }
        self.init(
            .corrupt,
            "\(configuration.dataDirectory): the keys of this member (\(own)) at revision \(hashes.own.hashRevision) are not "
                + "those of \(text(different)); \(remedy); without --initial-corrupt-check it starts all the same")
    }
}
