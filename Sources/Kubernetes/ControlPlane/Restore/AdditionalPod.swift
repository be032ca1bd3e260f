internal import Backups
internal import Platform

/// A static pod that kubeadm does not create.
struct AdditionalPod {
    private static let components = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
    private static let loadBalancers = ["kube-vip", "keepalived", "haproxy", "nginx", "envoy"]

    let path: String
    /// Whether its name or image is that of a program which commonly provides `controlPlaneEndpoint`.
    let servesEndpoint: Bool
    /// The host paths that it mounts.
    let volumes: [String]
    /// Those of them that are stored with it, such as `/etc/haproxy/haproxy.cfg`.
    let storedFiles: [String]

    static func all(in files: HostFiles) -> [AdditionalPod] {
        files.contents.sorted { $0.key < $1.key }.compactMap { path, bytes in
            guard parentDirectory(of: path) == StaticPod.directory, !path.hasPrefix("\(StaticPod.directory)/."),
                let pod = Node.read(yaml: bytes, duplicateKeys: .keepLast).compactMap(\.root).first(where: { $0["spec"] != nil }
                ),
                let name = pod["metadata"]?["name"]?.string, !self.components.contains(name)
            else { return nil }
            let names = [name] + (pod["spec"]?["containers"]?.sequence ?? []).compactMap { $0["image"]?.string }
            let volumes = (pod["spec"]?["volumes"]?.sequence ?? []).compactMap { $0["hostPath"]?["path"]?.string }
            return AdditionalPod(
                path: path, servesEndpoint: names.contains { name in self.loadBalancers.contains { name.contains($0) } },
                volumes: volumes, storedFiles: volumes.filter { files.contents[$0] != nil })
        }
    }
}
