import Platform
import Testing

@testable import Backups

@Suite("The record beside snapshots")
struct RecordFileTests {
    private let disk = SimulatedDisk(seed: 1)
    private var store: DirectorySnapshotStore { .of(self.disk) }

    private static func record(_ uid: String, term: Int64 = 0, object: String = "") -> String {
        #"{"cluster" : "default/orders", "object" : "\#(object)", "term" : \#(term), "uid" : "\#(uid)"}"#
    }

    private func keep(_ uid: String, term: Int64 = 0, object: String = "") async throws {
        let writer = StoreWriter(cluster: "default/orders", uid: uid, term: term)
        try await self.store.keep(Array(Self.record(uid, term: term, object: object).utf8), of: writer)
    }

    /// The contents of the records, by file name.
    private func records() throws -> [String: String] {
        let all = try RecordFile.all(in: DirectoryFiles(path: "/backups", disk: self.disk))
        return all.reduce(into: [:]) { records, file in
            records[String(file.uri.dropFirst("file:///backups/".count))] = String(decoding: file.bytes, as: UTF8.self)
        }
    }

    @Test("It is no damaged snapshot, is replaced unless its term is later, and goes with its cluster alone")
    func kept() async throws {
        try await self.keep("u1")
        try await self.keep("u1", term: 5, object: "new")
        try await self.keep("u1", term: 4, object: "stale")
        #expect(try self.records() == [".cluster.json": Self.record("u1", term: 5, object: "new")])
        #expect(try await self.store.list() == SnapshotListing(snapshots: [], damaged: [:]))
        for uid in ["u2", ""] { try await self.store.forget(uid) }
        #expect(try self.records().count == 1)
        for _ in 0..<2 { try await self.store.forget("u1") }
        #expect(try self.records().isEmpty)
    }

    @Test("Another cluster's record is never overwritten")
    func others() async throws {
        try await self.keep("u1")
        try await self.keep("u2")
        #expect(try self.records() == [".cluster.json": Self.record("u1"), ".cluster.u2.json": Self.record("u2")])
        try await self.store.forget("u1")
        try await self.keep("u2", object: "new")
        #expect(try self.records() == [".cluster.u2.json": Self.record("u2", object: "new")])
    }

    @Test("A damaged record is not overwritten either: it may be another cluster's")
    func damaged() async throws {
        try DirectoryFiles(path: "/backups", disk: self.disk).put(".cluster.json", Array("{\"clus".utf8), if: .absent)
        try await self.keep("u2")
        #expect(try self.records() == [".cluster.json": "{\"clus", ".cluster.u2.json": Self.record("u2")])
    }
}
