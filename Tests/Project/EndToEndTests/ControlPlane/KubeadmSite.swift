internal import TestSupport

/// Hosts with their own processes, network, `/etc`, `/run`, `/tmp` and `/var`, as `host.sh` sets them up. They share a bridge
/// that has no link to this machine, and one directory, in which their commands run and which is also their `/mnt`.
final class KubeadmSite {
    /// The path of that directory on the hosts.
    static let shared = "/run/test/shared"
    private static let path = "/usr/sbin:/usr/bin:/sbin:/bin"
    private static let unshare = ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "--kill-child"]

    /// Whether this user may create the namespaces, overlays and bridges.
    static let isPossible: Bool = {
        let script = """
            mount -n -t tmpfs tmpfs /run; mkdir /run/upper /run/work
            mount -n -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
            ip link add name br0 type bridge; ip link add name va type veth peer name vb
            """
        let arguments = ["PATH=\(KubeadmSite.path)"] + KubeadmSite.unshare + ["sh", "-ec", script]
        return (try? Command.runAndWait("/usr/bin/env", arguments))?.status == 0
    }()

    struct Host {
        let name: String
        let address: String
        fileprivate let process: ChildProcess

        /// Runs a bash script, which stops at the first command that fails.
        func attempt(_ script: String) async throws -> Command.Output {
            guard self.process.status == nil else { throw TestSupportError("\(self.name) is down") }
            let pid = self.process.pid
            // `sudo` is at this path only on a test host, so the script cannot run anywhere else.
            return try await Command.run(
                "/usr/bin/env",
                [
                    "-i", "PATH=/run/test/bin:\(KubeadmSite.path)", "TMPDIR=/var/tmp", "NO_COLOR=1",
                    "AWS_EC2_METADATA_DISABLED=true",
                    "nsenter", "--target", "\(pid)", "--net", "--mount", "--uts", "--pid=/proc/\(pid)/ns/pid_for_children",
                    "/run/test/bin/sudo", "bash", "-eo", "pipefail", "-c", script,
                ])
        }

        @discardableResult
        func run(_ script: String, exitCode: Int32 = 0) async throws -> String {
            let output = try await self.attempt(script)
            guard output.status == exitCode << 8 else {
                throw TestSupportError("\(self.name): \(script)\nwait status \(output.status):\n\(output.text)")
            }
            return output.text
        }

        func wait(until script: String) async throws {
            var last = ""
            try await poll(every: .milliseconds(250), "\(self.name): \(script)\n\(last)") { () -> Void? in
                let output = try await self.attempt(script)
                last = output.text
                return output.status == 0 ? () : nil
            }
        }

        /// Kills its processes, and discards its files.
        func destroy() { self.process.killAndWait() }
    }

    private let directory: TemporaryDirectory
    /// The first one has the bridge.
    private var hosts: [Host] = []

    private init() throws {
        self.directory = try TemporaryDirectory()
    }

    static func run(_ body: (KubeadmSite) async throws -> Void) async throws {
        let site = try KubeadmSite()
        defer { for host in site.hosts { host.destroy() } }
        try await site.boot("switch").run("chmod 755 .; ip link add name br0 up type bridge")
        do { try await body(site) } catch {
            let logs = site.hosts.dropFirst().map {
                "\n\($0.name):\n\(site.directory.read("\($0.name)-quorate.log").suffix(3000))"
            }
            throw TestSupportError("\(error)\nThe controllers' logs end with:\(logs.joined())")
        }
    }

    /// A host on which only the package is installed.
    func addHost(_ name: String) async throws -> Host {
        let host = try await self.boot(name)
        let link = "ip link add name v\(self.hosts.count) up master br0 type veth peer name eth0 netns \(host.process.pid)"
        let enter = ["PATH=\(Self.path)", "nsenter", "--target", "\(self.hosts[0].process.pid)", "--net"]
        let output = try await Command.run("/usr/bin/env", enter + link.split(separator: " ").map(String.init))
        guard output.status == 0 else { throw TestSupportError("\(link): \(output.text)") }
        try await host.run("ip address add \(host.address)/24 dev eth0; ip link set eth0 up; ip route add default dev eth0")
        return host
    }

    /// Starts a cluster with the Secret `db`, which is encrypted with `key1`.
    func addCluster(_ names: String...) async throws -> [Host] {
        var hosts: [Host] = []
        for name in names { hosts.append(try await self.addHost(name)) }
        try await hosts[0].run("kubeadm certs; set-keys key1; cp -a /etc/kubernetes .")
        let members = hosts.map { "\($0.name)=https://\($0.address):2380" }.joined(separator: ",")
        for host in hosts { try await host.run("cp -a kubernetes /etc/; INITIAL_CLUSTER=\(members) kubeadm init") }
        try await hosts[0].run(
            """
            rm -r kubernetes
            ctl put /registry/namespaces/kube-system '{"apiVersion":"v1","kind":"Namespace",\
            "metadata":{"name":"kube-system","uid":"'$(</proc/sys/kernel/random/uuid)'"}}'
            ctl put /registry/configmaps/kube-system/kubeadm-config '{"apiVersion":"v1","kind":"ConfigMap",\
            "metadata":{"name":"kubeadm-config","namespace":"kube-system"},"data":{"ClusterConfiguration":\
            "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.34.0}"}}'
            put-secret db key1
            """)
        return hosts
    }

    private func boot(_ name: String) async throws -> Host {
        guard let version = EtcdVersion.v38.isEnabled ? .v38 : EtcdVersion.maintained.last else {
            throw TestSupportError("no etcd 3.5 or later: run scripts/setup")
        }
        let address = "10.0.0.\(10 + self.hosts.count)"
        let script = [
            "bash", Repository.path("Tests/Project/EndToEndTests/ControlPlane/host.sh"), name, address, self.directory.path,
            QuorateBinary.path, try EtcdBinary.find(version).directory, KubernetesPrograms.apiServer ?? "",
        ]
        let process = try ChildProcess(
            "/usr/bin/env", ["PATH=\(Self.path)"] + Self.unshare + script, output: "\(self.directory.path)/\(name).log")
        try await waitUntil("\(name) starts") {
            guard process.status == nil else { throw TestSupportError("\(name): \(self.directory.read("\(name).log"))") }
            return self.directory.read("\(name).log").split(separator: "\n").contains("ready")
        }
        let host = Host(name: name, address: address, process: process)
        self.hosts.append(host)
        return host
    }
}
