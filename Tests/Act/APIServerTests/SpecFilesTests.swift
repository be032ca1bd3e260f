import ClusterState
import ControllerTestSupport
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

@Suite("Spec files say something new only when they change")
struct SpecFilesTests {
    @Test("A restart undoes neither apply nor pause; a change counts for the fields that it changes")
    func restart() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"))
        try await desk.change {
            $0.replicas = 3
            $0.paused = true
        }
        await desk.restart()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.cluster()?.spec.paused == true)
        // Comments, order and spelling say nothing.
        let before = try await desk.cluster()?.spec
        try await desk.write("# new\n" + spec("orders", "storage: {quota: 4Gi}, replicas: 1"))
        #expect(try await desk.cluster()?.spec.storage.quota == 4 << 30)
        #expect(try await desk.cluster()?.spec.replicas == 3)
        try await desk.write(spec("orders", "replicas: 1, storage: {quota: 4096Mi}"))
        var expected = try #require(before)
        expected.storage.quota = 4 << 30
        #expect(try await desk.cluster()?.spec == expected)
        // What the file drops goes back to its default; what others set stays.
        try await desk.write(spec("orders", "replicas: 1"))
        #expect(try await desk.cluster()?.spec == before)
        try await desk.write(spec("orders", "replicas: 5"))
        #expect(try await desk.cluster()?.spec.replicas == 5)
        #expect(try await desk.cluster()?.spec.paused == true)
        try await desk.store.close()
    }

    @Test("A file that is read for the first time does not move a recovered cluster back to the original store")
    func recoveredFromCopy() async throws {
        let desk = try await SpecDesk()
        await desk.look()
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.store.directory = DirectoryStoreSpec(path: "/copy")
        RecoveredStore.mark(&cluster, spool: "")
        _ = try await desk.objects.create(cluster)
        for (path, used) in [("/original", "/copy"), ("/other", "/other")] {
            try await desk.write(spec("orders", "replicas: 5, backup: {store: {directory: {path: \(path)}}}"))
            let found = try await desk.cluster()?.spec
            #expect(found?.replicas == 5 && found?.backup?.store.directory?.path == used)
        }
        try await desk.store.close()
    }

    @Test("The labels of a file come and go with it; those of others stay")
    func labels() async throws {
        let desk = try await SpecDesk()
        func file(_ metadata: String) -> String {
            "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: orders, \(metadata)}\nspec: {}\n"
        }
        try await desk.write(file("labels: {team: a, zone: b}"))
        var cluster = try #require(try await desk.cluster())
        cluster.metadata.labels["by"] = "hand"
        _ = try await desk.objects.update(cluster)
        try await desk.write(file("annotations: {quorate.dev/base-directory: /else}"))
        #expect(try await desk.cluster()?.metadata.labels == ["by": "hand"])
        #expect(try await desk.cluster()?.metadata.annotations["quorate.dev/base-directory"] == nil)
        try await desk.store.close()
    }

    @Test("A deleted cluster stays away until its file changes")
    func deleted() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"))
        try await desk.delete()
        await desk.restart()
        try await desk.write(spec("orders", "replicas: 1") + "# still here\n")
        #expect(try await desk.cluster() == nil)
        // Nor does another name, or a file that is put back, make it new.
        try desk.disk.rename("/specs/orders.yaml", to: "/specs/stock.yaml")
        await desk.look()
        try desk.disk.remove("/specs/stock.yaml")
        await desk.look()
        try await desk.write(spec("orders", "replicas: 1"))
        #expect(try await desk.cluster() == nil)
        try await desk.write(spec("orders", "replicas: 3"))
        #expect(try await desk.cluster()?.spec.replicas == 3)
        try await desk.store.close()
    }

    @Test("A cluster that is being deleted is made anew once it is gone")
    func beingDeleted() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"))
        var cluster = try #require(try await desk.cluster())
        cluster.metadata.deletionTimestamp = Timestamp(seconds: 1)
        cluster = try await desk.objects.update(cluster)
        try await desk.write(spec("orders", "replicas: 3"))
        #expect(try await desk.cluster()?.spec.replicas == 1)
        try await desk.delete()
        await desk.look()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.cluster()?.metadata.uid != cluster.metadata.uid)
        try await desk.store.close()
    }

    @Test("A restore is carried out once, whatever becomes of its object, of the file and of the store's replies")
    func restoreOnce() async throws {
        for fault in [nil, FaultyStore.Fault.request, .reply] {
            let desk = try await SpecDesk()
            try await desk.write("# nothing yet\n")
            if let fault { desk.client.failNext(fault) }
            try await desk.write(order())
            let restore = try #require(try await desk.restores().first, "\(String(describing: fault))")
            #expect(restore.spec.approved)
            try await desk.objects.delete(restore)
            await desk.restart()
            try await desk.write("# tidied\n" + order())
            try await desk.write(order().replacing("{name: undo}", with: "{name: undo, labels: {a: b}}"))
            try await desk.write(order("undo", "approved: false"))
            for restore in try await desk.restores() { try await desk.objects.delete(restore) }
            try await desk.write(order())
            #expect(try await desk.restores().isEmpty, "the same order under the same name is the same order")
            try await desk.write(order("again"))
            #expect(try await desk.restores().map(\.metadata.name) == ["again"])
            try await desk.store.close()
        }
    }

    @Test("A file that changed while the controller was away counts from what it said before")
    func away() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1, storage: {quota: 4Gi}"))
        try await desk.change { $0.storage.quota = 8 << 30 }
        try desk.put(Array(spec("orders", "replicas: 3, storage: {quota: 4Gi}").utf8), to: "/specs/orders.yaml")
        await desk.restart()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.cluster()?.spec.storage.quota == 8 << 30)
        try await desk.store.close()
    }

    @Test("What is made by hand beside its file has a note of it again")
    func byHand() async throws {
        let desk = try await SpecDesk()
        try await desk.write(spec("orders", "replicas: 1"))
        #expect(try await desk.note()?.file == "/specs/orders.yaml")
        try await desk.delete()
        _ = try await desk.objects.create(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec()))
        await desk.restart()
        #expect(try await desk.note()?.line == 3)
        #expect(try await desk.cluster()?.spec.replicas == 3)
        // Without a file there is no note.
        try desk.disk.remove("/specs/orders.yaml")
        await desk.look()
        #expect(try await desk.note() == nil)
        #expect(try await desk.cluster() != nil)
        try await desk.store.close()
    }

    @Test("The first controller that keeps records repeats nothing that an earlier one did")
    func upgrade() async throws {
        let desk = try await SpecDesk()
        for (name, replicas) in [("orders", 3), ("stock", 5)] {
            var cluster = EtcdCluster(metadata: ObjectMeta(name: name), spec: EtcdClusterSpec())
            cluster.spec.replicas = replicas
            cluster.metadata.annotations[baseDirectoryAnnotation] = "/"
            _ = try await desk.objects.create(cluster)
        }
        let (first, second) = (spec("orders", "replicas: 3"), spec("stock", "replicas: 1"))
        try desk.put(Array((first + "---\n" + spec("gone", "")).utf8), to: "/specs/a.yaml")
        try desk.put(Array((second + "---\n" + order()).utf8), to: "/specs/b.yaml")
        await desk.restart()
        #expect(try await desk.cluster()?.spec.replicas == 3)
        #expect(try await desk.cluster("stock")?.spec.replicas == 5)
        #expect(try await desk.cluster("gone") == nil)
        #expect(try await desk.restores().isEmpty)
        let told = desk.log.all.first { $0.hasPrefix("EtcdCluster gone is not re-created") }
        #expect(told?.contains("quorate apply -f /specs/a.yaml") == true)
        let note = try #require(try await desk.note("stock"))
        #expect(
            note.differences(from: try #require(try await desk.cluster("stock")))
                == ["spec.replicas is 5, and 1 in /specs/b.yaml:4"])
        // From then on all is as ever.
        try await desk.write(spec("stock", "replicas: 3"), to: "/specs/b.yaml")
        try await desk.write(spec("new", "replicas: 1"), to: "/specs/new.yaml")
        #expect(try await desk.cluster("stock")?.spec.replicas == 3)
        #expect(try await desk.cluster("new") != nil)
        try await desk.store.close()
    }

    @Test("Records of what is long gone do not grow without end")
    func orphans() async throws {
        let desk = try await SpecDesk()
        for number in 0..<SpecFiles.orphanLimit + 5 {
            let identity = ResourceIdentity(kind: "EtcdRestore", namespace: "default", name: "r\(number)")
            _ = try await desk.objects.create(SpecRecord(identity))
        }
        try await desk.write(spec("orders", "replicas: 1"))
        let left = try await desk.objects.list(SpecRecord.self).items
        #expect(left.count == SpecFiles.orphanLimit + 1)
        #expect(!left.contains { $0.storeKey.hasSuffix("/r4") } && left.contains { $0.storeKey.hasSuffix("/r5") })
        try await desk.store.close()
    }
}

@Suite("Controllers of several machines with one store")
struct SharedSpecFilesTests {
    /// Two machines, each with its own files.
    private struct Machines {
        let desk: SpecDesk

        init() async throws {
            self.desk = try await SpecDesk()
            for name in ["/a", "/b", "/c"] { try self.desk.disk.makeDirectory(name) }
        }

        func lead(_ machine: String, _ text: String) async throws {
            try self.desk.put(Array(text.utf8), to: "/\(machine)/c.yaml")
            await self.desk.restart(as: machine, sources: ["/\(machine)"])
        }
    }

    @Test("Whoever takes over changes nothing by that, whether its files are older, newer or the same")
    func takeover() async throws {
        let machines = try await Machines()
        let desk = machines.desk
        func replicas() async throws -> Int? { try await desk.cluster()?.spec.replicas }
        try await machines.lead("a", spec("orders", "replicas: 1"))
        try await machines.lead("a", spec("orders", "replicas: 3"))
        try await machines.lead("b", spec("orders", "replicas: 1"))
        #expect(try await replicas() == 3, "an old copy")
        try await desk.change { $0.replicas = 5 }
        try await machines.lead("b", spec("orders", "replicas: 3"))
        #expect(try await replicas() == 5, "the copy comes late, and was followed already")
        try await machines.lead("b", spec("orders", "replicas: 1"))
        #expect(try await replicas() == 1, "now it is new")
        try await machines.lead("a", spec("orders", "replicas: 3"))
        #expect(try await replicas() == 1)
        try await machines.lead("a", spec("orders", "replicas: 1"))
        try await machines.lead("a", spec("orders", "replicas: 7"))
        #expect(try await replicas() == 7)
        try await machines.lead("c", "")
        try await machines.lead("b", spec("orders", "replicas: 1"))
        #expect(try await replicas() == 7)
        try await desk.store.close()
    }

    @Test("A standby controller waits for the leader to read an edit")
    func standbyWaits() async throws {
        let machines = try await Machines()
        let (desk, clock) = (machines.desk, TestClock.skippingSleeps())
        try await machines.lead("a", spec("orders", "replicas: 1"))
        let standby = SpecFiles(
            ["/a"], isRecursive: false, machine: "b", writers: desk.writers, disk: desk.disk, clock: clock, log: desk.log.logger
        )
        for replicas in [3, 1] {
            try desk.put(Array(spec("orders", "replicas: \(replicas)").utf8), to: "/a/c.yaml")
            let deadline: Duration = clock.uptime() + .seconds(12)
            await standby.catchUp(with: desk.objects.reader)
            #expect(clock.uptime() == deadline)
            await desk.look()
            await standby.catchUp(with: desk.objects.reader)
            #expect(clock.uptime() == deadline)
        }
        try await desk.store.close()
    }

    @Test("A first takeover applies a file only if it was edited since the controller started", arguments: [3, 5])
    func editDuringTakeover(replicas: Int) async throws {
        let machines = try await Machines()
        let desk = machines.desk
        try await machines.lead("a", spec("orders", "replicas: 1"))
        try desk.put(Array(spec("orders", "replicas: 3").utf8), to: "/b/c.yaml")
        let standby = SpecFiles(
            ["/b"], isRecursive: false, machine: "b", writers: desk.writers, disk: desk.disk, clock: desk.clock,
            log: desk.log.logger)
        try desk.put(Array(spec("orders", "replicas: \(replicas)").utf8), to: "/b/c.yaml")
        await standby.readChanges(desk.objects)
        let expected = replicas == 3 ? 1 : 5
        #expect(try await desk.cluster()?.spec.replicas == expected)
        try await desk.store.close()
    }

    @Test("What was done or deleted under one is not done again by another")
    func orders() async throws {
        let machines = try await Machines()
        let desk = machines.desk
        let files = spec("orders", "replicas: 1") + "---\n" + order()
        try await machines.lead("a", files)
        try await desk.delete()
        try await desk.objects.delete(try #require(try await desk.restores().first))
        try await machines.lead("b", files)
        #expect(try await desk.cluster() == nil)
        #expect(try await desk.restores().isEmpty)
        // Different files at the same path are about different objects.
        try await machines.lead("b", files + "---\n" + spec("stock", "replicas: 1"))
        #expect(try await desk.cluster("stock") != nil)
        try await desk.store.close()
    }
}

extension String {
    fileprivate func replacing(_ part: String, with other: String) -> String {
        guard let range = self.firstRange(of: part) else { return self }
        return String(self[..<range.lowerBound]) + other + String(self[range.upperBound...])
    }
}
