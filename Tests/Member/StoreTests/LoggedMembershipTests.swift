import EtcdWire
import Testing

@testable import Store

/// Rows that etcd 3.5.1 to 3.5.19 leave as they were, and what the log says of the same members.
@Suite struct LoggedMembershipTests {
    private static func change(_ kind: ConfChange.Kind, _ id: UInt64, _ rest: String, at index: UInt64) -> RaftEntry {
        let context = kind == .removeNode ? [] : Array("{\"id\":\(id),\(rest)}".utf8)
        return RaftEntry(
            kind: .confChange, term: 1, index: index, data: ConfChange(kind: kind, nodeID: id, context: context).encoded())
    }

    private static func announcement(_ id: UInt64, _ name: String, at index: UInt64) -> RaftEntry {
        let request = V2Request(
            method: "PUT", path: "/0/members/\(String(id, radix: 16))/attributes",
            value: "{\"name\":\"\(name)\",\"clientURLs\":[\"http://\(name):2379\"]}")
        return RaftEntry(term: 1, index: index, data: request.encoded())
    }

    /// A learner comes, is promoted and moves; one of the first goes.
    private static let log = [
        Self.change(.addNode, 1, "\"peerURLs\":[\"http://a:1\"],\"name\":\"a\"", at: 1),
        Self.change(.addNode, 2, "\"peerURLs\":[\"http://b:1\"],\"name\":\"b\"", at: 2),
        Self.announcement(1, "a", at: 3),
        Self.change(.addLearnerNode, 3, "\"peerURLs\":[\"http://c:1\"],\"isLearner\":true", at: 4),
        Self.announcement(3, "c", at: 5),
        Self.change(.addNode, 3, "\"peerURLs\":[\"http://c:1\"],\"isPromote\":true", at: 6),
        Self.change(.updateNode, 3, "\"peerURLs\":[\"http://c:2\"]", at: 7),
        Self.change(.removeNode, 2, "", at: 8),
    ]

    private static func applied(_ count: Int) throws -> Store {
        var store = Store.inMemory()
        for entry in Self.log[..<count] { _ = try store.apply(entry, uptime: .zero).get() }
        return store
    }

    @Test("Rows that are behind are brought to the log's members, from its beginning and from any tree", arguments: 0...8)
    func restored(start: Int) throws {
        let right = try Self.applied(8)
        let tree = start == 0 ? V2Membership() : try Self.applied(start).v2Membership()
        var store = try Self.applied(8)
        let stale = ClusterMember(id: 3, peerURLs: ["http://c:1"], isLearner: true)
        try store.backend.put(ClusterMember.key(of: 3), stale.json(), in: .members)
        let ghost = ClusterMember(id: 9, peerURLs: ["http://ghost:1"])
        try store.backend.put(ClusterMember.key(of: 9), ghost.json(), in: .members)
        try store.prepareCommit()
        store = try Store(backend: store.backend)
        #expect(store.members.map(\.id) == [1, 3, 9])
        let changed = try store.restoreMembers(tree, then: Array(Self.log[start...]))
        #expect(changed == [3, 9])
        #expect(store.members == right.members && store.removedMembers == [2])
        // The rows as well, and nothing is left to do.
        var reopened = try Store(backend: store.backend)
        #expect(reopened.members == right.members && reopened.removedMembers == [2])
        #expect(try reopened.restoreMembers(tree, then: Array(Self.log[start...])) == [])
    }

    @Test("Entries that are not applied yet do not count")
    func ahead() throws {
        var store = try Self.applied(5)
        #expect(try store.restoreMembers(V2Membership(), then: Self.log) == [])
        #expect(store.members.map(\.id) == [1, 2, 3] && store.members.last?.isLearner == true)
    }

    @Test("What a tree does not tell is taken from the rows")
    func untold() throws {
        let rows = V2Membership(members: [ClusterMember(id: 1, peerURLs: ["http://a:1"], name: "a")], removed: [7])
        #expect(try V2Membership().current(after: [], rows: rows) == rows)
        let tree = V2Membership(members: [ClusterMember(id: 1, peerURLs: ["http://a:2"])])
        let current = try tree.current(after: [], rows: rows)
        #expect(current.members == [ClusterMember(id: 1, peerURLs: ["http://a:2"], name: "a")] && current.removed == [7])
        #expect(current.differences(from: rows) == [1])
    }
}
