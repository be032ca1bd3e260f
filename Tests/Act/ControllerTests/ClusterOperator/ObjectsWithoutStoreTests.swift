import Backups
import EtcdWire
import FakeBackupStore
import Glibc
import ObjectRecovery
import Platform
import Resources
import Synchronization
import TestSupport
import Testing
import WALArchive

@testable import Controller
@testable import ExecutorFixtures

@Suite("Recovering objects and keys while the backups cannot be read", .timeLimit(.minutes(5)))
struct ObjectsWithoutStoreTests {
    enum Fault: CaseIterable {
        case unresponsive, unavailable, denied, noIdentity
    }

    /// A cluster that has compacted the deletion of `old`, and then deleted `a` and `b`. Its bucket is encrypted.
    private final class Site {
        let world: BackupFaultWorld
        let compacted: Int64
        private let executor: LiveSupervisors
        private let isOver = Flag()

        init(isExternal: Bool, _ fault: Fault) async throws {
            let world = try BackupFaultWorld(seed: isExternal ? 11 : 2)
            world.stored.cluster.spec.backup?.encryption?.identityFile = nil
            func write(_ name: String, exists: Bool) throws {
                let value = #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"uid":"\#(name)"}}"#
                try world.source.write(Array("/registry/configmaps/shop/\(name)".utf8), exists ? Array(value.utf8) : nil)
                try world.source.write(Array("/app/\(name)".utf8), exists ? [1] : nil)
            }
            try world.source.write(
                Array("/registry/namespaces/shop".utf8),
                Array(#"{"apiVersion":"v1","kind":"Namespace","metadata":{"uid":"shop"}}"#.utf8))
            for name in ["old", "a", "b"] { try write(name, exists: true) }
            world.startController()
            try await world.run(for: .seconds(60))
            world.killController()
            try write("old", exists: false)
            try write("new", exists: true)
            self.compacted = world.source.revision
            try world.source.commitWithoutRevision(.compaction(CompactionRequest(revision: self.compacted)))
            for name in ["a", "b"] { try write(name, exists: false) }

            world.bucket.fail { [isOver = self.isOver] _, _ in
                while fault == .unresponsive, !isOver.value.load(ordering: .relaxed) { usleep(10_000) }
                return fault == .noIdentity ? nil : .refusal(fault == .denied ? .denied : .unavailable)
            }
            let clock = TestClock(now: world.clock.now())
            let client = BucketClient(world.bucket)
            let disk = BackupDisk(ProcessDisk(world.host), stores: client, scratch: "/fetched", keeps: .zero)
            self.world = world
            self.executor = LiveSupervisors(
                runtime: LifecycleMembers(processes: isExternal ? [] : [world.source.process]), connector: world.source,
                archives: LogArchives(disk: disk, clock: clock, buckets: client), clock: clock, disk: disk, buckets: client,
                freeBytes: { _ in nil }, boundsStoreWaits: false)
        }

        deinit { self.isOver.value.store(true, ordering: .relaxed) }

        func run(_ verb: ObjectRequest.Verb, _ change: (inout ObjectRequest) -> Void) async -> [ObjectEvent] {
            var request = ObjectRequest(verb)
            request.namespace = "shop"
            change(&request)
            return await self.executor.run(request, in: self.world.stored.cluster).reduce(into: []) { $0.append($1) }
        }

        func restore(beforeDeleting key: String) async -> [UndeleteEvent] {
            let request = UndeleteRequest(prefix: "/app/", target: .beforeDelete(key))
            return await self.executor.undelete(request, in: self.world.stored.cluster).reduce([], +)
        }
    }

    private final class Flag: Sendable {
        let value = Atomic(false)
    }

    @Test(
        "Changes are listed from etcd's history, without times, and with the revisions that it lacks",
        arguments: [false, true], Fault.allCases)
    func changes(isExternal: Bool, fault: Fault) async throws {
        let site = try await Site(isExternal: isExternal, fault)
        let events = await site.run(.changes) { $0.since = site.world.clock.now() - .seconds(3600) }
        guard case .changes(let report)? = events.last else { throw RecoveryFailure(events: events) }
        #expect(report.objects.map(\.object.name) == ["a", "b"] && report.objects.allSatisfy { $0.time == nil })
        #expect(report.period?.firstRevision == site.compacted + 1)
        #expect(report.missingRevisions?.map(\.lastRevision) == [site.compacted])
        #expect("\(events)".contains("the backups are not used"))
    }

    @Test("What etcd's history has can be restored, and nothing is claimed about the rest", arguments: [false, true])
    func recovery(isExternal: Bool) async throws {
        let site = try await Site(isExternal: isExternal, .unavailable)
        let restored = await site.restore(beforeDeleting: "/app/")
        #expect(restored.compactMap(\.key?.key) == ["/app/a", "/app/b"], "\(restored)")
        #expect(restored.contains { $0.note?.contains("may have begun before etcd's last compaction") == true })

        let since = site.world.clock.now() - .seconds(3600)
        let failures = [
            await site.run(.undelete) { ($0.resource, $0.name, $0.since) = ("cm", "old", since) }.last,
            await site.run(.undo) { $0.firstRevision = site.compacted - 1 }.last,
            await site.run(.list) { $0.time = since }.last,
        ]
        for failure in failures { #expect("\(failure as Any)".contains("The backups may have it"), "\(failure as Any)") }
        let undated = await site.run(.undo) { ($0.resource, $0.since) = ("secrets", since) }
        #expect("\(undated.last as Any)".contains("--since-revision"), "\(undated)")
        let compacted = await site.restore(beforeDeleting: "/app/old")
        #expect(compacted.compactMap(\.key).isEmpty && "\(compacted)".contains("is unavailable"), "\(compacted)")
    }

    private struct RecoveryFailure: Error {
        var events: [ObjectEvent]
    }
}
