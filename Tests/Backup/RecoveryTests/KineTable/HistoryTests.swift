import EtcdWire
import Testing

@testable import Recovery

/// What kine's rows become.
@Suite("History of kine's rows") struct HistoryTests {
    /// A row of etcd's, as tests compare it.
    private struct Made: Equatable {
        var revision: Int64
        var isTombstone = false
        /// Nil where the row is empty.
        var key: String?
        var create: Int64 = 0
        var version: Int64 = 0
        var value = ""
    }

    private static func row(
        _ id: Int64, _ name: String, _ value: String = "", create: Int64 = 0, previous: Int64 = 0, isDeletion: Bool = false,
        lease: Int64 = 0
    ) -> KineRow {
        KineRow(
            id: id, name: Array(name.utf8), isCreation: create == 0 && !isDeletion, isDeletion: isDeletion,
            createRevision: create, previousRevision: previous, lease: lease, value: Array(value.utf8))
    }

    private static func made(_ history: inout KineHistory, _ rows: [KineRow]) throws -> [Made] {
        try rows.flatMap { history.rows(for: $0) }.map { row in
            let revision = row.key.prefix(8).reduce(0) { $0 << 8 | Int64($1) }
            guard !row.value.isEmpty else { return Made(revision: revision) }
            let fields = try KeyValue(decoding: row.value)
            return Made(
                revision: revision, isTombstone: row.key.count == 18, key: String(decoding: fields.key, as: UTF8.self),
                create: fields.createRevision, version: fields.version, value: String(decoding: fields.value, as: UTF8.self))
        }
    }

    @Test("Versions are counted, and deletions end a key")
    func versions() throws {
        var history = KineHistory(compactRevision: 0)
        let made = try Self.made(
            &history,
            [
                Self.row(1, "compact_rev_key"), Self.row(2, "/a", "1"), Self.row(3, "/a", "2", create: 2, previous: 2),
                Self.row(4, "/a", previous: 3, isDeletion: true), Self.row(5, "/a", "3", previous: 4),
            ])
        #expect(
            made == [
                Made(revision: 2, key: "/a", create: 2, version: 1, value: "1"),
                Made(revision: 3, key: "/a", create: 2, version: 2, value: "2"),
                Made(revision: 4, isTombstone: true, key: "/a"),
                Made(revision: 5, key: "/a", create: 5, version: 1, value: "3"),
            ])
        #expect(history.compactRevision == 0 && history.isCompacted && history.orphans == 0 && history.leases.isEmpty)
    }

    @Test("The first row left of a key has the lowest version that it can have")
    func compacted() throws {
        var history = KineHistory(compactRevision: 9)
        let made = try Self.made(
            &history,
            [
                Self.row(5, "/second", create: 3, previous: 3), Self.row(8, "/third", create: 2, previous: 6),
                Self.row(10, "/third", create: 2, previous: 8),
            ])
        #expect(made.map(\.version) == [2, 3, 4] && made.map(\.create) == [3, 2, 2])
        #expect(history.isCompacted && history.compactRevision == 9)
    }

    @Test("An empty row holds revisions without a change")
    func gaps() throws {
        var history = KineHistory(compactRevision: 0)
        let made = try Self.made(
            &history,
            [
                Self.row(2, "/a"), Self.row(3, "gap-3", isDeletion: true), Self.row(4, "compact_rev_key"), Self.row(5, "/b"),
                Self.row(6, "gap-6", isDeletion: true),
            ])
        #expect(made.map(\.revision) == [2, 4, 5] && made.map(\.key) == ["/a", nil, "/b"])
        #expect(
            history.end(at: 6).map(\.key) == [NewClusterWriter.key(6)] && history.end(at: 5).isEmpty && history.orphans == 0)
    }

    @Test("Kubernetes' key of compactions has its own name again, and its version")
    func borrowedKey() throws {
        var history = KineHistory(compactRevision: 50)
        let made = try Self.made(
            &history,
            [
                Self.row(40, "compact_rev_key_apiserver", "7|35", create: 10, previous: 30),
                Self.row(60, "compact_rev_key_apiserver", "8|55", create: 10, previous: 40),
            ])
        #expect(made.map(\.key) == ["compact_rev_key", nil, "compact_rev_key"])
        #expect(made.map(\.version) == [7, 0, 8] && made.map(\.value) == ["35", "", "55"])
    }

    @Test("What follows on a missing row counts as compacted")
    func orphans() throws {
        var history = KineHistory(compactRevision: 2)
        let made = try Self.made(
            &history,
            [
                Self.row(3, "/a"), Self.row(4, "/lost", create: 2, previous: 2),
                Self.row(5, "/gone", previous: 2, isDeletion: true), Self.row(6, "/a", create: 3, previous: 3),
            ])
        #expect(made.map(\.revision) == [3, 4, 5, 6] && made.map(\.key) == ["/a", "/lost", nil, "/a"])
        #expect(history.compactRevision == 5 && !history.isCompacted && history.orphans == 2)
    }

    @Test("There is one lease for each number of seconds")
    func leases() throws {
        var history = KineHistory(compactRevision: 0)
        _ = try Self.made(
            &history, [Self.row(2, "/a", lease: 3660), Self.row(3, "/b", lease: 15), Self.row(4, "/c", lease: 3660)])
        #expect(history.leases == [LeaseRecord(id: 15, ttl: 15), LeaseRecord(id: 3660, ttl: 3660)])
    }
}
