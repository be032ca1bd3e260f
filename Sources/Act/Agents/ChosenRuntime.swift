package import Platform
package import Runtimes

/// Hands each call to the runtime of the cluster's ``RuntimeKind``.
///
/// It chooses for each call, because a spec may name another runtime until the cluster has members, and because previews,
/// drills and recovery serve clusters of every kind.
package struct ChosenRuntime: Runtime {
    private let processes: any Runtime
    private let hosts: any Runtime
    private let pods: (any Runtime)?

    /// - Parameter pods: Nil where this controller has no Kubernetes.
    package init(processes: any Runtime, hosts: any Runtime, pods: (any Runtime)?) {
        self.processes = processes
        self.hosts = hosts
        self.pods = pods
    }

    private func runtime(of cluster: RuntimeConfiguration) throws(RuntimeError) -> any Runtime {
        switch cluster.runtime {
        case .processes: return self.processes
        case .hosts: return self.hosts
        case .pods:
            guard let pods = self.pods else {
                throw RuntimeError(
                    .refused,
                    "the members of \(cluster.name) run in pods, which this controller cannot reach: start it with --kubernetes"
                )
            }
            return pods
        }
    }

    // MARK: Looking

    package func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try await self.runtime(of: cluster).checkEngine(of: cluster)
    }

    package func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.runtime(of: cluster).members(of: cluster)
    }

    package func displaced(
        _ known: [MemberLocation], of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> [MemberProcess] {
        try await self.runtime(of: cluster).displaced(known, of: cluster)
    }

    package func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] {
        try await self.runtime(of: cluster).strangers(of: cluster)
    }

    package func takenNames(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> Set<String> {
        try await self.runtime(of: cluster).takenNames(of: cluster)
    }

    package func hosts(for cluster: RuntimeConfiguration) async -> [Host] {
        await (try? self.runtime(of: cluster))?.hosts(for: cluster) ?? []
    }

    package func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? {
        await (try? self.runtime(of: cluster))?.removed(of: cluster)
    }

    package func volumes(of cluster: RuntimeConfiguration) async -> VolumeObservation? {
        await (try? self.runtime(of: cluster))?.volumes(of: cluster)
    }

    /// Of clusters in pods nothing is kept beside members: it is in Kubernetes.
    package func records(below directories: [String]) async throws(RuntimeError) -> [KeptRecord] {
        try await self.processes.records(below: directories) + (try await self.hosts.records(below: directories))
    }

    package func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        try await self.runtime(of: cluster).found(for: cluster)
    }

    package func clientNames(of member: String, of cluster: RuntimeConfiguration) -> [String] {
        (try? self.runtime(of: cluster))?.clientNames(of: member, of: cluster) ?? []
    }

    // MARK: Acting

    package func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.runtime(of: cluster).tend(cluster)
    }

    package func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation {
        try await self.runtime(of: cluster).provision(member, of: cluster, on: host, security: security)
    }

    package func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation {
        try await self.runtime(of: cluster).takeOver(process, as: member, of: cluster)
    }

    package func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) {
        try await self.runtime(of: cluster).secure(member, of: cluster, with: certificates)
    }

    package func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess {
        try await self.runtime(of: cluster).start(member, of: cluster, with: options)
    }

    package func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        try await self.runtime(of: cluster).stop(member, of: cluster, grace: grace)
    }

    package func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String?
    {
        try await self.runtime(of: cluster).retire(member, of: cluster, label: label)
    }

    package func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try await self.runtime(of: cluster).clearRemoved(paths, of: cluster)
    }

    package func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try await self.runtime(of: cluster).deleteData(of: cluster)
    }

    package func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) {
        // A runtime that this controller does not have holds nothing for it.
        try await (try? self.runtime(of: cluster))?.release(cluster)
    }

    package func completed(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async -> ClusterRecord? {
        await (try? self.runtime(of: cluster))?.completed(record.managedByThisProcess, of: cluster)
    }

    package func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try await self.runtime(of: cluster).keep(record, of: cluster)
    }

    package func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? {
        try await self.runtime(of: cluster).needsData(member, of: cluster, from: origin)
    }

    package func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) {
        try await self.runtime(of: cluster).fill(member, of: cluster, from: origin, with: directory, report: report)
    }
}

extension ChosenRuntime: NamespacedRuntime {
    package func isLostWithNamespace(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> Bool {
        guard cluster.runtime == .pods, let pods = self.pods as? any NamespacedRuntime else { return false }
        return try await pods.isLostWithNamespace(cluster)
    }
}

extension ChosenRuntime: RemoteRuntime {
    package func keyHash(
        of member: String, in cluster: RuntimeConfiguration, timeout: Duration
    ) async throws(RuntimeError) -> String? {
        try await (self.runtime(of: cluster) as? any RemoteRuntime)?.keyHash(of: member, in: cluster, timeout: timeout)
    }
}
