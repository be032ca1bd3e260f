@_exported public import AdmissionRules
@_exported public import BackupAccess
@_exported public import BackupJobs
public import Backups
@_exported public import ClusterObservation
@_exported public import ClusterOperator
@_exported public import ClusterState
public import ControllerRuntime
public import EtcdAPI
public import Logging
@_exported public import MemberAccess
@_exported public import Planning
public import Platform
public import Resources
public import Runtimes
@_exported public import StateStore
@_exported public import WALArchive

@_exported public import struct Backups.ArchiveObservation
@_exported public import struct Backups.LostLog
@_exported public import struct Backups.SpooledLog

// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "ClusterObserver") public typealias Eyes = ClusterObserver
@available(*, deprecated, renamed: "ActionExecutor") public typealias Hands = ActionExecutor
@available(*, deprecated, renamed: "LiveObserver") public typealias LiveEyes = LiveObserver
@available(*, deprecated, renamed: "LiveExecutor") public typealias LiveHands = LiveExecutor
@available(*, deprecated, renamed: "StalenessReportingStore") public typealias ToldStore = StalenessReportingStore

extension LiveExecutor {
    @available(*, deprecated, message: "omit examine, which is never called: the executor reads snapshot files from disk")
    public init(
        runtime: any Runtime, connector: any EtcdConnector, store: @escaping @Sendable (BackupLocation) -> any SnapshotStore,
        examine: @escaping @Sendable (String) async throws -> SnapshotManifest, archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        metrics: (any MetricsReader)? = nil
    ) {
        self.init(
            runtime: runtime, connector: connector, store: store, archives: archives, authorities: authorities, clock: clock,
            disk: disk, metrics: metrics)
    }
}

extension ClusterController {
    @available(*, deprecated, renamed: "init(client:executor:clock:baseDirectory:zones:metrics:log:)")
    public convenience init(
        client: any StoreClient, hands: any ActionExecutor, clock: any WallClock, baseDirectory: String,
        zones: @escaping @Sendable (String) -> ZoneRules?, metrics: ControllerMetrics, log: Logger
    ) {
        self.init(
            client: client, executor: hands, clock: clock, baseDirectory: baseDirectory, zones: zones, metrics: metrics,
            log: log)
    }
}

extension ClusterReconciler {
    @available(*, deprecated, renamed: "init(objects:executor:clock:baseDirectory:requests:zones:mayAct:log:)")
    public convenience init(
        objects: ObjectStore, hands: any ActionExecutor, clock: any WallClock, baseDirectory: String,
        requests: @escaping RequestSource, zones: @escaping @Sendable (String) -> ZoneRules?,
        mayAct: @escaping @Sendable () -> Bool, log: Logger
    ) {
        self.init(
            objects: objects, executor: hands, clock: clock, baseDirectory: baseDirectory, requests: requests, zones: zones,
            mayAct: mayAct, log: log)
    }
}

extension ClusterPlans {
    @available(*, deprecated, renamed: "init(objects:observer:clock:baseDirectory:zones:)")
    public init(
        objects: ObjectReader, eyes: any ClusterObserver, clock: any WallClock, baseDirectory: String,
        zones: @escaping @Sendable (String) -> ZoneRules?
    ) {
        self.init(objects: objects, observer: eyes, clock: clock, baseDirectory: baseDirectory, zones: zones)
    }
}

extension EtcdClusterStatus {
    @available(*, deprecated, renamed: "withoutMeasurements")
    public var withoutFigures: EtcdClusterStatus { self.withoutMeasurements }

    @available(*, deprecated, renamed: "messages")
    public var words: [String] { self.messages }
}
