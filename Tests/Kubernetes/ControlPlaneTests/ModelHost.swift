internal import Backups
internal import ControlPlane
internal import Platform
internal import Synchronization

/// A kubeadm host on a simulated disk. Its kubelet starts the pods of the manifests that are not hidden, restarts those that
/// exit, and never stops one, as a real kubelet does before it has reached an API server.
final class ModelHost: HostSystem {
    struct State {
        var isKubeletRunning = false
        var processes: [HostProcess] = []
        var nextPID: Int32 = 100
        var commands: [String] = []
        /// What etcd found in `member/snap/db` at each start.
        var etcdStarts: [String?] = []
        /// What the kubelet found in its kubeconfig at each start.
        var kubeletStarts: [String?] = []
        var ignoresSignals = false
        /// A file that a process has open for a moment after it is no longer listed.
        var exitingFile: (any DiskFile)?
    }

    static let etcdArguments = [
        "etcd", "--data-dir=/var/lib/etcd", "--name=cp-1", "--initial-advertise-peer-urls=https://10.0.0.1:2380",
    ]
    static let serverArguments = [
        "kube-apiserver", "--etcd-servers=https://127.0.0.1:2379", "--client-ca-file=/etc/kubernetes/pki/ca.crt",
        "--encryption-provider-config", "/enc/keys.yaml", "--audit-policy-file=/audit/policy.yaml",
    ]
    private static let pods = ["etcd": etcdArguments, "kube-apiserver": serverArguments]
    private static let mounts = [
        "/var/lib/etcd": "/mnt/etcd", "/etc/kubernetes/pki": "/etc/kubernetes/pki", "/enc": "/etc/kubernetes/enc",
        "/audit": "/srv/audit",
    ]

    let simulated: SimulatedDisk
    let state = Mutex(State())

    var disk: any Disk { self.simulated }

    init(_ disk: SimulatedDisk = SimulatedDisk(seed: 1)) { self.simulated = disk }

    /// A running control plane, whose data directory is a mount point, with restored data ready beside its own.
    static func controlPlane() throws -> ModelHost {
        let host = ModelHost()
        for (name, arguments) in Self.pods { try host.put(Self.manifest(arguments), at: "\(StaticPod.directory)/\(name).yaml") }
        for name in ["ca", "front-proxy-ca", "etcd/ca", "apiserver"].flatMap({ ["\($0).crt", "\($0).key"] }) + [
            "sa.key", "sa.pub",
        ] {
            try host.put(name, at: "/etc/kubernetes/pki/\(name)")
        }
        try host.put("keys", at: "/etc/kubernetes/enc/keys.yaml")
        try host.put("policy", at: "/srv/audit/policy.yaml")
        try host.put("old", at: "/mnt/etcd/member/snap/db")
        try host.put("new", at: "/mnt/etcd/.restore/member/snap/db")
        try host.disk.makeDirectory("/mnt/etcd/lost+found")
        try host.run(["systemctl", "start", "kubelet"])
        return host
    }

    static func manifest(_ arguments: [String]) -> String {
        let mounts = Self.mounts.sorted { $0.key < $1.key }.enumerated()
        return """
            spec:
              containers:
              - command: \(arguments)
                image: registry.example.com:5000/\(arguments[0]):3.6.5-0
                volumeMounts: [\(mounts.map { "{name: v\($0), mountPath: \($1.key)}" }.joined(separator: ", "))]
              volumes: [\(mounts.map { "{name: v\($0), hostPath: {path: \($1.value)}}" }.joined(separator: ", "))]
            """
    }

    func put(_ text: String, at path: String) throws(CommandError) { try self.write(Array(text.utf8), to: path) }
    func text(at path: String) -> String? { (try? self.read(path)).map { String(decoding: $0, as: UTF8.self) } }

    @discardableResult
    func run(_ command: [String]) throws(CommandError) -> String {
        let line = command.joined(separator: " ")
        let kubeconfig = self.text(at: "/etc/kubernetes/kubelet.conf")
        self.state.withLock { state in
            state.commands.append(line)
            if line == "systemctl start kubelet", !state.isKubeletRunning { state.kubeletStarts.append(kubeconfig) }
            if command.last == "kubelet" { state.isKubeletRunning = command[1] == "start" }
        }
        if line == "systemctl restart quorate.service" { try self.put("CapAmb:\t0000000000000004\n", at: "/proc/7/status") }
        self.startPods()
        return line.contains("MainPID") ? "7\n" : ""
    }

    func processes() -> [HostProcess] { self.state.withLock { $0.processes } }
    func sleep(for duration: Duration) { try? self.state.withLock { $0.exitingFile.take() }?.close() }

    func terminate(_ process: HostProcess, force: Bool) {
        self.state.withLock { state in if !state.ignoresSignals { state.processes.removeAll { $0 == process } } }
        self.startPods()
    }

    private func startPods() {
        let wanted = Self.pods.filter { self.text(at: "\(StaticPod.directory)/\($0.key).yaml") != nil }
        let data = self.text(at: "/mnt/etcd/member/snap/db")
        self.state.withLock { state in
            for (name, arguments) in wanted
            where state.isKubeletRunning && !state.processes.contains(where: { $0.arguments == arguments }) {
                state.nextPID += 1
                state.processes.append(HostProcess(pid: state.nextPID, arguments: arguments))
                if name == "etcd" { state.etcdStarts.append(data) }
            }
        }
    }
}
