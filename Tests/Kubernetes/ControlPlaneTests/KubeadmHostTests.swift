internal import Backups
@testable internal import ControlPlane
internal import Platform
internal import Synchronization
internal import Testing

@Suite("Replacing the data of a kubeadm host")
struct KubeadmHostTests {
    private static let restored = "/mnt/etcd/.restore/member"
    private let system: ModelHost
    private let host: KubeadmHost

    init() throws {
        self.system = try ModelHost.controlPlane()
        self.host = try #require(try KubeadmHost.read(on: self.system))
    }

    private func restore() throws(CommandError) {
        try self.host.replaceData(with: Self.restored, keepingAs: KubeadmHost.keptName(at: "1")) { _ in }
    }

    @Test("The manifest gives the member, the host's data directory, and the files to back up")
    func manifest() throws {
        #expect(
            self.host.name == "cp-1" && self.host.peerURLs == ["https://10.0.0.1:2380"]
                && self.host.dataDirectory == "/mnt/etcd")
        #expect(self.host.etcd.version == EtcdLevel(validating: "3.6"))
        let expected = ["/etc/kubernetes/pki", StaticPod.directory, "/etc/kubernetes/enc/keys.yaml", "/srv/audit/policy.yaml"]
        let listed = try KubeadmHost.hostFiles(on: self.system)
        let files = HostFiles.readWithNamedFiles(listed, host: "", on: self.system.disk).files
        #expect(listed + files.contents.keys.filter(expected.contains).sorted() == expected)
    }

    @Test("A manifest as an editor saves it reads the same")
    func editedManifest() throws {
        let text = "\u{FEFF}# edited\r\n---\r\n" + ModelHost.manifest(ModelHost.etcdArguments).replacing("\n", with: " \r\n")
        try self.system.put(text, at: "\(StaticPod.directory)/etcd.yaml")
        #expect(try KubeadmHost.read(on: self.system)?.dataDirectory == "/mnt/etcd")
    }

    @Test(
        "Flags that a restore cannot honour are refused",
        arguments: ["--wal-dir=/wal", "--force-new-cluster", "--data-dir=/tmp"])
    func refusedFlags(flag: String) throws {
        try self.system.put(ModelHost.manifest(ModelHost.etcdArguments + [flag]), at: "\(StaticPod.directory)/etcd.yaml")
        #expect(throws: CommandError.self) { try KubeadmHost.read(on: self.system) }
    }

    @Test(
        "The kubelet starts with its own host's API server, and keeps its configuration",
        arguments: [
            (["--advertise-address=10.0.0.1"], "https://10.0.0.1:6443"),
            (["--advertise-address=fd00::1", "--secure-port=8443", "--bind-address=::"], "https://[fd00::1]:8443"),
            (["--advertise-address=10.0.0.1", "--bind-address=127.0.0.1"], "https://lb:6443"), ([], "https://lb:6443"),
        ])
    func kubeletEndpoint(flags: [String], expected: String) throws {
        func kubeconfig(_ server: String) -> String { "clusters:\r\n- cluster:\r\n    server: \(server)\r\n  name: a\r\n" }
        try self.system.put(kubeconfig("https://lb:6443"), at: KubeletStart.configuration)
        let manifest = ModelHost.manifest(ModelHost.serverArguments + flags)
        try self.system.put(manifest, at: "\(StaticPod.directory)/kube-apiserver.yaml")
        try self.restore()
        #expect(self.system.state.withLock { $0.kubeletStarts } == [nil, kubeconfig(expected)])
        #expect(self.system.text(at: KubeletStart.configuration) == kubeconfig("https://lb:6443"))
    }

    @Test("The control plane restarts on the restored data, another etcd is left alone, and an undo brings the old data back")
    func restoreAndUndo() throws {
        let before = self.system.processes()
        let other = HostProcess(pid: 5, arguments: ["/usr/bin/etcd", "--data-dir=/var/lib/calico"])
        self.system.state.withLock { $0.processes.append(other) }
        try self.restore()
        let after = self.system.processes()
        #expect(after.count == 3 && after.contains(other) && Set(after).isDisjoint(with: before))
        let kept = try #require(try self.host.keptData().last)
        try self.host.replaceData(with: kept, keepingAs: "member.undone") { _ in }
        #expect(self.system.state.withLock { $0.etcdStarts } == ["old", "new", "old"])
        #expect(try self.system.disk.list("/mnt/etcd") == [".restore", "lost+found", "member", "member.undone"])
    }

    @Test("After two restores an undo must name its cluster, and repeating it goes no further back")
    func repeatedUndo() throws {
        func choose(_ id: String?) throws(CommandError) -> String? {
            try self.host.dataForUndo(to: id) { self.system.text(at: "\($0)/snap/db") }
        }
        try self.restore()
        #expect(try choose(nil) == "/mnt/etcd/member.before-1")
        try self.system.put("newer", at: "\(Self.restored)/snap/db")
        try self.host.replaceData(with: Self.restored, keepingAs: KubeadmHost.keptName(at: "2")) { _ in }
        for id in [nil, "other"] { #expect(throws: CommandError.self) { try choose(id) } }
        try self.host.replaceData(with: try #require(try choose("new")), keepingAs: "member.undone") { _ in }
        #expect(try choose("new") == nil)
    }

    @Test(
        "If a pod does not exit, or the database is in use, the data stays and the kubelet runs again",
        arguments: [false, true])
    func cannotStop(isLocked: Bool) throws {
        let file = try self.system.disk.open("/mnt/etcd/member/snap/db", .readWrite)
        if isLocked { try #require(try file.tryFlock()) } else { self.system.state.withLock { $0.ignoresSignals = true } }
        #expect(throws: CommandError.self) { try self.restore() }
        try file.close()
        #expect(self.system.text(at: "/mnt/etcd/member/snap/db") == "old" && self.host.isEtcdRunning)
        #expect(self.system.state.withLock { $0.isKubeletRunning })
    }

    @Test("The lock of an etcd that is still exiting is waited for")
    func exitingEtcd() throws {
        let file = try self.system.disk.open("/mnt/etcd/member/snap/db", .readWrite)
        try #require(try file.tryFlock())
        self.system.state.withLock { $0.exitingFile = file }
        try self.restore()
        #expect(self.system.state.withLock { $0.etcdStarts } == ["old", "new"])
    }

    @Test("After a power cut at any point, etcd never starts without data, the old data exists, and a second run completes")
    func powerCuts() throws {
        let disks = Mutex<[SimulatedDisk]>([])
        self.system.simulated.observe { disk in disks.withLock { $0 += disk.crashStates().map(\.disk) } }
        try self.restore()
        self.system.simulated.observe(nil)
        try #require(disks.withLock { $0.count } > 8)
        for disk in disks.withLock({ $0 }) {
            let rebooted = ModelHost(disk)
            try rebooted.run(["systemctl", "start", "kubelet"])
            let host = try #require(try KubeadmHost.read(on: rebooted))
            if try rebooted.exists(Self.restored) {
                try host.replaceData(with: Self.restored, keepingAs: KubeadmHost.keptName(at: "2")) { _ in }
            } else {
                try host.start()
            }
            let starts = rebooted.state.withLock { $0.etcdStarts }
            #expect(!starts.contains(nil) && starts.last == "new", "\(starts)")
            #expect(try host.keptData().last.flatMap { rebooted.text(at: "\($0)/snap/db") } == "old")
        }
    }
}
