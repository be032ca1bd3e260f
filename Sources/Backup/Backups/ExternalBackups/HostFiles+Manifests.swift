package import Platform

// What the static pod manifests among a set of host files need. Whatever they name is stored with them, or is reported.

extension HostFiles {
    private static let components = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
    /// kubeadm issues these again on a new host.
    static let issuedFiles = Set(
        [
            "apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client", "etcd/server", "etcd/peer",
        ].flatMap { ["/etc/kubernetes/pki/\($0).crt", "/etc/kubernetes/pki/\($0).key"] })
    /// The same for kubeconfigs, and files that every host has.
    private static let generatedFiles = Set(
        ["admin", "super-admin", "controller-manager", "scheduler", "kubelet"].map { "/etc/kubernetes/\($0).conf" } + [
            "/etc/hosts", "/etc/localtime", "/etc/resolv.conf",
        ])
    /// Larger files are neither configuration nor keys.
    private static let maxOptionalBytes: Int64 = 1 << 20

    /// Nil if the set has no valid manifest of that component.
    package func pod(_ name: String) -> StaticPod? {
        let path = "\(StaticPod.directory)/\(name).yaml"
        return self.contents[path].flatMap { try? StaticPod($0, path: path) }
    }

    /// The files that the control plane's flags name, and that it does not start without, each with a component that does.
    ///
    /// The key of a CA may be kept elsewhere, although kube-controller-manager's flags name it.
    package var requiredFiles: [String: String] {
        let named = Self.components.flatMap { name in (self.pod(name)?.configurationFiles ?? []).map { ($0, name) } }
        return Dictionary(named) { first, _ in first }.filter { path, _ in
            !Self.issuedFiles.contains(path) && !Self.generatedFiles.contains(path) && !path.hasSuffix("ca.key")
        }
    }

    /// The paths that the required files name in turn, as an admission configuration names that of each plugin. Any string may
    /// look like a path, so only those count that turn out to be files.
    package var referencedFiles: Set<String> {
        var found: Set<String> = []
        for pod in Self.components.compactMap(self.pod) {
            var pending = pod.configurationFiles
            while let path = pending.popLast() {
                let documents = Node.read(yaml: self.contents[path] ?? [], duplicateKeys: .keepLast).compactMap(\.root)
                for text in documents.filter({ $0.mapping != nil }).flatMap(Self.paths) {
                    let other =
                        text.hasPrefix("/") ? pod.hostPath(of: text) : absolutePath(text, from: parentDirectory(of: path))
                    if let other, found.count < Self.maxCount, found.insert(other).inserted { pending.append(other) }
                }
            }
        }
        return found.subtracting(Self.generatedFiles).subtracting(Self.issuedFiles)
    }

    /// The absolute paths in a document, and the relative ones in the fields that take them.
    private static func paths(in node: Node) -> [String] {
        let fields = ["path", "kubeConfigFile", "certificate-authority", "client-certificate", "client-key", "tokenFile"]
        let own = (node.mapping?.entries ?? []).compactMap { entry in
            entry.value.string.flatMap { $0.hasPrefix("/") || fields.contains(entry.key) ? $0 : nil }
        }
        return own + (node.sequence ?? node.mapping?.entries.map(\.value) ?? []).flatMap(self.paths)
    }

    /// What any static pod mounts from `/etc`, such as the configuration of HAProxy in front of the API servers.
    private var mountedPaths: Set<String> {
        let manifests = self.contents.filter {
            parentDirectory(of: $0.key) == StaticPod.directory && !$0.key.hasPrefix("\(StaticPod.directory)/.")
        }
        let volumes = manifests.values.flatMap { Node.read(yaml: $0) }.flatMap { $0.root?["spec"]?["volumes"]?.sequence ?? [] }
        let paths = volumes.compactMap { $0["hostPath"]?["path"]?.string }.map { absolutePath($0, from: "/") }
        return Set(paths.filter { $0.hasPrefix("/etc/") }).subtracting(Self.generatedFiles)
    }

    /// Adds the manifests of a kubeadm host, and the files that they need. Blocks.
    /// - Returns: Also why required ones could not be read: a sentence each, without its full stop.
    package func addingNamedFiles(on disk: any Disk, hidden: HiddenPaths = .current) -> (files: HostFiles, problems: [String]) {
        self.addingManifests(on: disk, hidden: hidden).addingFilesOfManifests(on: disk, hidden: hidden)
    }

    /// A list with any of kubeadm's files need not name the manifests. They are left out if they cannot be read.
    private func addingManifests(on disk: any Disk, hidden: HiddenPaths) -> HostFiles {
        guard self.pod("kube-apiserver") == nil, self.contents.keys.contains(where: { $0.hasPrefix("/etc/kubernetes/") }) else {
            return self
        }
        let (manifests, problems) = Self.read([StaticPod.directory], host: self.host, on: disk, hidden: hidden)
        let contents = self.contents.merging(manifests.contents) { $1 }
        guard problems.isEmpty, manifests.pod("kube-apiserver") != nil, Self.isWithinLimits(contents) else { return self }
        return HostFiles(host: self.host, contents: contents, distribution: self.distribution)
    }

    private static func isWithinLimits(_ contents: [String: [UInt8]]) -> Bool {
        contents.count <= self.maxCount && contents.values.reduce(0) { $0 + $1.count } <= self.maxBytes
    }

    private func addingFilesOfManifests(on disk: any Disk, hidden: HiddenPaths) -> (files: HostFiles, problems: [String]) {
        var (files, problems) = (self, [String]())
        func add(_ path: String) -> String? {
            let (read, problems) = Self.read([path], host: self.host, on: disk, hidden: hidden)
            if let problem = problems.first { return problem }
            guard let bytes = read.contents[path] else { return "\(path) is a directory" }
            let contents = files.contents.merging([path: bytes]) { $1 }
            guard Self.isWithinLimits(contents) else {
                return "\(path) exceeds the limit of \(Self.maxCount) files and \(Self.maxBytes >> 20) MiB in all"
            }
            files = HostFiles(host: self.host, contents: contents, distribution: self.distribution)
            return nil
        }
        for (path, component) in self.requiredFiles.sorted(by: { $0.key < $1.key }) where self.contents[path] == nil {
            if let problem = add(path) { problems.append("\(component) needs a file, but \(problem)") }
        }
        if self.pod("kube-apiserver") != nil, problems.isEmpty, files.encryptionConfiguration == nil {
            problems.append("kube-apiserver's --encryption-provider-config is not a valid configuration on a hostPath volume")
        }
        var tried: Set<String> = []
        while case let optional = files.referencedFiles.union(self.mountedPaths).subtracting(tried), !optional.isEmpty {
            tried.formUnion(optional)
            for path in optional.sorted() where files.contents[path] == nil {
                // A socket has no size.
                guard let info = try? disk.stat(path), !info.isDirectory, (1...Self.maxOptionalBytes).contains(info.size),
                    let problem = add(path)
                else { continue }
                problems.append("a static pod uses a file, but \(problem)")
            }
        }
        return (files, problems)
    }

    /// The further etcd clusters of `--etcd-servers-overrides`, with the resource that each has. Events expire within hours,
    /// and do not count.
    package var otherServers: [(resource: String, endpoints: [String])] {
        guard let server = self.pod("kube-apiserver") else { return [] }
        let own = server.values(of: "etcd-servers").flatMap { $0.split(separator: ",") }
        return server.values(of: "etcd-servers-overrides").flatMap { $0.split(separator: ",") }.compactMap { entry in
            let parts = entry.split(separator: "#", maxSplits: 1)
            let endpoints = parts.dropFirst().flatMap { $0.split(separator: ";") }
            guard let resource = parts.first, !["/events", "events.k8s.io/events"].contains(resource),
                !endpoints.contains(where: own.contains)
            else { return nil }
            return (String(resource), endpoints.map(String.init))
        }
    }

    /// Whether these endpoints are those of one of ``otherServers``.
    package func isOtherServer(_ endpoints: [String]) -> Bool {
        self.otherServers.contains { Self.overlap($0.endpoints, endpoints) }
    }

    /// Ignores the scheme, which a spec may omit.
    private static func overlap(_ first: [String], _ second: [String]) -> Bool {
        first.contains { one in second.contains { $0.split(separator: "/").last == one.split(separator: "/").last } }
    }

    /// Why the backups lack resources, with the remedy and without a full stop; nil if they do not.
    /// - Parameter protected: The endpoints of the clusters that this host backs up.
    package func unprotectedServer(besides protected: [String]) -> String? {
        self.otherServers.first { !Self.overlap($0.endpoints, protected) }.map {
            "kube-apiserver keeps \($0.resource) in another etcd cluster (--etcd-servers-overrides). Back that up too, with "
                + "a store of its own: sudo quorate protect --name NAME --endpoints "
                + "\(shellQuoted($0.endpoints.joined(separator: ","))) --store STORE"
        }
    }

    /// The configuration that an API server has with these files; nil if it needs one that is missing or invalid.
    package var encryptionConfiguration: EncryptionConfiguration? {
        var paths = self.encryptionConfigurations.keys.sorted()
        if let server = self.pod("kube-apiserver") {
            guard server.flag("encryption-provider-config") != nil else { return EncryptionConfiguration() }
            paths = [server.encryptionConfigurationFile].compactMap(\.self)
        } else if paths.isEmpty {
            return EncryptionConfiguration()
        }
        return paths.lazy.compactMap { path in self.contents[path].flatMap { try? EncryptionConfiguration($0, path: path) } }
            .first
    }
}
