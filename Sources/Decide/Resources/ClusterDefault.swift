internal import Platform

/// A default that only new clusters get, because it would lock out the clients of an older one, delete its data, or stop its
/// backups.
///
/// `status.defaults` lists those that apply to a cluster, and each of its snapshots repeats the list. So a cluster that is
/// restored from them keeps what its ancestor had. `Planning/Rules/Lifecycle/Defaults.swift` chooses them.
package enum ClusterDefault: String, Sendable, Hashable, CaseIterable {
    /// Members on a network address have `tls: {}`.
    case tls = "TLS"
    /// Data that was moved aside expires.
    case keepRemoved = "KeepRemoved"
    /// The first backup of a Kubernetes cluster's data waits until the spec encrypts it, or says that it does not.
    case encryption = "Encryption"
    /// Snapshots that the spec does not ask for let the WAL after older ones expire, although the spec has `archive`.
    case walExpiry = "WALExpiry"
    /// Without `networkPolicy.clients`, the chart's NetworkPolicies admit only the clients of the cluster's own namespace.
    case networkPolicy = "NetworkPolicy"
}

extension EtcdClusterStatus {
    package func applies(_ rule: ClusterDefault) -> Bool { self.defaults?.contains(rule) == true }
}

extension EtcdClusterSpec {
    /// Whether the controller runs members that other hosts or pods can reach.
    package var listensOnNetwork: Bool {
        self.external == nil && (self.runtime.kind != .processes || !isLoopbackHost(self.runtime.process.host))
    }
}

extension EtcdCluster {
    /// Whether the spec omits `tls`, and the cluster has it all the same. Members on several hosts have always had it.
    package var hasDefaultTLS: Bool {
        let spec = self.declaredSpec ?? self.spec
        // An outdated CRD drops `status.defaults`. That must not open a cluster.
        let applies = self.status.defaults?.contains(.tls) ?? (self.status.tls != nil)
        return spec.tls == nil && spec.listensOnNetwork && (spec.runtime.kind == .hosts || applies)
    }
}
