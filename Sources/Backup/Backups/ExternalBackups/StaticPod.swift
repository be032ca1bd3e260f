package import Platform

/// The manifest of a static pod with one container, as kubeadm writes it.
package struct StaticPod: Sendable {
    package static let directory = "/etc/kubernetes/manifests"

    /// The container's command and arguments.
    package let arguments: [String]
    private let image: String
    /// The host's path for each path at which the container has a hostPath volume.
    private let mounts: [String: String]
    /// `UID:GID`; nil if it runs as root.
    package let owner: String?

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

    /// The value of `--name=value` or `--name value`. The last one counts.
    package func flag(_ name: String) -> String? { self.values(of: name).last }

    /// All values of a flag that may be repeated.
    func values(of name: String) -> [String] { Self.values(of: name, in: self.arguments) }

    /// The same for any command line.
    package static func values(of name: String, in arguments: [String]) -> [String] {
        arguments.indices.compactMap { index in
            if arguments[index] == "--\(name)" { return arguments.dropFirst(index + 1).first }
            return arguments[index].hasPrefix("--\(name)=") ? String(arguments[index].dropFirst(name.count + 3)) : nil
        }
    }

    /// Where the host has a path of the container; nil if that is not on a hostPath volume.
    package func hostPath(of path: String) -> String? {
        guard path.hasPrefix("/") else { return nil }
        let path = absolutePath(path, from: "/")
        let mount = self.mounts.filter { "\(path)/".hasPrefix("\($0.key)/") }.max { $0.key.utf8.count < $1.key.utf8.count }
        return mount.map { $0.value + path.dropFirst($0.key.count) }
    }

    /// Empty if the image has none.
    package var imageTag: String {
        String(self.image.prefix { $0 != "@" }.split(separator: "/").last?.split(separator: ":").dropFirst().first ?? "")
    }

    /// etcd's version in the image's tag, as 3.6 in `etcd:3.6.5-0`; nil if it has none.
    package var version: EtcdLevel? {
        let numbers = self.imageTag.drop { $0 == "v" }.split(separator: ".").prefix(2)
        return EtcdLevel(validating: numbers.joined(separator: ".")).flatMap { $0.major == 3 ? $0 : nil }
    }

    /// The host's paths of the files that the flags name, and that the program does not start without.
    var configurationFiles: [String] {
        let suffixes = ["-file", "config", "-certificate", "-key", "-cafile", "-certfile", "-keyfile", "-authority"]
        let names = self.arguments.filter { $0.hasPrefix("--") }.map { String($0.dropFirst(2).prefix { $0 != "=" }) }
        let inputs = Set(names).filter { $0 != "log-file" && suffixes.contains(where: $0.hasSuffix) }
        return inputs.sorted().flatMap { name -> [String] in
            let repeats = ["service-account-key-file", "tls-sni-cert-key"].contains(name)
            let values = repeats ? self.values(of: name) : self.values(of: name).suffix(1)
            // `--tls-sni-cert-key` takes `CERTIFICATE,KEY:DOMAINS`.
            let paths =
                name == "tls-sni-cert-key"
                ? values.flatMap { $0.prefix { $0 != ":" }.split(separator: ",") } : values.map { $0[...] }
            return paths.compactMap { self.hostPath(of: String($0)) }
        }
    }

    /// The host's path of kube-apiserver's encryption configuration.
    package var encryptionConfigurationFile: String? { self.flag("encryption-provider-config").flatMap(self.hostPath) }
}
