internal import Platform

/// What clients have set in one version of an object, without the status and what the cluster assigns. It holds no value.
package struct ObjectContent: Sendable {
    /// Equal for equal content, within one process. A value that cannot be decoded is compared byte for byte.
    private let digest: Int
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
    }

    package func isSame(as other: ObjectContent) -> Bool { self.digest == other.digest }

    /// For a record of a Helm release: whether `helm uninstall` has marked it. Helm does not upgrade such a release.
    package var isUninstalled: Bool { ["uninstalling", "uninstalled"].contains(self.labels?["status"]) }
}
