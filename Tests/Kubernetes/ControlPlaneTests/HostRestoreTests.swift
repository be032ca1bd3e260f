internal import Backups
@testable internal import ControlPlane
internal import FakeBackupStore
internal import Network
internal import Platform
internal import Testing

@Suite("The decisions of restore-host")
struct HostRestoreTests {
    /// A Secret that libsodium has encrypted with the model's `key1`.
    private static let sealed = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXQl1P1R0vFXBUJ35S+hQXHYjezVEmXZz4dNSxDONmuFJ8iQ=="
    private static let secret = Array("k8s:enc:secretbox:v1:key1:".utf8) + (Base64.decode(Self.sealed.utf8) ?? [])
    private static let secretKey = "/registry/secrets/default/db"

    private let files: MemoryFiles

    init() throws { self.files = try RestoreModel.renewLease(in: MemoryFiles()) }

    private func restores() throws -> [RecordedRestore] { try StoreRecord.read(of: "cp", in: self.files).restores }

    /// The message of a command that must change neither the host nor the lineage.
    private func refusal(on model: RestoreModel, _ change: (inout HostRestoreOptions) -> Void = { _ in }) throws -> String {
        let (data, keys, restores) = (model.data, model.host.text(at: RestoreModel.keysPath), try self.restores())
        let error = #expect(throws: CommandError.self) { try model.restore(change) }
        #expect(model.data == data && !model.wasStopped && model.host.text(at: RestoreModel.keysPath) == keys)
        #expect(try self.restores() == restores)
        return error?.message ?? ""
    }

    @Test("An expired certificate of etcd is refused, and a valid one is not", arguments: [false, true])
    func certificate(isExpired: Bool) throws {
        let model = try RestoreModel(1, self.files)
        let end = model.now + Duration.seconds(isExpired ? -60 : 60)
        let flags = ["--name=cp-1", "--initial-advertise-peer-urls=https://10.0.0.1:2380", "--cert-file=/etc/etcd.crt"]
        try model.host.put(ModelHost.manifest(ModelHost.etcdArguments + flags), at: "\(StaticPod.directory)/etcd.yaml")
        try model.host.put(
            try Authority(name: "etcd", now: end - Duration.seconds(3600), ends: end).certificate, at: "/etc/etcd.crt")
        guard !isExpired else { return #expect(try self.refusal(on: model).contains("/etc/etcd.crt expired at")) }
        try model.restore()
        #expect(model.data != RestoreModel.original)
    }

    @Test("Data from one upgrade ago is a warning, and older data is refused", arguments: [33, 32])
    func version(minor: Int) throws {
        let model = try RestoreModel(1, self.files)
        let path = "\(StaticPod.directory)/kube-apiserver.yaml"
        try model.host.put(try #require(model.host.text(at: path)).replacing("3.6.5-0", with: "v1.34.1"), at: path)
        let map =
            #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{},"data":{"ClusterConfiguration":"kubernetesVersion: v1.\#(minor).0"}}"#
        model.values[KubeadmConfiguration.clusterKey] = Array(map.utf8)
        guard minor == 33 else { return #expect(try self.refusal(on: model).contains("Kubernetes v1.32.0")) }
        try model.restore()
        #expect(model.output.contains("kubeadm upgrade apply v1.34.1"))
    }

    @Test("Every host uses its replica, and one whose replica differs joins from the snapshot")
    func replicas() throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        for (host, replica) in zip(hosts, ["", "damage", ""]) {
            host.replica = replica
            try host.restore { $0.selection.target = .revision(7) }
        }
        #expect(Set(hosts.map(\.data)).count == 1 && hosts[0].data != RestoreModel.original)
        #expect(hosts.map { $0.lastBuild?.mayUseReplica } == [true, false, true])
    }

    @Test("If the first host's replica differs, nobody joins it, and the advised command restores the snapshot")
    func differingFirstReplica() throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        for (host, replica) in zip(hosts, ["damage", "", ""]) { host.replica = replica }
        try hosts[0].restore { $0.selection.target = .revision(7) }
        #expect(try self.refusal(on: hosts[1]) { $0.selection.target = .revision(7) }.contains("--new-restore"))
        try hosts[0].restore { ($0.selection.target, $0.beginsNewRestore) = (.revision(7), true) }
        for host in hosts[1...] { try host.restore { $0.selection.target = .revision(7) } }
        #expect(Set(hosts.map(\.data)).count == 1 && hosts[0].data != RestoreModel.original)
    }

    @Test("A late host joins, unless its member was removed or has run before", arguments: ["", "removed", "has run"])
    func lateHost(obstacle: String) throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        for host in hosts[..<2] { try host.restore { $0.selection.target = .revision(7) } }
        let id = try #require(hosts[0].data)
        try self.completeRestore(to: id)
        hosts[2].peers = Array(hosts[..<2])
        // etcd lists a member that has never started without its name.
        if obstacle != "has run" { hosts[0].voters = RestoreModel.members.replacing(",cp-3=https://10.0.0.3:2380", with: "") }
        if obstacle.isEmpty { hosts[0].unstartedPeerURLs = ["https://10.0.0.3:2380"] }
        guard obstacle.isEmpty else { return #expect(try self.refusal(on: hosts[2]) { $0.clusterID = id }.contains(obstacle)) }
        // A later restore that was undone does not supersede it.
        let undone = RecordedRestore(clusterID: "ff", replacedClusterID: id, host: "cp-1")
        try StoreRecord.record(undone, of: "cp", after: try StoreRecord.read(of: "cp", in: self.files), in: self.files)
        try StoreRecord.abandon(undone, of: "cp", in: self.files)
        try hosts[2].restore { $0.clusterID = id }
        #expect(hosts[2].data == id)
    }

    /// Lets a writer find the restored cluster with a quorum.
    private func completeRestore(to id: String) throws {
        let stored = try #require(try self.files.readIfPresent(".owners.json", limit: 1 << 20))
        // The original cluster and its lease become unknown fields, which are ignored.
        let text = String(decoding: stored, as: UTF8.self)
            .replacing(#""current""#, with: #""formerCurrent""#).replacing(#""lease""#, with: #""formerLease""#)
        let current = #""current": {"clusterID": "\#(id)"}, "lease": {"cluster": "cp", "uid": "u", "term": 0, "holder": "u"}, "#
        let completed = text.replacing("pending", with: "completed").replacing(#""restores""#, with: current + #""restores""#)
        try self.files.put(".owners.json", Array(completed.utf8), if: .always)
    }

    @Test("The same command with a relative time restores one cluster", arguments: [false, true])
    func sameCommand(isSimultaneous: Bool) throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        func run(_ model: RestoreModel) throws {
            try model.restore { options in
                options.ago = .seconds(600)
                options.selection.target = .time(model.now - Duration.seconds(600))
            }
        }
        if isSimultaneous { hosts[1].duringBuild = { try run(hosts[0]) } } else { try run(hosts[0]) }
        for index in [1, 2, 0] { try run(hosts[index]) }
        let restores = try self.restores()
        #expect(restores.map(\.host) == ["cp-1"] && restores.first?.replacesRunningCluster == true)
        #expect(hosts.allSatisfy { $0.data == restores.first?.clusterID })
    }

    @Test("A host with another target, or a day later, is told how to join", arguments: [false, true])
    func otherRequest(isLate: Bool) throws {
        let (first, second) = (try RestoreModel(1, self.files), try RestoreModel(2, self.files))
        try first.restore()
        let id = try #require(first.data)
        if isLate { second.now = second.now + .seconds(86_400) }
        let message = try self.refusal(on: second) { $0.selection.target = isLate ? .latest : .revision(5) }
        let command = "sudo quorate restore-host --cluster-id \(id) --approve"
        #expect(message.contains(command) && first.output.contains(command))
        try second.restore { $0.clusterID = id }
        #expect(second.data == id)
    }

    @Test("A restore that was superseded or undone cannot be joined", arguments: [false, true])
    func superseded(isUndone: Bool) throws {
        let first = try RestoreModel(1, self.files)
        try first.restore()
        let id = first.data
        if isUndone {
            var options = HostRestoreOptions()
            options.isApproved = true
            try HostRestore.undo(options, destination: first.destination, io: first)
            #expect(first.data == RestoreModel.original)
        } else {
            try RestoreModel(2, self.files).restore { $0.beginsNewRestore = true }
        }
        let message = try self.refusal(on: try RestoreModel(3, self.files)) { $0.clusterID = id }
        #expect(message.contains("undone or superseded"))
    }

    @Test("A restore whose first host is lost is cancelled from a host that still has the old data")
    func cancelledElsewhere() throws {
        let (first, second) = (try RestoreModel(1, self.files), try RestoreModel(2, self.files))
        try first.restore()
        #expect(first.output.contains("cp-2, cp-3 may still accept writes"))
        var options = HostRestoreOptions()
        options.clusterID = try self.restores().last?.replacedClusterID
        try HostRestore.undo(options, destination: second.destination, io: second)
        #expect(try self.restores().map(\.state) == [.pending], "a preview changes nothing")
        options.isApproved = true
        try HostRestore.undo(options, destination: second.destination, io: second)
        #expect(try self.restores().map(\.state) == [.abandoned] && second.data == RestoreModel.original && !second.wasStopped)
    }

    @Test("--new-restore on every host begins one restore")
    func newRestoreEverywhere() throws {
        let hosts = try (1...3).map { try RestoreModel($0, self.files) }
        try hosts[0].restore()
        for host in hosts { try host.restore { $0.beginsNewRestore = true } }
        #expect(try self.restores().map(\.state) == [.abandoned, .pending])
        #expect(Set(hosts.map(\.data)).count == 1)
    }

    @Test("The long command joins without a record of the restore")
    func longCommand() throws {
        let (first, second) = (try RestoreModel(1, self.files), try RestoreModel(2, MemoryFiles()))
        try first.restore()
        let words = try #require(first.output.split(separator: "\n").last).split(separator: " ").map(String.init)
        let flags = Dictionary(zip(words, words.dropFirst())) { first, _ in first }
        try second.restore { options in
            options.selection.snapshot = flags["--snapshot"]
            options.selection.target = .revision(Int64(flags["--to-revision"] ?? "") ?? 0)
            options.selection.bump = Int64(flags["--bump-revision"] ?? "")
            options.selection.initialCluster = flags["--initial-cluster"]
            options.selection.token = flags["--initial-cluster-token"]
            options.clusterID = flags["--cluster-id"]
        }
        #expect(second.data == first.data)
    }

    @Test("Members that would keep their quorum cannot be left out")
    func minority() throws {
        let message = try self.refusal(on: try RestoreModel(1, self.files)) { $0.members = ["cp-1"] }
        #expect(message.contains("cp-2, cp-3 would keep their quorum"))
    }

    @Test(
        "A recovery from quorum loss is not repeated on the cluster that it has restored", arguments: [60, 7200], [false, true])
    func repeatedRecovery(secondsLater: Int, usesOwnData: Bool) throws {
        let model = try RestoreModel(1, self.files)
        model.responding = ["cp-1"]
        model.withoutQuorum = [RestoreModel.original]
        model.backedUp = usesOwnData ? 5 : nil
        try model.restore { $0.members = ["cp-1"] }
        let id = try #require(model.data)
        #expect(model.lastBuild?.readsOwnData == usesOwnData)
        try self.completeRestore(to: id)
        model.now = model.now + .seconds(secondsLater)
        model.liveRevision = .max
        try model.restore { $0.members = ["cp-1"] }
        #expect(try model.data == id && self.restores().map(\.clusterID) == [id])
        #expect(model.output.contains("has been restored to cluster \(id) already"))

        // The store has no backup of the writes since.
        let error = #expect(throws: CommandError.self) {
            try model.restore { ($0.members, $0.beginsNewRestore) = (["cp-1"], true) }
        }
        #expect(error?.message.contains("has no backup of it yet") == true && model.data == id)
        try model.restore { ($0.members, $0.beginsNewRestore, $0.selection.recovery.timeline) = (["cp-1"], true, "f1") }
        #expect(model.data != id)
    }

    @Test("The command that a recovery's preview prints has no point, to which it could roll back a cluster that has recovered")
    func recoveryPreview() throws {
        let model = try RestoreModel(1, self.files)
        model.responding = ["cp-1", "cp-2"]
        let preview = try self.refusal(on: model) { ($0.members, $0.isApproved) = (["cp-1", "cp-2"], false) }
        #expect(preview.hasSuffix("restore-host --members cp-1,cp-2 --approve"), "\(preview)")
        model.liveRevision = .max
        #expect(try self.refusal(on: model) { $0.members = ["cp-1", "cp-2"] }.contains("has quorum"))
    }

    @Test("A host whose own member is down does not recover a cluster that the others serve")
    func recoveryBesideServingPeer() throws {
        let (model, peer) = (try RestoreModel(1, self.files), try RestoreModel(2, self.files))
        (model.responding, peer.responding) = ([], ["cp-2", "cp-3"])
        (model.peers, peer.liveRevision) = ([peer], .max)
        #expect(try self.refusal(on: model) { $0.members = ["cp-1", "cp-2"] }.contains("has quorum"))
    }

    @Test("Without a target, a cluster that serves later writes than its backups is not restored")
    func servingWithoutTarget() throws {
        let model = try RestoreModel(1, self.files)
        model.liveRevision = model.now.seconds + 100
        #expect(try self.refusal(on: model).contains("needs no recovery"))
        try model.restore { $0.selection.target = .revision(7) }
        #expect(model.data != RestoreModel.original)
    }

    @Test("A spare host replaces a running cluster only on request", arguments: [false, true])
    func livingWriter(isNew: Bool) throws {
        let spare = try RestoreModel(2, self.files, isNew: isNew)
        if !isNew { try spare.host.put("c0", at: "/mnt/etcd/member/snap/db") }
        spare.tick = { [files] in _ = try? RestoreModel.renewLease(in: files, renewals: 2) }
        #expect(try self.refusal(on: spare).contains("sudo quorate rehearse"))
        try spare.restore { $0.replacesRunningCluster = true }
        #expect(try self.restores().map(\.replacesRunningCluster) == [true])
    }

    @Test("After a total loss, only one new host begins a cluster")
    func totalLoss() throws {
        try RestoreModel(4, self.files, isNew: true).restore()
        #expect(try self.restores().map(\.replacesRunningCluster) == [false])
        #expect(try self.refusal(on: try RestoreModel(5, self.files, isNew: true)).contains("kubeadm join"))
    }

    @Test("Another cluster with the same etcd cluster ID is replaced only on request", arguments: [false, true])
    func otherCluster(hasUID: Bool) throws {
        let model = try RestoreModel(1, self.files)
        model.liveUID = hasUID ? RestoreModel.uid.replacing("1", with: "2") : ""
        try model.host.put("other", at: "/etc/kubernetes/pki/sa.pub")
        #expect(try self.refusal(on: model).contains("of another cluster"))
        try model.restore { $0.allowsOtherCluster = true }
        #expect(model.data != RestoreModel.original)
    }

    @Test("A restore from a copy is recorded in the host's store, at once or when that is back", arguments: [false, true])
    func fromCopy(isMounted: Bool) throws {
        let (model, copy, mountPoint) = (try RestoreModel(1, self.files), MemoryFiles(), MemoryFiles())
        let store = model.store
        model.store = LineageStore(path: "/copy", cluster: "cp") { copy }
        if !isMounted { model.destination = LineageStore(path: store.path, cluster: "cp") { mountPoint } }
        try model.restore()
        let id = try #require(model.data)
        #expect(model.output.contains("resume by themselves") == isMounted)
        if !isMounted {
            #expect(try mountPoint.list("").isEmpty)
            #expect(model.output.contains("sudo quorate restore-host --cluster-id \(id) --approve"))
            model.store = store
            model.destination = store
            try model.restore { $0.clusterID = id }
        }
        #expect(try self.restores().map(\.clusterID) == [id])
    }

    @Test("A key that was rotated out is added after the current one, and the old file is kept", arguments: [false, true])
    func rotatedKey(isNew: Bool) throws {
        let model = try RestoreModel(1, self.files, isNew: isNew)
        model.values[Self.secretKey] = Self.secret
        // The name alone does not make it the right key.
        model.addVersion(with: RestoreModel.keys("key3").replacing("key3", with: "key1"), at: RestoreModel.keysPath)
        #expect(try self.refusal(on: model).contains("lacks secretbox:v1:key1"))
        model.addVersion(with: RestoreModel.keys("key1"), at: RestoreModel.keysPath)
        let preview = try self.refusal(on: model) { $0.isApproved = false }
        #expect(preview.hasPrefix("Nothing was changed") && model.output.contains("Would: add secretbox:v1:key1"))
        try model.restore()
        let merged = try EncryptionConfiguration(try model.host.read(RestoreModel.keysPath) ?? [], path: "")
        #expect(merged.description == "secretbox:v1:key2, secretbox:v1:key1")
        let all = HostFiles.read(["/etc/kubernetes"], host: "", on: model.host.disk).files.contents
        #expect(all.first { $0.key.contains("keys.yaml.before-") }?.value == Array(RestoreModel.keys("key2").utf8))
    }

    @Test("A rollback to before encryption was enabled adds the identity provider")
    func plaintext() throws {
        let model = try RestoreModel(1, self.files)
        model.values[Self.secretKey] = Array("k8s\0\n\u{c}\n\u{2}v1\u{12}\u{6}Secret".utf8)
        try model.restore()
        let merged = try EncryptionConfiguration(try model.host.read(RestoreModel.keysPath) ?? [], path: "")
        #expect(merged.description == "secretbox:v1:key2, identity")
    }

    @Test("Nodes that joined later, and the endpoint's static pod, are named")
    func followUps() throws {
        let (path, pod) = ("\(StaticPod.directory)/vip.yaml", "metadata: {name: vip}\nspec: {containers: [{image: kube-vip}]}")
        let (old, new) = (try RestoreModel(1, self.files), try RestoreModel(4, MemoryFiles(), isNew: true))
        old.liveNodes.append("worker-9")
        try old.host.put(pod, at: path)
        try old.restore()
        #expect(old.output.contains("joined later (worker-9)") && old.output.contains(path))
        new.addVersion(with: pod, at: path)
        new.versions.removeFirst()
        try new.restore()
        #expect(new.output.contains("\(path) \(path)\n") && new.host.text(at: path) == nil)
    }

    @Test("After a total loss, the files that joining hosts need are named")
    func filesForJoining() throws {
        let model = try RestoreModel(4, self.files, isNew: true)
        try model.restore()
        #expect(model.output.contains("on the new one:\n  \(RestoreModel.keysPath)\n  /srv/audit/policy.yaml\n"))
    }

    @Test("A new host does not get kubeadm's steps for K3s")
    func otherDistribution() throws {
        let model = try RestoreModel(4, self.files, isNew: true)
        model.versions = [HostFiles(host: "s1", contents: ["/var/lib/rancher/k3s/server/token": [1]])]
        #expect(try self.refusal(on: model).contains("steps for k3s"))
    }

    @Test("A repeated command does not take its host out of a completed restore", arguments: [false, true])
    func repeated(isInterrupted: Bool) throws {
        let (model, files) = (try RestoreModel(1, self.files), MemoryFiles())
        let target: RestoreTarget = isInterrupted ? .latest : .revision(5)
        try model.restore { $0.selection.target = target }
        var restore = try #require(try self.restores().last)
        restore.state = .completed
        try StoreRecord.record(restore, of: "cp", after: StoreRecord(), in: files)
        model.store = LineageStore(path: "/store", cluster: "cp") { files }
        let manifest = "\(StaticPod.directory)/etcd.yaml"
        if isInterrupted { try model.host.disk.rename(manifest, to: "\(StaticPod.directory)/.etcd.yaml.restoring") }
        try model.restore { $0.selection.target = target }
        #expect(model.data == restore.clusterID && model.host.text(at: manifest) != nil)
    }

    @Test("A first host that failed after recording the restore still prints the command for the others")
    func failedFirstHost() throws {
        let model = try RestoreModel(1, self.files)
        model.beforeStop = { throw CommandError(.failed, "injected") }
        #expect(throws: CommandError.self) { try model.restore() }
        #expect(!model.wasStopped)
        try model.restore()
        #expect(try self.restores().count == 1 && model.output.contains("Run this on cp-2, cp-3"))
    }

    @Test("A failed restore to the latest point takes the new one, or names what it loses", arguments: [false, true])
    func laterWrites(hasPeerJoined: Bool) throws {
        let model = try RestoreModel(1, self.files)
        let first = model.now.seconds
        model.peers = try (2...3).map { try RestoreModel($0, self.files) }
        model.beforeStop = { throw CommandError(.failed, "injected") }
        #expect(throws: CommandError.self) { try model.restore() }
        if hasPeerJoined { try model.peers[0].restore() }
        model.backedUp = first + 10
        try model.restore()
        #expect(try self.restores().last?.parameters["revision"] == "\(hasPeerJoined ? first : first + 10)")
        #expect(model.output.contains("Revisions \(first + 1) to \(first + 10)") == hasPeerJoined)
        if !hasPeerJoined { try model.peers[0].restore() }
        #expect(model.data == model.peers[0].data)
    }

    @Test("After a power loss between the renames, a survivor is still restored from its own data")
    func powerLoss() throws {
        let (model, kept) = (try RestoreModel(1, self.files), "/mnt/etcd/member.before-2")
        try model.host.put("b0", at: "/mnt/etcd/member.undone-1/snap/db")
        try model.host.disk.rename("\(StaticPod.directory)/etcd.yaml", to: "\(StaticPod.directory)/.etcd.yaml.restoring")
        try model.host.disk.rename("/mnt/etcd/member", to: kept)
        model.backedUp = 5
        try model.restore { $0.members = ["cp-1"] }
        #expect(model.lastBuild?.ownData == kept && model.data != nil && model.clusterID(of: kept) == RestoreModel.original)
    }

    @Test("An undo refuses data whose key was removed since", arguments: [false, true])
    func undoWithoutKey(isOverridden: Bool) throws {
        let model = try RestoreModel(1, self.files)
        try model.restore()
        model.values[Self.secretKey] = Self.secret
        var options = HostRestoreOptions()
        options.isApproved = true
        let error = #expect(throws: CommandError.self) { try HostRestore.undo(options, destination: nil, io: model) }
        #expect(error?.message.contains("lacks secretbox:v1:key1") == true && model.data != RestoreModel.original)
        options.allowsUnreadableSecrets = isOverridden
        if !isOverridden { try model.host.put(RestoreModel.keys("key1"), at: RestoreModel.keysPath) }
        try HostRestore.undo(options, destination: nil, io: model)
        #expect(model.data == RestoreModel.original)
    }

    @Test("A completed relative rollback is repeated only on request, or after an hour", arguments: [false, true])
    func repeatedRelativeTime(isLate: Bool) throws {
        let (model, files) = (try RestoreModel(1, self.files), MemoryFiles())
        func run(isNew: Bool = false) throws {
            try model.restore { options in
                options.ago = .seconds(600)
                options.selection.target = .time(model.now - Duration.seconds(600))
                options.beginsNewRestore = isNew
            }
        }
        try run()
        var restore = try #require(try self.restores().last)
        restore.state = .completed
        try StoreRecord.record(restore, of: "cp", after: StoreRecord(), in: files)
        model.store = LineageStore(path: "/store", cluster: "cp") { files }
        try run()
        #expect(model.data == restore.clusterID && model.output.contains("use --new-restore"))
        if isLate { model.now = model.now + .seconds(3600) }
        try run(isNew: !isLate)
        #expect(model.data != restore.clusterID)
    }

    @Test("A new host asks for a timeline before it waits for the writer")
    func ambiguousTimeline() throws {
        let model = try RestoreModel(4, self.files, isNew: true)
        model.hasUnacceptedRollback = true
        model.tick = { Issue.record("waited for the writer") }
        #expect(try self.refusal(on: model) == "choose a timeline")
    }

    @Test("Without a shared record, a second host does not begin its own restore")
    func unrecorded() throws {
        let model = try RestoreModel(2, self.files)
        model.destination = LineageStore(path: "/unmounted", cluster: "cp") { MemoryFiles() }
        model.responding = ["cp-2", "cp-3"]
        #expect(try self.refusal(on: model).contains("may have begun on cp-1"))
        try model.restore { $0.selection.token = "printed" }
        #expect(model.data != RestoreModel.original)
    }

    @Test("A new host's own encryption configuration gets the stored keys that it lacks")
    func ownConfiguration() throws {
        let model = try RestoreModel(4, self.files, isNew: true)
        model.values[Self.secretKey] = Self.secret
        model.addVersion(with: RestoreModel.keys("key1"), at: RestoreModel.keysPath)
        try model.host.put(RestoreModel.keys("key9"), at: RestoreModel.keysPath)
        try model.restore()
        let merged = try EncryptionConfiguration(try model.host.read(RestoreModel.keysPath) ?? [], path: "")
        #expect(merged.description.hasPrefix("secretbox:v1:key9") && merged.description.contains("key1"))
    }
}
