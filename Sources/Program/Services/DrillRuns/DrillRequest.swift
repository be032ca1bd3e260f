internal import Client
package import Platform
package import Resources

/// The cluster and the steps of a drill, from the command line.
package struct DrillRequest: Sendable {
    package var spec: EtcdDrillSpec
    /// The cluster's spec, where a file has it; else a controller is asked.
    package var cluster: EtcdCluster?
    /// The namespace of the drill in a file, unless that is `default`.
    package var namespace: String?

    package init(spec: EtcdDrillSpec, cluster: EtcdCluster? = nil, namespace: String? = nil) {
        self.spec = spec
        self.cluster = cluster
        self.namespace = namespace
    }

    /// - Parameters:
    ///   - words: Scenarios, and at most one name of a cluster.
    ///   - files: With specs of clusters and at most one drill.
    package static func read(words: [String], files: [String], isRecursive: Bool = false) throws(CommandError) -> DrillRequest {
        let read = ManifestFiles.read(files, isRecursive: isRecursive)
        guard read.errors.isEmpty else { throw CommandError(.usage, read.errors.joined(separator: "\n")) }
        let steps = words.compactMap { DrillScenario(rawValue: $0) }
        let names = words.filter { DrillScenario(rawValue: $0) == nil }
        let clusters = read.objects.compactMap { $0 as? EtcdCluster }
        let drills = read.objects.compactMap { $0 as? EtcdDrill }
        guard names.count < 2 else {
            throw CommandError(
                .usage,
                "a drill takes one cluster, and \(names.joined(separator: " and ")) are not scenarios: quorate drill --list")
        }
        guard drills.count < 2 else {
            throw CommandError(.usage, "the files have \(drills.count) drills; run one at a time")
        }
        let name = names.first ?? drills.first?.spec.clusterRef ?? (clusters.count == 1 ? clusters[0].metadata.name : nil)
        let found = clusters.map(\.metadata.name).joined(separator: ", ")
        guard let name else {
            throw CommandError(
                .usage,
                clusters.isEmpty ? "name the cluster: quorate drill SCENARIO CLUSTER" : "name one of the clusters: \(found)")
        }
        var spec = drills.first?.spec ?? EtcdDrillSpec(clusterRef: name, steps: [])
        spec.clusterRef = name
        if !steps.isEmpty { spec.steps = steps }
        guard !spec.steps.isEmpty else {
            throw CommandError(
                .usage,
                "name a scenario: \(DrillScenario.allCases.map(\.rawValue).joined(separator: ", ")); --list explains them")
        }
        let cluster = clusters.first { $0.metadata.name == name }
        if cluster == nil, !clusters.isEmpty {
            throw CommandError(
                .usage,
                "the files have no cluster \"\(name)\", only \(found); if \"\(name)\" is meant as a scenario, see --list")
        }
        let namespace = drills.first?.metadata.namespace
        return DrillRequest(spec: spec, cluster: cluster, namespace: namespace == "default" ? nil : namespace)
    }
}
