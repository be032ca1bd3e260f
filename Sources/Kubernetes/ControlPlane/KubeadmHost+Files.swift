internal import Backups
package import Platform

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

    /// What `spec.external.hostFiles` must name, as far as this host has it. The rest follows from the manifests.
    package static func hostFiles(on system: any HostSystem) throws(CommandError) -> [String] {
        let hasAuthority = try system.exists("\(NewControlPlane.pki)/ca.key")
        return try system.existing([NewControlPlane.pki, StaticPod.directory] + (hasAuthority ? [] : self.kubeconfigs))
    }
}
