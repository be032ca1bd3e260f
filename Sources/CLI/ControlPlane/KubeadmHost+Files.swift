package import Domain
internal import ExternalBackups
internal import Platform
internal import YAML

extension KubeadmHost {
    /// The etcd cluster that kube-apiserver uses, with the host's paths of its client files.
    package struct ExternalEtcd: Sendable, Hashable {
        /// Comma-separated.
        package var endpoints: String
        package var caFile: String?
        package var certFile: String?
        package var keyFile: String?
    }

    /// kubeadm cannot issue these again without the CA's key.
    static let kubeconfigs = ["admin", "controller-manager", "scheduler", "kubelet"].map { "/etc/kubernetes/\($0).conf" }

    /// Nil if the host has its own etcd pod, or no API server.
    package static func externalEtcd(on system: any HostSystem) throws(CommandError) -> ExternalEtcd? {
        guard try !system.exists("\(StaticPod.directory)/etcd.yaml"),
            let server = try StaticPod.read("kube-apiserver", on: system),
            let endpoints = server.flag("etcd-servers")
        else { return nil }
        func file(_ flag: String) -> String? { server.flag(flag).flatMap(server.hostPath) }
        return ExternalEtcd(
            endpoints: endpoints, caFile: file("etcd-cafile"), certFile: file("etcd-certfile"), keyFile: file("etcd-keyfile"))
    }

    /// The files and directories that a control plane cannot be rebuilt without, as far as this host has them.
    package static func hostFiles(on system: any HostSystem) throws(CommandError) -> [String] {
        var paths = [NewControlPlane.pki, StaticPod.directory]
        var others = try StaticPod.read("kube-apiserver", on: system)?.configurationFiles ?? []
        if try !system.exists("\(NewControlPlane.pki)/ca.key") { others += self.kubeconfigs }
        for path in others + self.mountedFiles(on: system) where !paths.contains(where: { HiddenPaths.isWithin(path, $0) }) {
            paths.append(path)
        }
        return try system.existing(paths)
    }

    /// The configuration files that static pods mount, such as those of HAProxy and keepalived in front of the API servers.
    private static func mountedFiles(on system: any HostSystem) -> [String] {
        let generated =
            self.kubeconfigs + ["/etc/kubernetes/super-admin.conf", "/etc/hosts", "/etc/localtime", "/etc/resolv.conf"]
        let names = ((try? system.disk.list(StaticPod.directory)) ?? []).filter { !$0.hasPrefix(".") }
        let documents = names.flatMap { Node.read(yaml: (try? system.read("\(StaticPod.directory)/\($0)")) ?? []) }
        let volumes = documents.flatMap { $0.root?["spec"]?["volumes"]?.sequence ?? [] }
        return volumes.compactMap { $0["hostPath"]?["path"]?.string }.filter { path in
            guard path.hasPrefix("/etc/"), !generated.contains(path), let info = try? system.disk.stat(path) else {
                return false
            }
            return !info.isDirectory && (1...1 << 20).contains(info.size)
        }
    }
}
