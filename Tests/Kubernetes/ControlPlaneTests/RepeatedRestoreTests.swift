internal import Backups
@testable internal import ControlPlane
internal import FakeBackupStore
internal import Platform
internal import Testing

@Suite("Repeating restore-host")
struct RepeatedRestoreTests {
    private let files: MemoryFiles

    init() throws { self.files = try RestoreModel.renewLease(in: MemoryFiles()) }

    private func restores() throws -> [RecordedRestore] { try StoreRecord.read(of: "cp", in: self.files).restores }

    /// The only host that is left, after its recovery.
    private func recoveredSurvivor() throws -> RestoreModel {
        let model = try RestoreModel(1, self.files)
        model.responding = ["cp-1"]
        model.withoutQuorum = [RestoreModel.original]
        model.backedUp = 5
        try model.restore { $0.members = ["cp-1"] }
        model.voters = "cp-1=https://10.0.0.1:2380"
        return model
    }

    @Test("A fixed target is recognized a week later, also if the store does not know the restore", arguments: [false, true])
    func fixedTarget(isRecorded: Bool) throws {
        let (model, other) = (try RestoreModel(1, self.files), MemoryFiles())
        try model.restore { $0.selection.target = .revision(7) }
        let id = try #require(model.data)
        if !isRecorded { model.store = LineageStore(path: "/store", cluster: "cp") { other } }
        model.now = model.now + .seconds(7 * 86_400)
        try model.restore { $0.selection.target = .revision(7) }
        let recorded = try model.store.read().restores
        #expect(model.data == id && recorded.map(\.clusterID) == [id] && recorded.last?.members == RestoreModel.members)
        try model.restore { $0.selection.target = .revision(6) }
        #expect(model.data != id)
    }

    @Test("A survivor whose etcd is still starting is not restored again")
    func startingSurvivor() throws {
        let model = try self.recoveredSurvivor()
        let id = try #require(model.data)
        model.withoutQuorum.insert(id)
        try model.restore { ($0.members, $0.isApproved) = (["cp-1"], false) }
        #expect(model.output.contains("has been restored to cluster \(id) already"))
    }

    @Test("A survivor that loses its quorum again before its backups begin keeps its writes")
    func lostAgain() throws {
        let model = try self.recoveredSurvivor()
        let id = try #require(model.data)
        model.withoutQuorum.insert(id)
        model.unstartedPeerURLs = ["https://10.0.0.2:2380"]
        try model.restore { $0.members = ["cp-1"] }
        #expect(model.data != id && model.lastBuild?.readsOwnData == true)
    }

    @Test("After an incomplete rollback, a survivor keeps its own data only if that has new writes", arguments: [false, true])
    func incompleteRollback(hasWrites: Bool) throws {
        let model = try RestoreModel(1, self.files)
        try model.restore { $0.selection.target = .revision(1000) }
        let id = try #require(model.data)
        model.withoutQuorum = [id]
        model.responding = ["cp-1"]
        // The model's latest revision and its bump are the time.
        if hasWrites { model.now = model.now + .seconds(2000) }
        try model.restore { $0.members = ["cp-1"] }
        #expect(model.data != id && model.lastBuild?.readsOwnData == hasWrites && model.lastBuild?.ownTimeline == nil)
        #expect(model.output.contains("this member's data was rolled back") == hasWrites)
    }

    @Test(
        "Only a restore of all backups of a cluster that does not serve is marked as such", arguments: [4, 5], [false, true])
    func endOfBackups(revision: Int64, isServing: Bool) throws {
        let model = try RestoreModel(1, self.files)
        (model.backedUp, model.liveRevision) = (5, 5)
        if !isServing { model.withoutQuorum = [RestoreModel.original] }
        try model.restore { $0.selection.target = .revision(revision) }
        let restore = try #require(try self.restores().last)
        #expect((restore.parameters[RecordedRestore.endOfBackups] != nil) == (revision == 5 && !isServing))
    }

    @Test("A host that joins notes the first host's mark, though the backups have grown since")
    func endOfBackupsWhenJoining() throws {
        let (first, second) = (try RestoreModel(1, self.files), try RestoreModel(2, self.files))
        (first.backedUp, second.backedUp) = (5, 9)
        for model in [first, second] { model.withoutQuorum = [RestoreModel.original] }
        try first.restore { $0.selection.target = .revision(5) }
        try second.restore { $0.clusterID = first.data }
        #expect(try second.journal.read().restores.last?.parameters[RecordedRestore.endOfBackups] != nil)
    }

    @Test("The first host computes the digest in its one pass over the data, and a host that joins copies it")
    func digestOnce() throws {
        let hosts = try (1...2).map { try RestoreModel($0, self.files) }
        for host in hosts {
            try host.restore { $0.selection.target = .revision(5) }
            let noted = try #require(try host.journal.read().restores.last).parameters
            #expect(noted[RecordedRestore.digest] == "digest of cp-1" && noted[RecordedRestore.parentTimeline] == "f1")
        }
        #expect(hosts.map(\.scans) == [[true], [false]])
    }

    @Test("An undo without the store is noted on the host")
    func undoWithoutStore() throws {
        let model = try self.recoveredSurvivor()
        let id = model.data
        var options = HostRestoreOptions()
        options.isApproved = true
        try HostRestore.undo(options, destination: nil, io: model)
        let noted = try #require(try model.journal.read().restores.last)
        #expect(noted.isUndo && noted.clusterID == RestoreModel.original && noted.replacedClusterID == id)
    }

    @Test("The command that goes back to the replaced cluster's backups is no repetition")
    func goingBack() throws {
        let model = try self.recoveredSurvivor()
        let id = model.data
        try model.restore { ($0.members, $0.selection.recovery.timeline) = (["cp-1"], "f1") }
        #expect(model.data != id && model.lastBuild?.readsOwnData == false)
    }

    @Test("The printed command goes back after a restore to the latest point")
    func goingBackFromLatest() throws {
        let model = try RestoreModel(1, self.files)
        try model.restore()
        let id = try #require(model.data)
        #expect(model.output.contains("restore-host --timeline f1 --new-restore --initial-cluster-token back-from-\(id)\n"))
        try self.run(model.output, on: model)
        #expect(model.data != id)
    }

    /// Runs the last `--new-restore` command in some output.
    private func run(_ output: String, on model: RestoreModel, isApproved: Bool = true) throws {
        let line = try #require(output.split(separator: "\n").last { $0.contains("sudo") && $0.contains("--new-restore") })
        let words = line.split(separator: " ").map(String.init)
        let flags = Dictionary(zip(words, words.dropFirst())) { first, _ in first }
        try model.restore { options in
            (options.beginsNewRestore, options.isApproved) = (true, isApproved)
            options.selection.recovery.timeline = flags["--timeline"]
            options.selection.snapshot = flags["--snapshot"]
            options.selection.token = flags["--initial-cluster-token"]
            if let revision = flags["--to-revision"].flatMap({ Int64($0) }) { options.selection.target = .revision(revision) }
        }
    }

    @Test("The command that goes back, and its approval, begin one restore", arguments: [false, true])
    func goingBackTwice(isPreviewed: Bool) throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        for host in hosts { try host.restore { $0.selection.target = .revision(7) } }
        var commands = [hosts[0].output]
        if isPreviewed {
            let preview = #expect(throws: CommandError.self) { try self.run(commands[0], on: hosts[0], isApproved: false) }
            commands.insert(try #require(preview).message, at: 0)
        }
        try self.run(commands[0], on: hosts[0])
        let id = try #require(hosts[0].data)
        for command in commands.reversed() + commands {
            for host in hosts { try self.run(command, on: host) }
        }
        #expect(try self.restores().count == 2 && hosts.allSatisfy { $0.data == id })
        #expect(hosts.allSatisfy { $0.output.contains("has been restored to cluster \(id) already") })

        try hosts[0].restore { ($0.selection.target, $0.beginsNewRestore) = (.revision(6), true) }
        for host in hosts { #expect(throws: CommandError.self) { try self.run(commands[0], on: host) } }
        #expect(try self.restores().count == 3)
    }

    @Test("The approval of a previewed --new-restore begins one restore", arguments: [false, true])
    func approvingTwice(isNew: Bool) throws {
        let model = try RestoreModel(isNew ? 4 : 1, self.files, isNew: isNew)
        try model.restore { $0.selection.target = .revision(7) }
        let preview = #expect(throws: CommandError.self) {
            try model.restore { ($0.selection.target, $0.beginsNewRestore, $0.isApproved) = (.revision(7), true, false) }
        }
        for _ in 1...2 { try self.run(try #require(preview).message, on: model) }
        #expect(try self.restores().count == 2 && self.restores().last?.clusterID == model.data)
    }

    @Test("An approval is refused after a later restore, and a new preview gives one that works")
    func earlierApproval() throws {
        let model = try RestoreModel(1, self.files)
        func approve() throws { try model.restore { ($0.selection.snapshot, $0.selection.target) = ("s1", .revision(7)) } }
        try approve()
        try self.run(model.output, on: model)
        #expect(throws: CommandError.self) { try approve() }
        let preview = #expect(throws: CommandError.self) {
            try model.restore { ($0.selection.target, $0.isApproved) = (.revision(7), false) }
        }
        #expect(try self.restores().count == 2)
        try self.run(try #require(preview).message, on: model)
        #expect(try self.restores().count == 3)
    }

    @Test("A new host is told again how to start Kubernetes, and keeps its data")
    func newHost() throws {
        let model = try RestoreModel(4, self.files, isNew: true)
        try model.restore()
        let id = try #require(model.data)
        try model.restore()
        let starts = model.output.split(separator: "\n").filter { $0.contains("sudo kubeadm init") }
        #expect(starts.count == 2 && starts.first == starts.last)
        #expect(try model.data == id && self.restores().map(\.clusterID) == [id])
        try model.restore { $0.beginsNewRestore = true }
        #expect(model.data != id)
    }
}
