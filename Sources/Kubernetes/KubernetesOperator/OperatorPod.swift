internal import KubernetesClient
internal import Platform
internal import Resources
internal import Runtimes

/// What the operator's own pod says about it.
struct OperatorPod: Sendable, Hashable {
    /// On the pod that holds the lease. The operator's Service selects it, so that commands do not reach a standby.
    static let leaderLabel = "quorate.dev/leader"

    var name: String
    var image: String?
    var pullPolicy: String?
    var pullSecrets: [String]
    var mounts: Mounts
    /// The bytes of ephemeral storage above which the kubelet evicts the pod; nil if there is no limit.
    var ephemeralLimit: Int64?

    init(_ pod: Node) {
        let containers = pod["spec"]?["containers"]?.sequence ?? []
        // A webhook may have added sidecars.
        let own = containers.first { $0["name"]?.string == "quorate" } ?? containers.first
        let persistent = (pod["spec"]?["volumes"]?.sequence ?? []).filter {
            $0["persistentVolumeClaim"] != nil || $0["nfs"] != nil
        }
        var durability: [String: Bool] = [:]
        for mount in own?["volumeMounts"]?.sequence ?? [] {
            guard let path = mount["mountPath"]?.string else { continue }
            durability[String(path.hasSuffix("/") ? path.dropLast() : path[...])] = persistent.contains {
                $0["name"] == mount["name"]
            }
        }
        self.name = pod.name
        self.image = own?["image"]?.string
        self.pullPolicy = own?["imagePullPolicy"]?.string
        self.pullSecrets = (pod["spec"]?["imagePullSecrets"]?.sequence ?? []).compactMap { $0["name"]?.string }
        self.mounts = Mounts(durability)
        let limits = containers.compactMap { $0["resources"]?["limits"]?["ephemeral-storage"]?.string }
            .compactMap { try? parseQuantity($0) }
        // The kubelet compares the pod's emptyDir volumes with the sum of its containers' limits.
        self.ephemeralLimit = limits.isEmpty ? nil : Int64(clamping: limits.reduce(Int128(0)) { $0 + Int128($1) })
    }
}
