internal import ClusterState
internal import Planning
package import Platform
package import Resources
package import StateStore
internal import Workers

/// Tells what would be done for clusters, those that are there and those that are only thought of. It can look, and has nothing
/// to write with.
package struct ClusterPlans: Sendable {
    let objects: ObjectReader
    var observer: any ClusterObserver
    private let clock: any WallClock
    private let baseDirectory: String
    private let zones: @Sendable (String) -> ZoneRules?

    /// - Parameters:
    ///   - baseDirectory: See ``ClusterReconciler``.
    ///   - zones: The rules of a time zone, by IANA name.
    package init(
        objects: ObjectReader, observer: any ClusterObserver, clock: any WallClock, baseDirectory: String,
        zones: @escaping @Sendable (String) -> ZoneRules?
    ) {
        self.objects = objects
        self.observer = observer
        self.clock = clock
        self.baseDirectory = baseDirectory
        self.zones = zones
    }

    /// - Parameters:
    ///   - cluster: As it is stored, or as it would be.
    ///   - proposed: Another spec to plan for: what a file says of the cluster is not asked about then.
    package func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec? = nil) async throws -> Plan {
        var warnings: [String] = []
        let inForce = cluster.effective.spec
        var cluster = cluster
        if let proposed {
            cluster.spec = proposed
            cluster.metadata.annotations[SpecFileNote.annotation] = nil
        }
        var input = try await self.input(for: cluster)
        input.observed.engineRefusal = await self.observer.engineRefusal(of: cluster)
        input.observed.copies = await self.observer.backupLister?.copies(input.cluster, false) ?? []
        let finder = self.observer.backupLister?.orphanFinder(input.cluster)
        input.observed.orphanSearch = await finder?.search(for: input.cluster, input.observed, waitingAtMost: .seconds(10)) {
            [objects] in try await objects.list(EtcdCluster.self).items
        }
        if cluster.sharesPolicy, cluster.status.backup.policy?.shared.id.isEmpty == false {
            if input.cluster.spec.policyValues != inForce.policyValues {
                warnings.append("This changes the backup policy that the cluster's hosts share.")
            }
            warnings += cluster.policyDifferences.map { "The shared policy stays in force: \($0)." }
        }
        var plan = Planner.plan(input)
        plan.summary = ([plan.summary] + warnings).joined(separator: " ")
        return plan
    }

    /// What `decide` would be given now.
    func input(for cluster: EtcdCluster) async throws -> DecisionInput {
        var cluster = cluster.effective
        if cluster.metadata.annotations[baseDirectoryAnnotation] == nil {
            cluster.metadata.annotations[baseDirectoryAnnotation] = self.baseDirectory
        }
        var requests = try await ClusterReconciler.listedRequests(self.objects)(cluster)
        _ = requests.removeOthers(than: cluster)
        let now = self.clock.now()
        var memory = ClusterMemory()
        memory.follow(now: now, uptime: self.clock.uptime())
        return DecisionInput(
            cluster: cluster, requests: requests, observed: await self.observer.observe(cluster), memory: memory, now: now,
            zones: cluster.spec.zones(self.zones)
        ).spreadingSchedules()
    }
}

extension EtcdClusterSpec {
    /// The rules of the time zones that it names.
    func zones(_ rules: (String) -> ZoneRules?) -> [String: ZoneRules] {
        var zones: [String: ZoneRules] = [:]
        for name in [self.backup?.timeZone, self.maintenance.defragmentation?.timeZone].compactMap(\.self) {
            zones[name] = rules(name)
        }
        return zones
    }
}
