/// What members tell each other in the headers of every request on a peer URL.
package struct PeerHeaders: Sendable, Hashable {
    /// `X-Etcd-Cluster-ID`
    package var clusterID: UInt64
    /// `X-Server-From`: the member that asks.
    package var from: UInt64
    /// `X-Raft-To`: the member that is asked; only on streams.
    package var to: UInt64?
    /// `X-Server-Version`, such as `3.5.1`.
    package var serverVersion: String
    /// `X-Min-Cluster-Version`: the oldest release that the member works with.
    package var minimumClusterVersion: String
    /// `X-PeerURLs`: where the member that asks is reached, for one that does not know it yet.
    package var peerURLs: [String]

    /// The oldest release that etcd 3 works with.
    package static let minimumClusterVersion = "3.0.0"

    package init(
        clusterID: UInt64, from: UInt64, to: UInt64? = nil, serverVersion: String,
        minimumClusterVersion: String = Self.minimumClusterVersion, peerURLs: [String] = []
    ) {
        self.clusterID = clusterID
        self.from = from
        self.to = to
        self.serverVersion = serverVersion
        self.minimumClusterVersion = minimumClusterVersion
        self.peerURLs = peerURLs
    }

    /// Names and values, as etcd writes them.
    package var fields: [(name: String, value: String)] {
        var fields = [
            (Self.serverFromName, Self.text(self.from)),
            (Self.serverVersionName, self.serverVersion),
            (Self.minimumClusterVersionName, self.minimumClusterVersion),
            (Self.clusterIDName, Self.text(self.clusterID)),
        ]
        if let to = self.to { fields.append((Self.raftToName, Self.text(to))) }
        if !self.peerURLs.isEmpty { fields.append((Self.peerURLsName, self.peerURLs.joined(separator: ","))) }
        return fields
    }

    package static let clusterIDName = "X-Etcd-Cluster-ID"
    package static let serverFromName = "X-Server-From"
    package static let serverVersionName = "X-Server-Version"
    package static let minimumClusterVersionName = "X-Min-Cluster-Version"
    package static let raftToName = "X-Raft-To"
    package static let peerURLsName = "X-PeerURLs"

    /// An id as etcd writes it: hexadecimal, no zeros in front.
    package static func text(_ id: UInt64) -> String { String(id, radix: 16) }

    /// Reads an id as etcd does: hexadecimal digits alone.
    package static func id(_ text: some StringProtocol) -> UInt64? {
        guard let first = text.utf8.first, first != UInt8(ascii: "+"), first != UInt8(ascii: "-") else { return nil }
        return UInt64(text, radix: 16)
    }
}

/// Paths on a peer URL.
package enum PeerPath {
    package static let pipeline = "/raft"
    package static let snapshot = "/raft/snapshot"
    package static let messageStream = "/raft/stream/message"
    package static let appendStream = "/raft/stream/msgapp"
    package static let probing = "/raft/probing"
    package static let members = "/members"
    package static let promotion = "/members/promote"
    package static let version = "/version"
    package static let leases = "/leases"
    package static let leasesInternal = "/leases/internal"
    package static let downgradeEnabled = "/downgrade/enabled"
    package static let hashKV = "/members/hashkv"

    /// The path that a member dials to be sent messages: with its own id at the end.
    package static func stream(_ kind: PeerStreamKind, dialer: UInt64) -> String {
        "\(kind == .append ? Self.appendStream : Self.messageStream)/\(PeerHeaders.text(dialer))"
    }
}

/// The two streams that each member holds open to each other one.
package enum PeerStreamKind: Sendable, Hashable, CaseIterable {
    /// `msgappv2`: ``AppendStreamEncoder``.
    case append
    /// All other messages: ``MessageStreamEncoder``.
    case message
}
