internal import ClusterState
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes

/// A way to make the controller ask for an action: a cluster of three, and what then happens to it. The fault begins with the
/// last step or, if there is none, with the cluster's creation.
struct RepeatStory: Sendable {
    enum Step: Sendable {
        case change(@Sendable (inout EtcdCluster) -> Void)
        case changeModel(@Sendable (inout ModelCluster) -> Void)
        case snapshot(String)
        case restore
        /// A restore whose approval is withdrawn once its data is built.
        case withdrawnRestore
        case delete
        case wait(Duration)
    }

    var name: String
    var steps: [Step]
    var spec = EtcdClusterSpec()
    var model = ModelCluster(name: Scenario.cluster)

    init(_ name: String, _ steps: [Step] = [], _ change: (inout EtcdClusterSpec) -> Void = { _ in }) {
        self.name = name
        self.steps = steps
        self.spec.replicas = 3
        change(&self.spec)
    }

    /// The switch is exhaustive, and a story that never reaches its action is a violation. So a new action cannot be left out.
    static func stories(of kind: ActionID.Kind) -> [RepeatStory] {
        switch kind {
        case .provision, .start: [Self("create")]
        case .takeOver: [.inPlaceAdoption]
        case .makeAuthority, .issueCertificates: [Self("create with TLS") { $0.tls = TLSSpec() }]
        case .changeAuthority, .removeAuthority: [.rotation]
        case .updatePeerURL: [Self("enable TLS", [.change { $0.spec.tls = TLSSpec() }])]
        case .addLearner, .promote: [Self("scale up", [.change { $0.spec.replicas = 4 }])]
        case .removeMember, .retire: [Self("scale down", [.change { $0.spec.replicas = 2 }])]
        case .clearRemoved: [.cleanup]
        case .restart: [.newOptions]
        case .moveLeader: [.newOptions, .full, Self.full.external]
        case .compact, .disarmNoSpace: [.full, Self.full.external]
        case .defragment: [.full, Self.full.external, .fragmented, Self.fragmented.external, .engineChange]
        case .takeSnapshot: [.firstSnapshot, .finalSnapshot, .checkpoint, Self.checkpoint.external]
        case .proveSnapshot: [.verification]
        case .removeSnapshots: [.retention]
        case .resolveTarget: [.bootstrapRestore]
        case .restore: [Self("restore", [.snapshot("a"), .restore])]
        case .discardStagedData: [Self("withdraw a restore", [.snapshot("a"), .withdrawnRestore])]
        case .enableAuthentication: [Self("create with users") { $0.auth = AuthSpec(rootPasswordFile: "root") }]
        case .changeRootPassword: [.newPassword]
        case .enableDowngrade: [Self("downgrade", [.change { $0.spec.engine.version = "3.5" }]) { $0.engine.version = "3.6" }]
        case .cancelDowngrade: [.unwantedDowngrade]
        case .stop, .deleteData, .forget: [Self("delete", [.delete]) { $0.deletionPolicy = .delete }]
        }
    }

    private static let newOptions = Self("new options", [.change { $0.spec.options.snapshotCount = 5_000 }])
    private static let full = Self("database full", [.changeModel { $0.fill() }])
    private static let finalSnapshot = Self("final snapshot", [.delete]) { $0.deletionPolicy = .snapshotThenDelete }

    private static let fragment = Step.changeModel { model in
        for index in model.nodes.indices { model.nodes[index].dbSize = 3 << 30 }
    }

    private static let fragmented = Self("fragmented", [Self.fragment]) {
        $0.maintenance.defragmentation = DefragmentationSpec()
    }

    private static let engineChange = Self("engine change", [Self.fragment, .change { $0.spec.engine.type = .etcd }]) {
        $0.engine.type = .native
    }

    private static let rotation = Self(
        "rotate the CA", [.change { $0.metadata.annotations[rotateAuthorityAnnotation] = $0.status.tls?.authorities.last?.id }]
    ) { $0.tls = TLSSpec() }

    private static let firstSnapshot = Self("first snapshot") { spec in
        spec.backup = BackupSpec.onRequest
        spec.backup?.archive = ArchiveSpec()
    }

    private static let checkpoint = Self("checkpoint", [.wait(.seconds(120)), .changeModel { $0.walBytes = 1 << 30 }]) { spec in
        spec.backup = BackupSpec.onRequest
        spec.backup?.archive = ArchiveSpec()
    }

    private static let verification = Self("verification", [.snapshot("a"), .wait(.seconds(86_400))]) { spec in
        spec.backup = BackupSpec.onRequest
        spec.backup?.verification = VerificationSpec(schedule: "30 3 * * *")
    }

    private static let cleanup = Self("cleanup", [.change { $0.spec.replicas = 2 }, .wait(.seconds(7200))]) {
        $0.recovery.keepRemoved = .seconds(3600)
    }

    private static let retention = Self("retention", [.snapshot("a"), .snapshot("b")]) { spec in
        spec.backup = BackupSpec.onRequest
        spec.backup?.retention.keepLast = 1
    }

    private static let bootstrapRestore = Self("create from a backup") { spec in
        spec.bootstrap = BootstrapSpec()
        spec.bootstrap?.restore = RestoreSource(from: "file:///backups/a.snapshot")
    }

    private static let newPassword = Self("new password", [.changeModel { $0.agreements[0].hasOtherPassword = true }]) {
        $0.auth = AuthSpec(rootPasswordFile: "root")
    }

    private static let unwantedDowngrade = Self(
        "unwanted downgrade", [.changeModel { $0.agreements[0].downgrade = EtcdLevel(3, 5) }]
    ) { $0.engine.version = "3.6" }

    private static var inPlaceAdoption: RepeatStory {
        var story = Self("adopt in place")
        story.model.runForeign(["etcd-1", "etcd-2", "etcd-3"])
        var adopt = AdoptSpec()
        adopt.endpoints = story.model.nodes.map(\.place.clientURL)
        adopt.clusterID = String(story.model.agreements[0].id, radix: 16)
        adopt.inPlace = true
        story.spec.bootstrap = BootstrapSpec()
        story.spec.bootstrap?.adopt = adopt
        for (index, node) in story.model.nodes.enumerated() {
            var process = FoundProcess(
                pid: node.pid ?? 0, program: "/usr/bin/etcd", version: node.release, name: node.place.name,
                dataDirectory: node.place.dataDirectory, clientURLs: [node.place.clientURL], peerURLs: [node.place.peerURL])
            process.clusterID = adopt.clusterID
            story.model.nodes[index].found = process
        }
        return story
    }

    /// The same story for a cluster that something else runs.
    private var external: RepeatStory {
        var story = self
        story.name += ", external"
        story.model.runForeign(["etcd-1", "etcd-2", "etcd-3"])
        // The model probes only the members that it counts as its own.
        for index in story.model.nodes.indices { story.model.nodes[index].isForeign = false }
        var external = ExternalSpec()
        external.endpoints = story.model.nodes.map(\.place.clientURL)
        external.quota = 2 << 30
        external.clearNoSpace = true
        story.spec.external = external
        return story
    }
}
