package import Backups
package import Platform

/// Prepares an empty host for `kubeadm init` with the keys and the data of a lost control plane.
package struct NewControlPlane: Sendable {
    static let pki = "/etc/kubernetes/pki"
    private static let root = "/etc/kubernetes"
    /// What the directories with the unpacked files are named, before their time.
    private static let unpackedPrefix = "restored-"
    /// kubeadm issues all other certificates again, for this host's name and address.
    private static let authorities = ["ca", "front-proxy-ca", "etcd/ca"].flatMap { ["\($0).crt", "\($0).key"] }
    private static let serviceAccountKeys = ["sa.key", "sa.pub"]

    private let system: any HostSystem
    private let files: HostFiles
    private let apiServer: StaticPod?
    package let name: String
    package let address: String
    /// The lost host's etcd.
    package let etcd: StaticPod
    package let dataDirectory: String

    /// - Parameters:
    ///   - name: The node's name, which kubeadm gives to the member too.
    ///   - address: The IP address that the API server and the member advertise.
    package init(_ files: HostFiles, name: String, address: String, on system: any HostSystem) throws(CommandError) {
        func pod(_ name: String) throws(CommandError) -> StaticPod? {
            let path = "\(StaticPod.directory)/\(name).yaml"
            guard let bytes = files.contents[path] else { return nil }
            return try StaticPod(bytes, path: "the stored \(path)")
        }
        let missing = Self.missingFiles(in: files)
        guard missing.isEmpty, let etcd = try pod("etcd") else {
            throw CommandError(
                .failed,
                "the host files in the backups lack \(missing.joined(separator: ", ")). To rebuild the host by hand, unpack "
                    + "what they have with quorate restore-files --host-files DIR")
        }
        self.system = system
        self.files = files
        self.apiServer = try pod("kube-apiserver")
        self.name = name
        self.address = address
        self.etcd = etcd
        self.dataDirectory = etcd.flag("data-dir").flatMap(etcd.hostPath) ?? "/var/lib/etcd"
    }

    /// What a set lacks of the files that a control plane cannot be rebuilt without.
    package static func missingFiles(in files: HostFiles) -> [String] {
        let keys = (self.authorities + self.serviceAccountKeys).map { "\(self.pki)/\($0)" }
        return (keys + ["etcd", "kube-apiserver"].map { "\(StaticPod.directory)/\($0).yaml" }).filter {
            files.contents[$0] == nil
        }
    }

    var peerURL: String { "https://\(HostAndPort.bracketed(self.address)):2380" }

    /// The stored files that are put in their place. Nothing outside of `/etc/kubernetes` is, and no static pod: whoever can
    /// write to the store can encrypt files for its recipients.
    var installedFiles: [String] {
        let keys = (Self.authorities + Self.serviceAccountKeys).map { "\(Self.pki)/\($0)" }
        return keys + self.apiServerFiles.filter { $0.hasPrefix("\(Self.root)/") && !$0.hasPrefix("\(StaticPod.directory)/") }
    }

    /// The stored files that the control plane needs, and that kubeadm does not create.
    var apiServerFiles: [String] {
        let keys = (Self.authorities + Self.serviceAccountKeys).map { "\(Self.pki)/\($0)" }
        let paths = self.files.referencedFiles.union(self.files.requiredFiles.keys).subtracting(keys)
        return paths.filter { self.files.contents[$0] != nil }.sorted()
    }

    /// The files that the old manifests name, and that neither the backups nor this host have.
    func lostFiles() throws(CommandError) -> [String] {
        var lost: [String] = []
        for path in self.files.requiredFiles.keys.sorted() where self.files.contents[path] == nil {
            if try !self.system.exists(path) { lost.append(path) }
        }
        return lost
    }

    /// Refuses a host that belongs to a cluster, or has other keys.
    package func check() throws(CommandError) {
        for path in ["\(Self.root)/kubelet.conf", "\(StaticPod.directory)/kube-apiserver.yaml"] {
            guard try self.system.exists(path) else { continue }
            throw CommandError(
                .unsafe,
                "this host has \(path), but no local etcd. Restore an external etcd with quorate restore-files; to use this "
                    + "host for a new control plane, run kubeadm reset first")
        }
        for path in self.installedFiles {
            guard let present = try self.system.read(path), present != self.files.contents[path] else { continue }
            // An encryption configuration that gets further keys is kept among the unpacked files.
            if self.files.contents.contains(where: { $0.key.hasPrefix("\(path).before-") && $0.value == present }) { continue }
            throw CommandError(.unsafe, "\(path) differs from the one in the backups: move it away first")
        }
        try KubeadmHost.requireUnused("\(self.dataDirectory)/member", on: self.system)
    }

    /// Unpacks the files, and makes a directory the member's data. Earlier data is kept beside it.
    /// - Parameters:
    ///   - configuration: Nil if the restored data has none that can be read.
    ///   - time: Names what is created.
    /// - Returns: The words of the commands that are left to run, and the directory with all stored files.
    func install(
        data source: String, configuration: KubeadmConfiguration?, time: String
    ) throws(CommandError) -> (commands: [[String]], directory: String) {
        try self.check()
        let directory = "\(Self.root)/\(Self.unpackedPrefix)\(time)"
        do { try self.files.unpack(into: directory, on: self.system.disk) } catch { throw CommandError(.failed, error.message) }
        for path in self.installedFiles { try self.system.write(self.files.contents[path] ?? [], to: path) }
        let path = "\(directory)/kubeadm.yaml"
        if let text = configuration?.yaml(name: self.name, address: self.address, apiServer: self.apiServer) {
            try self.system.write(Array(text.utf8), to: path)
        }
        let member = "\(self.dataDirectory)/member"
        if try self.system.exists(member) {
            try self.system.move(member, to: "\(self.dataDirectory)/\(KubeadmHost.keptName(at: time))")
        }
        try self.system.move(source, to: member)
        return (self.startCommands(from: directory), directory)
    }

    /// The commands that the last ``install(data:configuration:time:)`` left to run; nil if its files are gone.
    func remainingCommands() -> [[String]]? {
        let names = ((try? self.system.disk.list(Self.root)) ?? []).filter { $0.hasPrefix(Self.unpackedPrefix) }
        return names.max().map { self.startCommands(from: "\(Self.root)/\($0)") }
    }

    private func startCommands(from directory: String) -> [[String]] {
        let installed = self.installedFiles
        // The files of the recovery point may have been other ones.
        let copied = self.apiServerFiles.filter { !installed.contains($0) && (try? self.system.exists(directory + $0)) == true }
        let copies: [[String]] = copied.map { ["install", "-D", "-m600", directory + $0, $0] }
        let check = "DirAvailable-" + self.dataDirectory.replacing("/", with: "-")
        return copies + [["kubeadm", "init", "--config", "\(directory)/kubeadm.yaml", "--ignore-preflight-errors", check]]
    }

    /// The source address of the default route, which kubeadm advertises too. No packet is sent.
    static func defaultAddress(on system: any HostSystem) throws(CommandError) -> String {
        // These addresses are reserved for documentation, so only the default route leads there.
        for destination in ["192.0.2.1", "2001:db8::1"] {
            guard let text = try? system.run(["ip", "-json", "route", "get", destination]) else { continue }
            if let address = (try? Node.read(json: Array(text.utf8)))?[0]?["prefsrc"]?.string { return address }
        }
        throw CommandError(.usage, "this host's address could not be found: give it with --advertise-address")
    }
}
