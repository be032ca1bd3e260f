internal import Backups
@testable internal import ControlPlane
internal import FakeBackupStore
internal import Platform
internal import Testing

@Suite("restore-host without the backup store")
struct RestoreWithoutStoreTests {
    private let files: MemoryFiles
    /// The only host that is left.
    private let model: RestoreModel

    init() throws {
        let files = try RestoreModel.renewLease(in: MemoryFiles())
        let model = try RestoreModel(1, files)
        model.store = model.store.leftOut(because: "it did not respond")
        model.versions = []
        model.responding = ["cp-1"]
        model.withoutQuorum = [RestoreModel.original]
        model.tick = { Issue.record("waited for the writer") }
        self.files = files
        self.model = model
    }

    @Test("A preview says what it could not check, and changes nothing")
    func preview() throws {
        let model = self.model
        let error = #expect(throws: CommandError.self) { try model.restore { ($0.members, $0.isApproved) = (["cp-1"], false) } }
        #expect(error?.message.hasSuffix("restore-host --members cp-1 --approve") == true)
        #expect(model.output.contains("Not checked: whether /store has later writes"))
        #expect(try model.journal.read().restores.isEmpty && model.data == RestoreModel.original && !model.wasStopped)
    }

    @Test("Files that are named take the place of the member's own data, unless they are another cluster's")
    func namedFiles() throws {
        let model = self.model
        model.commands.fileSources = ["--from", "/s1"]
        func restore(isApproved: Bool) throws {
            try model.restore { ($0.members, $0.selection.snapshot, $0.isApproved) = (["cp-1"], "s1", isApproved) }
        }
        model.liveUID = "22222222-2222-2222-2222-222222222222"
        let refusal = #expect(throws: CommandError.self) { try restore(isApproved: true) }
        #expect(refusal?.message.contains("are of another cluster") == true && !model.wasStopped)

        model.liveUID = RestoreModel.uid
        let preview = #expect(throws: CommandError.self) { try restore(isApproved: false) }
        #expect(preview?.message.contains("restore-host --from /s1 --snapshot s1") == true)
        try restore(isApproved: true)
        let id = model.data
        #expect(id != RestoreModel.original && model.lastBuild?.readsOwnData == false)
        #expect(model.output.contains("restore-host --timeline f1"), "the way back reads the store")
        try restore(isApproved: true)
        #expect(model.data == id)
    }

    @Test("Another cluster's files are refused by the store's record if no etcd responds", arguments: [false, true])
    func foreignFiles(isNewHost: Bool) throws {
        let owners = """
            {"owners": [], "externalClusters": {"cp": {"current": {"clusterID": "a1", "kubeSystemUID": "\(RestoreModel.uid)"}}}}
            """
        let files = MemoryFiles()
        try files.put(".owners.json", Array(owners.utf8), if: .always)
        let model = try RestoreModel(1, files, isNew: isNewHost)
        if !isNewHost { try model.host.disk.deleteTree("/mnt/etcd/member") }
        model.commands.fileSources = ["--from", "/s1"]
        model.values["/registry/namespaces/kube-system"] = Array("22222222-2222-2222-2222-222222222222".utf8)
        let refusal = #expect(throws: CommandError.self) {
            try model.restore { ($0.members, $0.selection.snapshot) = (isNewHost ? nil : ["cp-1"], "s1") }
        }
        #expect(refusal?.message.contains("are of another cluster") == true && !model.wasStopped)
    }

    @Test("A survivor is restored once from its own data, and the store can be told afterwards")
    func survivor() throws {
        let model = self.model
        try model.restore { $0.members = ["cp-1"] }
        let id = try #require(model.data)
        #expect(id != RestoreModel.original && model.lastBuild?.readsOwnData == true)
        #expect(model.output.contains("sudo quorate restore-host --cluster-id \(id) --approve"))
        #expect(model.output.contains("Warning: the backups are not used (it did not respond), even if an earlier preview"))
        let noted = try #require(try model.journal.read().restores.last)
        #expect(noted.clusterID == id && noted.replacedClusterID == RestoreModel.original && noted.replacesRunningCluster)

        model.now = model.now + .seconds(7200)
        try model.restore { $0.members = ["cp-1"] }
        #expect(model.data == id && model.output.contains("has been restored to cluster \(id) already"))
        #expect(try StoreRecord.read(of: "cp", in: self.files).restores.isEmpty)

        // It does not matter whether the old cluster's writer is back.
        model.store = try #require(model.destination)
        try model.restore { $0.members = ["cp-1"] }
        let restores = try StoreRecord.read(of: "cp", in: self.files).restores
        #expect(model.data == id && restores == [noted])
    }

    @Test("Telling the store abandons another host's earlier restore only on request", arguments: [false, true])
    func rival(namesCluster: Bool) throws {
        let model = self.model
        var rival = RecordedRestore(
            clusterID: "b1", replacedClusterID: nil, host: "cp-2", time: model.now - Duration.seconds(60))
        rival.members = "cp-2=https://10.0.0.2:2380"
        try StoreRecord.record(rival, of: "cp", after: StoreRecord(), in: self.files)
        try model.restore { $0.members = ["cp-1"] }
        let id = try #require(model.data)
        model.store = try #require(model.destination)
        model.tick = {}
        func run(replacing: Bool) throws {
            try model.restore { options in
                if namesCluster { options.clusterID = id } else { options.members = ["cp-1"] }
                options.replacesRunningCluster = replacing
            }
        }
        let error = #expect(throws: CommandError.self) { try run(replacing: false) }
        let kept = try model.store.read().pendingRestore
        #expect(error?.message.hasSuffix("add --replace-running") == true && kept?.clusterID == "b1")
        try run(replacing: true)
        let recorded = try model.store.read().pendingRestore
        #expect(model.data == id && recorded?.clusterID == id)
    }

    @Test("An interrupted --new-restore is carried out, unless its data is in place", arguments: [false, true])
    func interruptedNewRestore(isInPlace: Bool) throws {
        let model = self.model
        func run() throws { try model.restore { ($0.members, $0.beginsNewRestore) = (["cp-1"], true) } }
        try run()
        if !isInPlace {
            model.withoutQuorum.insert(try #require(model.data))
            model.beforeStop = { throw CommandError(.failed, "injected") }
            #expect(throws: CommandError.self) { try run() }
        }
        let id = model.data
        try model.host.disk.rename("\(StaticPod.directory)/etcd.yaml", to: "\(StaticPod.directory)/.etcd.yaml.restoring")
        try run()
        #expect((model.data == id) == isInPlace)
    }

    @Test("After a power loss between the renames, the journal still names the replaced cluster")
    func powerLoss() throws {
        let model = self.model
        try model.host.disk.rename("\(StaticPod.directory)/etcd.yaml", to: "\(StaticPod.directory)/.etcd.yaml.restoring")
        try model.host.disk.rename("/mnt/etcd/member", to: "/mnt/etcd/member.before-2")
        try model.restore { $0.members = ["cp-1"] }
        let noted = try #require(try model.journal.read().restores.last)
        #expect(noted.clusterID == model.data && noted.replacedClusterID == RestoreModel.original)
    }

    @Test(
        "Only the recovery of this host alone does without the store", arguments: ["", "all", "two", "other", "target", "id"])
    func survivorCommand(form: String) {
        var options = HostRestoreOptions()
        if form != "all" { options.members = ["cp-1"] }
        if form == "two" { options.members = ["cp-1", "cp-2"] }
        if form == "other" { options.members = ["cp-2"] }
        if form == "target" { options.selection.target = .revision(7) }
        if form == "id" { options.clusterID = "b1" }
        #expect(options.recoversOnly("cp-1") == form.isEmpty)
    }

    @Test("A survivor without data needs the store")
    func storeRequired() throws {
        let model = self.model
        try model.host.disk.deleteTree("/mnt/etcd/member")
        #expect(throws: StoreRequired.self) { try model.restore { $0.members = ["cp-1"] } }
        #expect(model.data == nil && !model.wasStopped)
    }

    @Test("A host without data notes the copy's cluster as the replaced one")
    func copyWithoutData() throws {
        let model = try RestoreModel(1, self.files)
        model.destination = LineageStore(path: "/unmounted", cluster: "cp") { MemoryFiles() }
        try model.host.disk.deleteTree("/mnt/etcd/member")
        try model.restore { $0.members = ["cp-1"] }
        let noted = try #require(try model.journal.read().restores.last)
        #expect(noted.clusterID == model.data && noted.replacedClusterID == RestoreModel.original)
    }

    @Test("A second survivor does not begin a cluster beside the first")
    func secondSurvivor() throws {
        let (model, peer) = (self.model, try RestoreModel(2, self.files))
        try peer.host.put("b1", at: "/mnt/etcd/member/snap/db")
        peer.responding = ["cp-2"]
        model.peers = [peer]
        let error = #expect(throws: CommandError.self) { try model.restore { $0.members = ["cp-1"] } }
        #expect(error?.message.contains("etcd has quorum on cp-2") == true)
        #expect(model.data == RestoreModel.original && !model.wasStopped)
    }

    @Test("--new-restore on a serving survivor is refused at once, with the reason")
    func newRestore() throws {
        let model = self.model
        try model.restore { $0.members = ["cp-1"] }
        let id = model.data
        let error = #expect(throws: CommandError.self) {
            try model.restore { ($0.members, $0.beginsNewRestore) = (["cp-1"], true) }
        }
        #expect(error?.message.contains("cannot be checked for a backup of it") == true && model.data == id)
    }

    @Test("A preview names the revisions that the controller has seen, and the member lacks", arguments: [false, true])
    func knownGap(isBehind: Bool) throws {
        let model = self.model
        // The model's latest revision is the time.
        let own = model.now.seconds
        model.seenRevision = isBehind ? own + 60 : own
        #expect(throws: CommandError.self) { try model.restore { ($0.members, $0.isApproved) = (["cp-1"], false) } }
        #expect(model.output.contains("lacks at least revisions") == isBehind)
        #expect(model.output.contains("revisions \(own + 1) to \(own + 60)") == isBehind)
    }
}
