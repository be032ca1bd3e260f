internal import Backups
internal import Platform
internal import Testing

@Suite("The files that static pod manifests need")
struct ManifestFilesTests {
    private let disk = SimulatedDisk(seed: 1)

    private func put(_ text: String, at path: String) throws {
        try self.disk.makeDirectory(parentDirectory(of: path))
        try self.disk.writeAndSync(Array(text.utf8), to: path)
    }

    /// The container has the host's `/srv/conf` at `/conf`.
    private func read(
        _ flags: [String], of name: String = "kube-apiserver", hiding hidden: [String] = []
    ) throws -> (files: HostFiles, problems: [String]) {
        let manifest = """
            spec:
              volumes: [{name: conf, hostPath: {path: /srv/conf}}]
              containers:
              - volumeMounts: [{name: conf, mountPath: /conf}]
                command: [\(name), \(flags.map { "'--\($0)'" }.joined(separator: ", "))]
            """
        try self.put(manifest, at: "\(StaticPod.directory)/\(name).yaml")
        return HostFiles.read([StaticPod.directory], host: "h", on: self.disk).files
            .addingNamedFiles(on: self.disk, hidden: HiddenPaths(hidden: hidden, visible: []))
    }

    @Test("Files are followed from flags, and from the files that those name")
    func derives() throws {
        try self.put("plugins: [{path: /conf/hook.yaml}, {path: /absent}]", at: "/srv/conf/admission.yaml")
        try self.put("kubeConfigFile: hook.conf", at: "/srv/conf/hook.yaml")
        for name in ["hook.conf", "a.pub", "b.pub", "sni.crt", "sni.key", "audit.log"] {
            try self.put("x", at: "/srv/conf/\(name)")
        }
        let (files, problems) = try self.read([
            "admission-control-config-file=/conf/admission.yaml", "service-account-key-file=/conf/a.pub",
            "service-account-key-file=/conf/b.pub", "tls-sni-cert-key=/conf/sni.crt,/conf/sni.key:example.com",
            "audit-log-path=/conf/audit.log",
        ])
        let names = files.contents.keys.filter { $0.hasPrefix("/srv/") }.map { $0.dropFirst("/srv/conf/".count) }
        #expect(names.sorted() == ["a.pub", "admission.yaml", "b.pub", "hook.conf", "hook.yaml", "sni.crt", "sni.key"])
        #expect(problems.isEmpty)
    }

    @Test(
        "The manifests and their files are stored with any of kubeadm's files",
        arguments: ["/etc/kubernetes/pki", "/etc/other"])
    func unlistedManifests(listed: String) throws {
        try self.put("x", at: "/srv/conf/audit.yaml")
        try self.put("x", at: "\(listed)/ca.crt")
        _ = try self.read(["audit-policy-file=/conf/audit.yaml"])
        let (files, problems) = HostFiles.readWithNamedFiles([listed], host: "h", on: self.disk)
        #expect((files.contents["/srv/conf/audit.yaml"] != nil) == (listed != "/etc/other") && problems.isEmpty)
    }

    @Test("A file that is missing or hidden is reported", arguments: [false, true])
    func reports(isHidden: Bool) throws {
        if isHidden { try self.put("x", at: "/srv/conf/scheduler.yaml") }
        let (files, problems) = try self.read(
            ["config=/conf/scheduler.yaml"], of: "kube-scheduler", hiding: isHidden ? ["/srv"] : [])
        #expect(files.requiredFiles == ["/srv/conf/scheduler.yaml": "kube-scheduler"])
        #expect(problems.count == 1 && problems[0].contains(isHidden ? "protect --approve" : "does not exist"))
    }

    @Test("A second etcd must be protected too, unless it has only Events")
    func secondServer() throws {
        let files = try self.read(["etcd-servers-overrides=/events#https://e:2379,/secrets#https://a:2379;https://b:2379"])
            .files
        #expect(files.unprotectedServer(besides: [])?.contains("--endpoints https://a:2379,https://b:2379") == true)
        #expect(files.unprotectedServer(besides: ["b:2379"]) == nil)
    }
}
