internal import YAML

/// What clients have set in one version of an object, without the status and what the cluster assigns. It holds no value.
package struct ObjectContent: Sendable {
    /// An entry of `metadata.managedFields`.
    private struct Manager {
        var name: String
        var time: String?
        /// Grows with the number of its fields.
        var size: Int
    }

    /// The field managers of Kubernetes' own components.
    private static let controllers: Set = [
        "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "cloud-controller-manager",
        "clusterrole-aggregation-controller", "api-priority-and-fairness-config-producer-v1",
    ]

    /// Equal for equal content, within one process. A value that cannot be decoded is compared byte for byte.
    private let digest: Int
    /// By name, operation and subresource.
    private var managers: [[String?]: Manager] = [:]
    /// Nil if the value is encrypted or malformed.
    package private(set) var labels: [String: String]?
    /// The release that Helm installed it with.
    package private(set) var release: HelmRelease?
    /// See ``DecodedObject/unknown``.
    package private(set) var unknown: [String] = []

    package init(_ value: [UInt8]) {
        guard let object = try? DecodedObject(value, revision: nil) else {
            self.digest = value.hashValue
            return
        }
        self.digest = object.cleanedForApply().node.json().hashValue
        self.unknown = object.unknown
        let metadata = object.node["metadata"]
        self.labels = Dictionary((metadata?["labels"]?.entries ?? []).map { ($0.key, $0.value.string ?? "") }) { $1 }
        let annotations = metadata?["annotations"]
        if let name = annotations?["meta.helm.sh/release-name"]?.string,
            let namespace = annotations?["meta.helm.sh/release-namespace"]?.string
        {
            self.release = HelmRelease(namespace: namespace, name: name)
        }
        for entry in object.managedFields where entry["subresource"]?.string != "status" {
            self.managers[["manager", "operation", "subresource"].map { entry[$0]?.string }] = Manager(
                name: entry["manager"]?.string ?? "", time: entry["time"]?.string, size: entry.json().count)
        }
    }

    package func isSame(as other: ObjectContent) -> Bool { self.digest == other.digest }

    /// Whether it differs from an earlier version, and not only by what Kubernetes' components wrote, such as an autoscaler.
    package func isEdited(since earlier: ObjectContent) -> Bool {
        // An entry that only lost fields to another manager shows no write.
        let written = self.managers.filter { key, now in
            earlier.managers[key].map { $0.time != now.time || $0.size < now.size } ?? true
        }
        let writers = Set(written.values.map(\.name))
        return !self.isSame(as: earlier) && (writers.isEmpty || !writers.isSubset(of: Self.controllers))
    }

    /// For a record of a Helm release: whether `helm uninstall` has marked it. Helm does not upgrade such a release.
    package var isUninstalled: Bool { ["uninstalling", "uninstalled"].contains(self.labels?["status"]) }
}
