internal import Backups
internal import Platform

/// The configuration that kubeadm keeps in the cluster, from which `kubeadm init` rebuilds the same control plane.
struct KubeadmConfiguration: Sendable {
    /// The keys of the two ConfigMaps in etcd.
    static let clusterKey = "/registry/configmaps/kube-system/kubeadm-config"
    static let kubeletKey = "/registry/configmaps/kube-system/kubelet-config"

    private static let encryptionFlag = "encryption-provider-config"

    private let cluster: Mapping
    private let kubelet: Mapping?

    /// Nil unless the first ConfigMap has a `ClusterConfiguration`.
    init?(clusterConfigMap: Node?, kubeletConfigMap: Node?) {
        func document(_ text: Node?) -> Mapping? { Node.read(yaml: Array((text?.string ?? "").utf8)).first?.root?.mapping }
        guard let cluster = document(clusterConfigMap?["data"]?["ClusterConfiguration"]) else { return nil }
        self.cluster = cluster
        self.kubelet = document(kubeletConfigMap?["data"]?["kubelet"])
    }

    /// Nil if clients and kubelets use the address of the first control-plane host.
    var controlPlaneEndpoint: String? { self.cluster["controlPlaneEndpoint"]?.string.flatMap { $0.isEmpty ? nil : $0 } }
    var kubernetesVersion: String? { self.cluster["kubernetesVersion"]?.string }

    /// The file for `kubeadm init --config`.
    /// - Parameter apiServer: The lost host's manifest.
    func yaml(name: String, address: String, apiServer: StaticPod?) -> String {
        var endpoint: Mapping = ["advertiseAddress": .string(address)]
        endpoint["bindPort"] = apiServer?.flag("secure-port").flatMap { Int($0) }.map { .int($0) }
        var initial: Mapping = ["apiVersion": self.cluster["apiVersion"] ?? .null, "kind": "InitConfiguration"]
        initial["localAPIEndpoint"] = .mapping(endpoint)
        initial["nodeRegistration"] = .mapping(["name": .string(name)])
        // The restored data has the add-ons, as their owners have configured them.
        initial["skipPhases"] = ["addon/coredns", "addon/kube-proxy"]
        let documents = [initial, self.withEncryption(of: apiServer)] + [self.kubelet].compactMap(\.self)
        return documents.map { Node.mapping($0).yaml() }.joined(separator: "---\n")
    }

    /// Adds encryption at rest if it was enabled by editing the manifest, as Kubernetes' documentation describes. kubeadm knows
    /// nothing of such an edit, and its API server could read no Secret.
    private func withEncryption(of pod: StaticPod?) -> Mapping {
        guard let path = pod?.flag(Self.encryptionFlag), let hostPath = pod?.hostPath(of: path) else { return self.cluster }
        var server = self.cluster["apiServer"]?.mapping ?? Mapping()
        // Up to v1beta3 the arguments are a mapping, and later a list.
        if self.cluster["apiVersion"]?.string?.hasSuffix("v1beta3") == true {
            var arguments = server["extraArgs"]?.mapping ?? Mapping()
            arguments[Self.encryptionFlag] = .string(path)
            server["extraArgs"] = .mapping(arguments)
        } else {
            let others = (server["extraArgs"]?.sequence ?? []).filter { $0["name"]?.string != Self.encryptionFlag }
            server["extraArgs"] = .sequence(
                others + [.mapping(["name": .string(Self.encryptionFlag), "value": .string(path)])])
        }
        let volumes = server["extraVolumes"]?.sequence ?? []
        let mounted = volumes.compactMap { $0["mountPath"]?.string }.map { absolutePath($0, from: "/") } + [NewControlPlane.pki]
        if !mounted.contains(where: { "\(path)/".hasPrefix("\($0)/") }) {
            var volume: Mapping = ["name": "encryption-config", "hostPath": .string(hostPath), "mountPath": .string(path)]
            volume["readOnly"] = true
            volume["pathType"] = "File"
            server["extraVolumes"] = .sequence(volumes + [.mapping(volume)])
        }
        var cluster = self.cluster
        cluster["apiServer"] = .mapping(server)
        return cluster
    }
}
