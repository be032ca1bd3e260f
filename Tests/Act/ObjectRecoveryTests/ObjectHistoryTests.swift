import EtcdWire
import KubernetesStorage
@testable import ObjectRecovery
import Platform
import Recovery
import StateStore
import Testing

@Suite("Reading the history of Kubernetes objects")
struct ObjectHistoryTests {
    private struct UnexpectedEvent: Error {}

    @Test(
        "A restore to before a deletion ends before the last deletionTimestamp was set",
        arguments: 1...10 as ClosedRange<UInt64>)
    func beforeDelete(seed: UInt64) async throws {
        try await ObjectCluster.run { cluster in
            var random = SeededRandom(seed: seed)
            var sources = [ObjectCluster.source]
            var lastLive: Int64 = 0
            let target = RestoreTarget.beforeDelete("/registry/namespaces/shop")
            func interleave() async throws {
                try await cluster.put("leases/shop/noise")
                if Bool.random(using: &random) { try cluster.compact() }
                guard Int.random(in: 0..<4, using: &random) == 0 else { return }
                let request = RestoreRequest(from: [ObjectCluster.source], to: "/database\(sources.count)")
                sources.append(try Restore.materialize(request, disk: cluster.disk).file.path)
            }
            for _ in 0..<3 {
                try await cluster.put("namespaces/shop")
                try await interleave()
                lastLive = cluster.revision
                let updates = Int.random(in: 0...2, using: &random)
                for _ in 0..<updates {
                    try await cluster.put("namespaces/shop", terminating: true)
                    try await interleave()
                }
                if updates == 0 || Bool.random(using: &random) { try await cluster.delete("namespaces/shop") }
                try await interleave()
                let request = RestoreRequest(from: sources, to: "/restored", target: target)
                #expect(try Restore.resolve(request, disk: cluster.disk).revision == lastLive)
                for _ in 0..<Int.random(in: 0...20, using: &random) { try await cluster.put("leases/shop/noise") }
                let reader = try cluster.reader(ObjectRequest(.undelete, "ns/shop"))
                #expect(try reader.pastObjects().state.revision == lastLive)
            }
        }
    }

    @Test("An earlier deletion does not stand in for one whose start is not in the sources")
    func unknownStart() async throws {
        try await ObjectCluster.run { cluster in
            func database(_ path: String) throws -> String {
                try Restore.materialize(RestoreRequest(from: [ObjectCluster.source], to: path), disk: cluster.disk).file.path
            }
            try await cluster.put("namespaces/shop")
            try await cluster.delete("namespaces/shop")
            try await cluster.put("namespaces/shop")
            let older = try database("/older")
            try await cluster.put("namespaces/shop", terminating: true)
            try cluster.compact()
            try await cluster.delete("namespaces/shop")
            let request = RestoreRequest(
                from: [older, try database("/newer")], to: "/restored", target: .beforeDelete("/registry/namespaces/shop"))
            let error = #expect(throws: RecoveryError.self) { try Restore.resolve(request, disk: cluster.disk) }
            #expect(error?.what.contains("created again by revision 4") == true)
        }
    }

    @Test("Each revision that a history lists can be read, also if the version is older than a compaction")
    func listedRevisions() async throws {
        try await ObjectCluster.run { cluster in
            for name in ["a", "b", "b"] { try await cluster.put("configmaps/shop/\(name)") }
            try cluster.compact()
            try await cluster.put("configmaps/shop/a")
            let file = try Restore.materialize(RestoreRequest(from: [ObjectCluster.source], to: "/now"), disk: cluster.disk)
                .file
            let history = try HistoryReader(HistoryInput([file.path]), scratch: "/scratch", disk: cluster.disk)
            let reader = ObjectHistoryReader(ObjectRequest(.history, "cm/a"), history: history)
            guard case .history(let report)? = try reader.read().last else { throw UnexpectedEvent() }
            let found = try report.versions.map { version in
                let reader = ObjectHistoryReader(
                    ObjectRequest(.get, "cm/a") { $0.revision = version.revision }, history: history)
                return try reader.pastObjects().objects[0].modRevision
            }
            #expect(found == [2, 5])
        }
    }

    @Test("A restore by prefix writes owners first, and refuses an object that is still terminating")
    func prefix() async throws {
        try await ObjectCluster.run { cluster in
            func find() throws -> Undeletion? {
                let now = try Restore.materialize(RestoreRequest(from: [ObjectCluster.source], to: "/now"), disk: cluster.disk)
                let question = Undeletion.Question(KeyRange(prefix: []), at: .beforeDelete("/registry/namespaces/shop"))
                return try Undeletion.fromHistory(question, of: now.file.path, disk: cluster.disk)
            }
            let paths = ["namespaces/shop", "example.com/zones/shop/main", "configmaps/shop/owned"]
            for path in paths { try await cluster.put(path, owners: path == paths[2] ? [paths[1]] : []) }
            try await cluster.put(paths[0], terminating: true)
            let refusal = #expect(throws: RecoveryError.self) { try find() }
            #expect(refusal?.code == .refused)
            try await cluster.delete(paths[2], paths[1], paths[0])
            #expect(try find()?.families().joined().map(\.key) == paths.map(ObjectCluster.key))
        }
    }

    @Test("Changes have one outcome for each object, and usage counts what exists and what was written")
    func changesAndUsage() async throws {
        try await ObjectCluster.run { cluster in
            for name in ["new", "new", "gone", "again"] { try await cluster.put("configmaps/shop/\(name)") }
            try await cluster.delete("configmaps/shop/gone", "configmaps/shop/again")
            try await cluster.put("configmaps/shop/again")
            try cluster.compact()
            try await cluster.put("pods/other/going", terminating: true)
            for _ in 0..<5 { try await cluster.put("leases/shop/noise") }

            guard case .changes(let changes)? = try cluster.read(ObjectRequest(.changes)).last,
                case .usage(let usage)? = try cluster.read(ObjectRequest(.usage)).last
            else { throw UnexpectedEvent() }
            let outcomes = changes.objects.map { "\($0.object.name) \($0.change) \($0.revision)" }
            #expect(outcomes == ["new created 3", "gone deleted 6", "again recreated 7", "going terminating 9"])
            #expect(changes.groups.map { "\($0.namespace) \($0.created) \($0.deleted)" } == ["shop 1 2", "other 0 1"])
            #expect(usage.resources.map { [$0.objects, $0.writes] } == [[2, 0], [1, 1], [1, 5]])

            let live = LiveObjects(cluster.store, KeyLayout())
            #expect(try await live.largestResources().map(\.name) == usage.resources.map(\.name))
            _ = try await cluster.store.compact(CompactionRequest(revision: 6))
            #expect(try await live.oldestRevision() == 6)
            var other = ObjectRequest(.changes)
            other.etcdPrefix = "/tenant"
            #expect(throws: RecoveryError.self) { try cluster.read(other) }
        }
    }

    @Test("Snapshots without a WAL are compared, and their objects are listed and exported")
    func snapshots() async throws {
        try await ObjectCluster.run { cluster in
            func database(_ path: String) throws -> String {
                try cluster.compact()
                return try Restore.materialize(RestoreRequest(from: [ObjectCluster.source], to: path), disk: cluster.disk).file
                    .path
            }
            for name in ["kept", "gone", "edited", "again"] { try await cluster.put("configmaps/shop/\(name)") }
            try await cluster.put("configmaps/shop/owned", owners: ["configmaps/shop/kept"])
            try await cluster.putEncrypted("secrets/other/hidden")
            let older = try database("/older")
            try await cluster.delete("configmaps/shop/gone", "configmaps/shop/again")
            for name in ["edited", "again", "new", "new"] { try await cluster.put("configmaps/shop/\(name)") }
            let history = try HistoryReader(
                HistoryInput([try database("/newer"), older]), scratch: "/scratch", disk: cluster.disk)
            func read(_ verb: ObjectRequest.Verb, namespace: String? = "shop") throws -> [ObjectEvent] {
                var request = ObjectRequest(verb)
                (request.namespace, request.isForApply) = (namespace, true)
                return try ObjectHistoryReader(request, history: history).read()
            }
            guard case .changes(let changes)? = try read(.changes).last, case .list(let list)? = try read(.list).last,
                case .failure? = try read(.export, namespace: nil).last
            else { throw UnexpectedEvent() }
            #expect(
                changes.objects.map { "\($0.object.name) \($0.change)" } == [
                    "again recreated", "gone deleted", "edited changed", "new created",
                ])
            #expect(list.objects.map(\.object.name) == ["again", "edited", "kept", "new", "owned"])
            #expect(try read(.export).count { if case .object = $0 { true } else { false } } == 4)
        }
    }

    @Test("A key that ends with a slash is a prefix for a restore, unless that very key was deleted")
    func deletionUnderPrefix() async throws {
        try await ObjectCluster.run { cluster in
            func revision(before path: String) throws -> Int64 {
                let request = RestoreRequest(
                    from: [ObjectCluster.source], to: "/restored", target: .beforeDelete("/registry/\(path)"))
                return try Restore.resolve(request, disk: cluster.disk).revision
            }
            let paths = ["app/", "app/b/a", "app/b/c", "apple"]
            for path in paths { try await cluster.put(path, value: [1]) }
            for path in paths { try await cluster.delete(path) }
            #expect(try revision(before: "app/") == 5 && revision(before: "app/b/") == 6)
            #expect(throws: RecoveryError.self) { try revision(before: "app/b") }
        }
    }

    @Test("A Secret's data appears only on request", arguments: [false, true])
    func secrets(isShown: Bool) async throws {
        try await ObjectCluster.run { cluster in
            for value in ["Zmlyc3Q=", "c2Vjb25k"] { try await cluster.put("secrets/shop/db", "data: {password: \(value)}") }
            for verb in [ObjectRequest.Verb.get, .history, .revert] {
                let request = ObjectRequest(verb, "secret/db") { request in
                    request.showsSecrets = isShown
                    request.revision = 2
                }
                let events =
                    verb == .revert ? [.plan(report: try await cluster.recover(request).plan)] : try cluster.read(request)
                let text = String(decoding: ObjectJSON.encode(events), as: UTF8.self)
                #expect(text.contains("password") && text.contains("Zmlyc3Q=") == isShown, "\(verb)")
                #expect(isShown || !text.contains("c2Vjb25k"), "\(verb)")
            }
        }
    }
}
