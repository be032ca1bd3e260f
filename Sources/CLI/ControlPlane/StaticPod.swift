package import Domain
internal import Platform
internal import YAML

/// The manifest of a static pod with one container, as kubeadm writes it.
package struct StaticPod: Sendable {
    package static let directory = "/etc/kubernetes/manifests"

    /// The container's command and arguments.
    let arguments: [String]
    private let image: String
    /// The host's path for each path at which the container has a hostPath volume.
    private let mounts: [String: String]
    /// `UID:GID`; nil if it runs as root.
    let owner: String?

    /// - Parameter path: For errors.
    package init(_ bytes: [UInt8], path: String) throws(CommandError) {
        let documents = Node.read(yaml: bytes, duplicateKeys: .keepLast)
        if let error = documents.flatMap(\.errors).first { throw CommandError(.failed, "\(path): \(error)") }
        let spec = documents.compactMap { $0.root?["spec"] }.first
        let container = spec?["containers"]?[0]
        self.arguments = ["command", "args"].flatMap { container?[$0]?.sequence ?? [] }.compactMap { $0.string ?? $0.source }
        guard !self.arguments.isEmpty else { throw CommandError(.failed, "\(path): has no container with a command") }
        self.image = container?["image"]?.string ?? ""
        var mounts: [String: String] = [:]
        for mount in container?["volumeMounts"]?.sequence ?? [] {
            let volume = spec?["volumes"]?.sequence?.first { $0["name"] == mount["name"] }
            guard let inside = mount["mountPath"]?.string, let outside = volume?["hostPath"]?["path"]?.string else { continue }
            mounts[absolutePath(inside, from: "/")] = absolutePath("\(outside)/\(mount["subPath"]?.string ?? "")", from: "/")
        }
        self.mounts = mounts
        func id(_ name: String) -> Int128? {
            container?["securityContext"]?[name]?.int ?? spec?["securityContext"]?[name]?.int
        }
        self.owner = id("runAsUser").flatMap { $0 == 0 ? nil : "\($0):\(id("runAsGroup") ?? 0)" }
    }

    /// The manifest of a component, such as `kube-apiserver`; nil if the host has none.
    package static func read(_ name: String, on system: any HostSystem) throws(CommandError) -> StaticPod? {
        let path = "\(self.directory)/\(name).yaml"
        guard let bytes = try system.read(path) else { return nil }
        return try StaticPod(bytes, path: path)
    }

    /// The value of `--name=value` or `--name value`. The last one counts.
    package func flag(_ name: String) -> String? { Self.flag(name, in: self.arguments) }

    private static func flag(_ name: String, in arguments: [String]) -> String? {
        guard let index = arguments.lastIndex(where: { $0 == "--\(name)" || $0.hasPrefix("--\(name)=") }) else { return nil }
        if arguments[index] == "--\(name)" { return arguments.dropFirst(index + 1).first }
        return String(arguments[index].dropFirst(name.count + 3))
    }

    /// Where the host has a path of the container; nil if that is not on a hostPath volume.
    func hostPath(of path: String) -> String? {
        guard path.hasPrefix("/") else { return nil }
        let path = absolutePath(path, from: "/")
        let mount = self.mounts.filter { "\(path)/".hasPrefix("\($0.key)/") }.max { $0.key.utf8.count < $1.key.utf8.count }
        return mount.map { $0.value + path.dropFirst($0.key.count) }
    }

    /// The version in the image's tag, as 3.6 in `etcd:3.6.5-0`; nil if it has none.
    package var version: EtcdLevel? {
        let tag = self.image.prefix { $0 != "@" }.split(separator: "/").last?.split(separator: ":").dropFirst().first ?? ""
        let numbers = tag.drop { $0 == "v" }.split(separator: ".").prefix(2)
        return EtcdLevel(validating: numbers.joined(separator: ".")).flatMap { $0.major == 3 ? $0 : nil }
    }

    /// Whether a process is this pod's. The manifest may have been edited since it started, so only the program and the flag
    /// that says which data it serves are compared.
    func runs(_ process: HostProcess) -> Bool {
        func program(_ arguments: [String]) -> Substring? { arguments.first?.split(separator: "/").last }
        guard program(process.arguments) == program(self.arguments) else { return false }
        return ["data-dir", "etcd-servers", "kubeconfig"].allSatisfy { self.flag($0) == Self.flag($0, in: process.arguments) }
    }
}

extension StaticPod {
    /// The host's paths of the files that kube-apiserver's flags name, and that it does not start without.
    var configurationFiles: [String] {
        let suffixes = ["-file", "-config", "-certificate", "-key", "-cafile", "-certfile", "-keyfile", "-authority"]
        let names = self.arguments.filter { $0.hasPrefix("--") }.map { String($0.dropFirst(2).prefix { $0 != "=" }) }
        return names.filter { suffixes.contains(where: $0.hasSuffix) }.compactMap { self.flag($0).flatMap(self.hostPath) }
    }
}
