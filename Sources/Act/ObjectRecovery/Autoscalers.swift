internal import KubernetesStorage
internal import Platform

/// The targets of HorizontalPodAutoscalers. Scaling any other object is an edit.
struct Autoscalers: Sendable {
    static let kind = "HorizontalPodAutoscaler"

    /// Namespace, kind and name; only the namespace for an autoscaler that cannot be decoded.
    private var targets: Set<[String]> = []

    mutating func add(_ key: StorageKey, value: [UInt8]) {
        let target = (try? DecodedObject(value, revision: nil))?.node["spec"]?["scaleTargetRef"]
        self.targets.insert([key.namespace] + ["kind", "name"].compactMap { target?[$0]?.string })
    }

    func mayTarget(_ object: ObjectSummary) -> Bool {
        let key = object.key
        return !self.targets.isDisjoint(with: [[key.namespace], [key.namespace, object.metadata?.kind ?? "", key.name]])
    }
}
