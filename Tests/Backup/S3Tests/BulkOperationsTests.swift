import Backups
import Platform
import Synchronization
import Testing

@testable import S3

@Suite("Removing and listing many objects")
struct BulkOperationsTests {
    private let store = StrictStore()

    private func add(_ names: [String]) {
        self.store.change { state in
            for name in names { state.objects["backups/etcd/\(name)"] = .init(bytes: [1], modified: Timestamp(seconds: 0)) }
        }
    }

    private var methods: [String] { self.store.state.withLock { $0.requests.map { String($0.prefix { $0 != " " }) } } }

    @Test("One request removes a thousand objects")
    func batches() throws {
        let names = (0..<2001).map { "archive/\($0)" } + ["a&b <c>"]
        self.add(names + ["kept"])
        try self.store.files().removeInAnyOrder(names + ["never"])
        #expect(Array(self.store.contents.keys) == ["backups/etcd/kept"])
        #expect(self.methods == ["POST", "POST", "POST"])
    }

    @Test("A store without DeleteObjects gets single requests")
    func unsupported() throws {
        self.add(["a", "b"])
        self.store.change { $0.supportsDeleteObjects = false }
        try self.store.files().removeInAnyOrder(["a", "b"])
        #expect(self.store.contents.isEmpty && self.methods == ["POST", "DELETE", "DELETE"])
    }

    @Test("An object that a successful response lists as failed is an error")
    func partialFailure() throws {
        self.add(["a", "b", "c"])
        self.store.change { $0.protectedKeys = ["backups/etcd/b"] }
        let files = try self.store.files()
        let error = trouble { () throws(BackupError) in try files.removeInAnyOrder(["a", "b", "c"]) }
        #expect(error?.code == .denied && error?.message.contains("s3:DeleteObject on s3://bucket/backups/etcd/b") == true)
        #expect(Array(self.store.contents.keys) == ["backups/etcd/b"])
    }

    @Test("A writer that has lost the store removes nothing")
    func fenced() throws {
        self.add(["a"])
        let files = try self.store.files()
        try files.put(".owners.json", Array(#"{"owners":[{"cluster":"c","uid":"u","term":7}]}"#.utf8), if: .always)
        let fenced = FencedFiles(files: files, writer: StoreWriter(cluster: "c", uid: "u"))
        #expect(trouble { () throws(BackupError) in try fenced.removeInAnyOrder(["a"]) }?.code == .refused)
        #expect(self.store.contents["backups/etcd/a"] != nil)
    }

    @Test("A listing starts after a name, and can stop after one page")
    func pages() throws {
        self.add((0..<10).map { "archive/\($0)" } + ["b"])
        self.store.change { $0.page = 3 }
        let files = try self.store.files()
        let page = try files.list("archive/", after: "archive/2", firstPageOnly: true)
        #expect(page.files.map(\.name) == ["archive/3", "archive/4", "archive/5"] && !page.isLast && self.methods.count == 1)
        let rest = try files.list("archive/", after: "archive/5", firstPageOnly: false)
        #expect(rest.files.map(\.name) == (6..<10).map { "archive/\($0)" } && rest.isLast)
    }
}
