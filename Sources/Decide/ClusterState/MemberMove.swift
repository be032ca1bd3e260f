/// The planned replacement of a healthy member. It is stored in the details of the operation that adds the new member.
package struct MemberMove: Sendable, Hashable {
    package enum Reason: String, Sendable {
        /// The member's PVC is not in the storage class of the spec.
        case storageClass = "StorageClass"
        /// The loss of the member's zone or node would lose quorum.
        case spread = "Spread"
        /// No node that has the member's volume would take its next pod.
        case stranded = "Stranded"
        /// `quorate replace` named the member.
        case requested = "Requested"
        /// The member is down. This only restricts where its replacement runs.
        case repair = "Repair"
    }

    /// The label of Kubernetes nodes that names their zone.
    package static let nodeZoneLabel = "topology.kubernetes.io/zone"

    package var reason: Reason
    /// The zones, and the hosts or nodes, in which the new member must not run.
    package var excludedZones: [String] = []
    package var excludedHosts: [String] = []

    package init(_ reason: Reason) { self.reason = reason }

    /// Nil if the operation is not a planned replacement.
    package init?(details: [String: String]) {
        func lines(_ key: String) -> [String] { (details[key] ?? "").split(separator: "\n").map(String.init) }
        guard let reason = details["move"].flatMap({ Reason(rawValue: $0) }) else { return nil }
        self.reason = reason
        self.excludedZones = lines("excludedZones")
        self.excludedHosts = lines("excludedHosts")
    }

    package var details: [String: String] {
        [
            "move": self.reason.rawValue, "excludedZones": self.excludedZones.joined(separator: "\n"),
            "excludedHosts": self.excludedHosts.joined(separator: "\n"),
        ].filter { !$0.value.isEmpty }
    }

    package func allows(host: String?, zone: String?) -> Bool {
        !self.excludedHosts.contains { $0 == host } && !self.excludedZones.contains { $0 == zone }
    }
}
