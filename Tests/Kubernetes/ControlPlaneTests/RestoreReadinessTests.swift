internal import Backups
internal import ControlPlane
internal import Platform
internal import Testing

@Suite("What a restore on a new host needs")
struct RestoreReadinessTests {
    private static let keys = "/etc/kubernetes/enc/keys.yaml"
    private let host: ModelHost

    init() throws { self.host = try ModelHost.controlPlane() }

    private func check(secret: String? = nil, change: (inout [String: [UInt8]]) -> Void = { _ in }) throws -> String {
        let listed = try KubeadmHost.hostFiles(on: self.host)
        let local = HostFiles.readWithNamedFiles(listed, host: "h1", on: self.host.disk).files
        var stored = local.contents
        change(&stored)
        let lines = try RestoreReadiness(stored: HostFiles(host: "h1", contents: stored), local: local, listed: listed).check {
            var result = SecretDecryption(configuration: $0)
            if let secret { result.add(key: Array("/registry/secrets/default/db".utf8), value: Array(secret.utf8)) }
            return result
        }
        return lines.joined(separator: "\n")
    }

    @Test("Each key must be in the backups", arguments: ["pki/ca.key", "pki/etcd/ca.key", "pki/sa.key", "enc/keys.yaml"])
    func stacked(name: String) throws {
        #expect(try self.check() == "The backups have the keys and files that a new host needs.")
        #expect(throws: CommandError.self) { try self.check { $0["/etc/kubernetes/\(name)"] = nil } }
    }

    @Test("An external etcd is reached as kube-apiserver reaches it, and its CA's key is not required")
    func externalEtcd() throws {
        #expect(try KubeadmHost.externalEtcd(on: self.host) == nil)
        for name in ["manifests/etcd.yaml", "pki/etcd/ca.key"] { try self.host.disk.remove("/etc/kubernetes/\(name)") }
        #expect(try KubeadmHost.externalEtcd(on: self.host)?.endpoints == "https://127.0.0.1:2379")
        let report = try self.check()
        #expect(report.contains("etcd is external") && !report.contains("Warning"))
    }

    @Test("With an external CA, the kubeconfigs are required instead of its key")
    func externalAuthority() throws {
        try self.host.disk.remove("/etc/kubernetes/pki/ca.key")
        try self.host.put("admin", at: "/etc/kubernetes/admin.conf")
        #expect(try self.check().contains("The CA is external"))
        #expect(throws: CommandError.self) { try self.check { $0["/etc/kubernetes/admin.conf"] = nil } }
    }

    @Test("A provider that only the backups lack is an error, and one that the host lacks too is a warning")
    func secrets() throws {
        let secret = "k8s:enc:kms:v2:vault:0123456789abcdef"
        #expect(try self.check(secret: secret).contains("Warning: 1 Secret cannot be decrypted"))
        let configuration = """
            apiVersion: apiserver.config.k8s.io/v1
            kind: EncryptionConfiguration
            resources:
            - resources: [secrets]
              providers: [{kms: {apiVersion: v2, name: vault, endpoint: "unix:///kms.sock"}}]
            """
        try self.host.put(configuration, at: Self.keys)
        #expect(try self.check(secret: secret).contains("Not checked: 1 Secret"))
        let other = Array(configuration.replacing("vault", with: "other").utf8)
        #expect(throws: CommandError.self) { try self.check(secret: secret) { $0[Self.keys] = other } }
    }

    @Test("Other static pods are backed up, with the configuration files that they mount")
    func staticPods() throws {
        let (manifest, configuration) = ("\(StaticPod.directory)/haproxy.yaml", "/etc/haproxy/haproxy.cfg")
        try self.host.put("spec: {volumes: [{hostPath: {path: \(configuration)}}]}", at: manifest)
        try self.host.put("frontend", at: configuration)
        let files = HostFiles.readWithNamedFiles(try KubeadmHost.hostFiles(on: self.host), host: "", on: self.host.disk).files
        #expect(files.contents[manifest] != nil && files.contents[configuration] != nil && files.distribution == "kubeadm")
    }
}
