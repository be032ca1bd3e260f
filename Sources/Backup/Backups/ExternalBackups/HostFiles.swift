package import Platform

/// Files of a host that a cluster's data is of no use without, such as its CAs and the keys for encryption at rest.
package struct HostFiles: Sendable, Hashable {
    /// The limits of one set.
    static let maxCount = 1000
    static let maxBytes = 8 << 20
    /// Symbolic links are followed, and may form a cycle.
    private static let maxDepth = 8

    /// The name of the host that they were read on.
    package let host: String
    /// The contents, by absolute path.
    package private(set) var contents: [String: [UInt8]]
    /// The distribution that the set was stored with, if its paths suggest another one or none.
    private let recordedDistribution: String?

    package init(host: String, contents: [String: [UInt8]] = [:], distribution: String? = nil) {
        self.host = host
        self.contents = contents
        self.recordedDistribution = distribution == Self.distribution(of: contents) ? nil : distribution
    }

    /// The host's Kubernetes distribution, as `--distribution` names it; nil if it is unknown. For a set that was stored without
    /// one, it is inferred from the paths.
    package var distribution: String? { self.recordedDistribution ?? Self.distribution(of: self.contents) }

    /// A directory that identifies each distribution. kubeadm is last, because kubespray has its directory too.
    private static let distributions: KeyValuePairs<String, String> = [
        "k3s": "/var/lib/rancher/k3s/server", "rke2": "/var/lib/rancher/rke2/server", "k0s": "/var/lib/k0s/pki",
        "talos": "/system/secrets/etcd", "kubespray": "/etc/ssl/etcd/ssl", "kubeadm": "/etc/kubernetes/pki",
    ]

    private static func distribution(of contents: [String: [UInt8]]) -> String? {
        self.distributions.first { _, directory in contents.keys.contains { $0.hasPrefix("\(directory)/") } }?.key
    }

    /// Reads files, and directories with all that is in them. Blocks.
    /// - Returns: What could be read, and why the rest could not: a sentence each, without its full stop.
    package static func read(
        _ paths: [String], host: String, on disk: any Disk, hidden: HiddenPaths = .current
    ) -> (files: HostFiles, problems: [String]) {
        var (files, problems) = (HostFiles(host: host), [String]())
        var pending = paths.reversed().map { (path: absolutePath($0, from: "/"), depth: 0) }
        var (bytes, visited) = (0, 0)
        while let (path, depth) = pending.popLast() {
            visited += 1
            // A hidden file would be stored as empty, and a link to one would be skipped.
            if let problem = hidden.problem(with: path) {
                problems.append(problem)
                continue
            }
            do throws(DiskError) {
                guard let info = try disk.stat(path) else {
                    if depth == 0 { problems.append("\(path) does not exist") }
                    continue
                }
                guard visited <= Self.maxCount, info.isDirectory || info.size <= Self.maxBytes - bytes else {
                    problems.append("\(path) exceeds the limit of \(Self.maxCount) files and \(Self.maxBytes >> 20) MiB in all")
                    if visited > Self.maxCount { break }
                    continue
                }
                guard info.isDirectory else {
                    // A named pipe or a device has no size, and opening it could block.
                    files.contents[path] = info.size == 0 ? [] : try disk.bytes(of: path, limit: Int64(Self.maxBytes - bytes))
                    bytes += files.contents[path]?.count ?? 0
                    continue
                }
                guard depth < Self.maxDepth else {
                    problems.append("\(path) is more than \(Self.maxDepth) directories deep")
                    continue
                }
                let names = try disk.list(path)
                // `kubeadm reset` leaves empty directories.
                if names.isEmpty, depth == 0 { problems.append("\(path) is empty") }
                pending += names.reversed().map { (absolutePath($0, from: path), depth + 1) }
            } catch {
                problems.append("\(path) cannot be read: \(error.reason)")
            }
        }
        return (files, problems)
    }

    /// The same with the files that the static pod manifests among them need. Blocks.
    package static func readWithNamedFiles(
        _ paths: [String], host: String, on disk: any Disk
    ) -> (files: HostFiles, problems: [String]) {
        let listed = self.read(paths, host: host, on: disk)
        let (files, problems) = listed.files.addingNamedFiles(on: disk)
        return (files, listed.problems + problems)
    }

    /// Writes each file to its path below a new directory, for its owner alone. Blocks.
    ///
    /// The directory must not exist, so it has no symbolic link that could lead out of it.
    package func unpack(into directory: String, on disk: any Disk) throws(BackupError) {
        if let path = self.contents.keys.sorted().first(where: { !Self.isPlain($0) }) {
            throw BackupError(
                .damaged, "the host files have the path \(quoted(path)), which could lead outside of \(directory)")
        }
        do throws(DiskError) {
            if try disk.stat(directory) == nil { return try self.write(below: directory, disk) }
        } catch {
            throw BackupError(.disk, "\(error)")
        }
        throw BackupError(.refused, "\(directory) exists already: give the host files a new directory")
    }

    private func write(below directory: String, _ disk: any Disk) throws(DiskError) {
        try disk.makeDirectory(directory)
        for (path, bytes) in self.contents.sorted(by: { $0.key < $1.key }) {
            let target = directory + path
            try disk.makeDirectory(parentDirectory(of: target))
            try disk.writeAndSync(bytes, to: target)
            try disk.syncDirectory(parentDirectory(of: target))
        }
    }

    /// Whether a path is absolute, and has no empty, `.` or `..` component. It compares bytes, as the file system does.
    private static func isPlain(_ path: String) -> Bool {
        guard path.utf8.first == UInt8(ascii: "/") else { return false }
        return (try? FileName(checking: String(decoding: path.utf8.dropFirst(), as: UTF8.self))) != nil
    }

    // MARK: The stored form

    var json: [UInt8] {
        let files = self.contents.sorted { $0.key < $1.key }.map { ($0.key, Node.string(Base64.encode($0.value))) }
        var fields: [(String, Node)] = [("host", .string(self.host)), ("files", .mapping(Mapping(files)))]
        if let distribution { fields.append(("distribution", .string(distribution))) }
        return Node.mapping(Mapping(fields)).json()
    }

    /// Nil if the bytes are not such a set, or one of its paths is not plain.
    init?(json bytes: [UInt8]) {
        var limits = Limits()
        limits.size = 2 * Self.maxBytes
        guard let node = try? Node.read(json: bytes, limits: limits), let entries = node["files"]?.mapping?.entries,
            entries.count <= Self.maxCount
        else { return nil }
        var contents: [String: [UInt8]] = [:]
        for entry in entries {
            guard Self.isPlain(entry.key), let data = entry.value.string.flatMap({ Base64.decode($0.utf8) }) else { return nil }
            contents[entry.key] = data
        }
        self.init(host: node["host"]?.string ?? "", contents: contents, distribution: node["distribution"]?.string)
    }
}
