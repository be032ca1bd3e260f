internal import Backups
@testable internal import ControlPlane
internal import Platform
internal import Testing

@Suite("Preparing a new host for kubeadm init")
struct NewControlPlaneTests {
    private static let directory = "/etc/kubernetes/restored-1"
    private let system = ModelHost()
    private let files: HostFiles

    init() throws {
        let lost = try ModelHost.controlPlane()
        self.files = HostFiles.readWithNamedFiles(try KubeadmHost.hostFiles(on: lost), host: "cp-1", on: lost.disk).files
        try self.system.put("new", at: "/mnt/etcd/.restore/member/snap/db")
    }

    private func install(version: String = "v1beta4") throws -> [[String]] {
        let text = "apiVersion: kubeadm.k8s.io/\(version)\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: api:6443\n"
        let map = Node.mapping(["data": .mapping(["ClusterConfiguration": .string(text)])])
        let plane = try NewControlPlane(self.files, name: "new-1", address: "10.0.0.9", on: self.system)
        let configuration = KubeadmConfiguration(clusterConfigMap: map, kubeletConfigMap: nil)
        return try plane.install(data: "/mnt/etcd/.restore/member", configuration: configuration, time: "1").commands
    }

    @Test(
        "The CAs, keys and data are installed, but no manifest, no host's certificate, and nothing outside of /etc/kubernetes")
    func installed() throws {
        let commands = try self.install()
        let present = ["pki/etcd/ca.key", "pki/sa.key", "enc/keys.yaml", "pki/apiserver.crt", "manifests/etcd.yaml"]
            .map { self.system.text(at: "/etc/kubernetes/\($0)") }
        #expect(present == ["etcd/ca.key", "sa.key", "keys", nil, nil])
        #expect(
            self.system.text(at: "/mnt/etcd/member/snap/db") == "new" && self.system.text(at: "/srv/audit/policy.yaml") == nil)
        let expected = [
            "install -D -m600 \(Self.directory)/srv/audit/policy.yaml /srv/audit/policy.yaml",
            "kubeadm init --config \(Self.directory)/kubeadm.yaml --ignore-preflight-errors DirAvailable--mnt-etcd",
        ]
        #expect(commands.map { $0.joined(separator: " ") } == expected)
    }

    @Test(
        "Encryption at rest that only the manifest had is added to kubeadm's configuration", arguments: ["v1beta3", "v1beta4"])
    func encryption(version: String) throws {
        _ = try self.install(version: version)
        let documents = Node.read(yaml: try #require(try self.system.read("\(Self.directory)/kubeadm.yaml"))).compactMap(\.root)
        #expect(documents.first?["localAPIEndpoint"]?["advertiseAddress"]?.string == "10.0.0.9")
        let server = try #require(documents.last?["apiServer"])
        let flag = version == "v1beta3" ? server["extraArgs"]?["encryption-provider-config"] : server["extraArgs"]?[0]?["value"]
        #expect(flag?.string == "/enc/keys.yaml")
        #expect(server["extraVolumes"]?[0]?["hostPath"]?.string == "/etc/kubernetes/enc/keys.yaml")
    }

    @Test("A host of another cluster is not changed", arguments: ["kubelet.conf", "pki/ca.key"])
    func usedHost(file: String) throws {
        try self.system.put("other", at: "/etc/kubernetes/\(file)")
        let operations = self.system.simulated.operationCount
        #expect(throws: CommandError.self) { try self.install() }
        #expect(self.system.simulated.operationCount == operations)
    }

    @Test("A missing key is named")
    func missingKey() {
        let partial = HostFiles(host: "cp-1", contents: self.files.contents.filter { !$0.key.hasSuffix("sa.key") })
        let error = #expect(throws: CommandError.self) {
            try NewControlPlane(partial, name: "n", address: "::1", on: self.system)
        }
        #expect(error?.message.contains("/etc/kubernetes/pki/sa.key") == true)
    }
}
