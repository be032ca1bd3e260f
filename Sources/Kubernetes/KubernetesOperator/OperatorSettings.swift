internal import Backups
package import Controller
package import KubernetesClient

/// The settings of `quorate run --kubernetes`.
package struct OperatorSettings: Sendable, Hashable {
    package var kubeconfig: KubeconfigChoice
    /// The one namespace that it looks after, and has its own records in; nil for all, and one of its own.
    package var namespace: String?
    /// Whether others than this machine's reach its console, and need no certificate for it.
    package var isReachable: Bool
    /// Whether Kubernetes has the key file too, so that it may be gone at each start.
    package var keepsKeyFile: Bool
    package var grants: [LocationPolicy.Grant] = []
    /// The origins that heartbeats may go to, such as `https://ping.example.com`.
    package var allowedHeartbeats: [String] = []
    /// The namespaces that it manages, where it watches all; empty for all of them.
    package var selected: Set<String> = []
    /// Quorate's image for members' pods; nil for that of the operator's own pod.
    package var image: String?
    /// The limit for requests to the API server, except those for the Lease.
    package var requestsPerSecond = OperatorSettings.defaultRequestsPerSecond
    /// The most bytes of the pod's ephemeral storage that replicas and spools may use.
    package var diskQuota = OperatorSettings.defaultDiskQuota
    /// The percentage of that, and of the backup volume, that one namespace may use; nil for the default.
    package var diskQuotaPercent: Int?

    package static let defaultRequestsPerSecond = 100
    package static let defaultDiskQuota: Int64 = 20 << 30
    package static let defaultDiskQuotaPercent = 50

    /// - Parameter ephemeralLimit: That of the operator's pod. Half of it is left for logs, restores and verifications.
    func quotaLimits(ephemeralLimit: Int64?) -> DiskQuota.Limits {
        let hasOneTenant = self.namespace != nil || self.selected.count == 1
        return DiskQuota.Limits(
            ephemeralBytes: min(self.diskQuota, (ephemeralLimit ?? .max) / 2),
            namespacePercent: self.diskQuotaPercent ?? (hasOneTenant ? 100 : Self.defaultDiskQuotaPercent))
    }

    package init(
        kubeconfig: KubeconfigChoice, namespace: String? = nil, isReachable: Bool, keepsKeyFile: Bool,
        grants: [LocationPolicy.Grant] = [], selected: Set<String> = [], image: String? = nil
    ) {
        self.kubeconfig = kubeconfig
        self.namespace = namespace
        self.isReachable = isReachable
        self.keepsKeyFile = keepsKeyFile
        self.grants = grants
        self.selected = selected
        self.image = image
    }
}
