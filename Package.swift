// swift-tools-version: 6.2
import PackageDescription

// docs/internals/architecture.md says what each module is for. A module's directory is Sources/LAYER/NAME or Tests/LAYER/NAME.

/// Leaves out everything that needs NIO or BoringSSL, so that `scripts/test core` builds quickly.
let isCore = Context.environment["QUORATE_CORE"] != nil

/// The modules of each layer, and what they import.
let sources: KeyValuePairs<String, [Module]> = [
    "Base": [
        Module("EtcdWire"),
        Module("Digests", isCore ? "" : "Crypto"),
        Module("Platform", "CPlatform"),
        Module("YAML", "CLibYAML"),
        Module("Codecs", "CZlib CZstd Platform", isCore ? "" : "Crypto"),
        Module("Domain", "Platform YAML"),
        Module("Schedules", "Platform"),
        Module("HelperPrograms"),
        Module("HTTPClients", "Platform AsyncHTTPClient NIOCore"),
        Module("Certificates", "Platform Crypto CryptoExtras NIOCore NIOPosix NIOSSL NIOTLS SwiftASN1 X509"),
        Module("HTTPServer", "Certificates Digests Platform NIOCore NIOHPACK NIOHTTP1 NIOPosix NIOSSL NIOWebSocket"),
    ],
    "Etcd": [
        Module("EtcdAPI", "EtcdWire"),
        Module("Raft", "EtcdWire"),
        Module("Bolt", "CPlatform EtcdWire Platform"),
        Module("Gateway", "EtcdWire Platform"),
        Module("WriteAheadLog", "EtcdWire Platform"),
        Module("Store", "Bolt EtcdWire Platform YAML"),
        Module("EtcdClient", "Certificates EtcdAPI EtcdWire Platform NIOCore NIOHPACK NIOHTTP2 NIOPosix"),
        Module("MemberCore", "Bolt Digests Domain EtcdWire MemberConfig Platform Raft Store WriteAheadLog YAML"),
        Module(
            "Member",
            "Bolt Certificates Digests Domain EtcdWire Gateway HTTPServer MemberCore Platform Store WriteAheadLog NIOCore",
            "NIOHTTP1 NIOPosix NIOSSL"),
        Module("MemberConfig", "Domain Platform YAML"),
    ],
    "Backup": [
        Module("KubernetesStorage", "EtcdWire Platform YAML"),
        Module("KineTable", "CSQLite Platform"),
        Module("Backups", "Codecs Digests Domain EtcdWire Platform YAML"),
        Module("S3", "Backups HelperPrograms Platform YAML Crypto"),
        Module("WALArchive", "Backups Codecs Digests EtcdAPI EtcdWire KubernetesStorage Platform WriteAheadLog YAML"),
        Module(
            "BackupClients",
            "Backups Certificates HTTPClients HelperPrograms Platform S3 WALArchive AsyncHTTPClient NIOCore NIOHTTP1 NIOPosix",
            "NIOSSL"),
        Module(
            "Recovery",
            "Backups Bolt Digests Domain EtcdWire KineTable KubernetesStorage Platform Store WALArchive WriteAheadLog YAML"),
        Module(
            "ExternalBackups", "Backups Codecs Digests Domain EtcdWire KubernetesStorage Platform YAML",
            isCore ? "" : "Crypto CryptoExtras"),
    ],
    "Runtimes": [
        Module("Runtimes", "Backups CPlatform Domain MemberConfig Platform")
    ],
    "Controller": [
        Module("FieldSchema", "Codecs Domain Platform Schedules YAML"),
        Module("Resources", "Codecs Domain FieldSchema Platform Schedules YAML"),
        Module("ClusterState", "Backups Codecs Domain EtcdAPI EtcdWire Platform Resources Runtimes YAML"),
        Module("ClusterModel", "Backups ClusterState Domain EtcdWire Platform Resources Runtimes"),
        Module("Detectors", "ClusterState Domain Platform Resources"),
        Module("BackupHealth", "Backups ClusterState Domain Platform Resources"),
        Module(
            "Planning",
            "BackupHealth Backups ClusterModel ClusterState Detectors Domain EtcdWire PlanningCore Platform Resources",
            "Runtimes"),
        Module(
            "ObjectRecovery",
            "Backups ClusterState Digests Domain EtcdAPI EtcdWire ExternalBackups KubernetesStorage Platform Recovery",
            "Resources Runtimes WALArchive YAML"),
        Module("WarmReplica", "Backups ControllerRuntime EtcdWire Platform Recovery Resources WALArchive"),
        Module("PlanningCore", "Backups ClusterState Detectors Domain EtcdWire Platform Resources Runtimes"),
        Module("Monitoring", "BackupHealth Detectors Resources YAML"),
        Module("ControllerRuntime", "EtcdAPI EtcdWire Platform Logging"),
        Module("EmbeddedStore", "Bolt EtcdAPI EtcdWire Platform Store WriteAheadLog DequeModule"),
        Module(
            "ClusterOperator",
            "AdmissionRules BackupAccess BackupJobs Backups ClusterObservation ClusterState Codecs ControllerRuntime EtcdAPI",
            "EtcdWire ExternalBackups ExternalClusters MemberAccess ObjectRecovery Planning PlanningCore Platform Recovery",
            "RequestHistory Resources Restores Runtimes StateStore WALArchive WarmReplica Logging"),
        Module(
            "PKI",
            "Certificates ClusterState ControllerRuntime EtcdAPI MemberAccess Platform Resources Runtimes StateStore"),
        Module(
            "DisasterRecovery",
            "AdmissionRules Agents BackupAccess BackupJobs Backups Certificates ClusterState ControllerRuntime Domain EtcdAPI",
            "PKI Platform Resources Runtimes StateStore"),
        Module(
            "APIServer", "AdmissionRules Certificates ClusterOperator ClusterState ControllerRuntime Domain EtcdAPI EtcdWire",
            "ExternalBackups HTTPServer MemberAccess ObjectRecovery Planning Platform Resources Runtimes StateStore YAML",
            "Logging NIOCore NIOHTTP1 NIOPosix ServiceLifecycle"),
        Module("MemberAccess", "Backups ClusterState Domain EtcdAPI EtcdWire Platform Resources Runtimes StateStore"),
        Module("StateStore", "ControllerRuntime EtcdAPI EtcdWire Platform Resources Runtimes Logging"),
        Module(
            "Agents",
            "Backups Certificates ClusterState ControllerRuntime Domain EtcdAPI HTTPClients HTTPServer Platform Recovery",
            "Resources Runtimes StateStore AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOPosix NIOSSL ServiceLifecycle"),
        Module(
            "ExternalClusters",
            "BackupAccess Backups ClusterState Codecs ControllerRuntime EtcdWire ExternalBackups Platform Resources"),
        Module(
            "BackupAccess",
            "Backups ClusterState Codecs ControllerRuntime Domain ExternalBackups Platform Recovery Resources Runtimes",
            "StateStore WALArchive"),
        Module("RequestHistory", "ControllerRuntime Planning Platform Resources StateStore Logging"),
        Module(
            "BackupJobs",
            "BackupAccess Backups ClusterState Codecs ControllerRuntime Domain EtcdAPI EtcdWire ExternalBackups",
            "MemberAccess ObjectRecovery PlanningCore Platform Recovery Resources Runtimes StateStore WALArchive WarmReplica",
            "YAML"),
        Module("AdmissionRules", "BackupAccess Backups ClusterState Codecs Domain Planning Platform Resources Runtimes"),
        Module(
            "Restores",
            "BackupAccess Backups ClusterState ControllerRuntime Domain EtcdWire Platform Recovery Resources Runtimes",
            "WALArchive WarmReplica"),
        Module(
            "ClusterObservation",
            "BackupAccess Backups ClusterState ControllerRuntime Detectors Domain EtcdAPI EtcdWire ExternalBackups",
            "ExternalClusters MemberAccess Planning Platform Resources Runtimes StateStore WALArchive"),
    ],
    "Kubernetes": [
        Module("ManifestGenerator", "Resources YAML"),
        Module(
            "KubernetesClient",
            "Certificates Domain HTTPClients HelperPrograms Platform YAML AsyncHTTPClient NIOCore NIOHTTP1 NIOPosix NIOSSL"
        ),
        Module(
            "KubernetesOperator",
            "APIServer AdmissionRules Agents Backups Certificates ClusterOperator ClusterState ControllerRuntime Digests",
            "Domain EtcdAPI EtcdWire KubernetesClient MemberAccess PKI Planning Platform Resources Runtimes S3 StateStore",
            "ManifestGenerator YAML Logging NIOCore NIOPosix"),
    ],
    "Testing": [
        Module("Linearizability", "EtcdWire"),
        Module(
            "Simulation",
            "Bolt ClusterOperator ClusterState ControllerRuntime Digests Domain EtcdAPI EtcdWire Linearizability MemberCore",
            "Planning Platform Raft Resources Runtimes Store WALArchive Logging"),
    ],
    "CLI": [
        Module("Pages", "CPages"),
        Module("ServiceSupport", "Platform YAML Logging ServiceLifecycle"),
        Module("Drills", "Domain EtcdAPI EtcdWire Linearizability Platform Resources YAML"),
        Module("Rendering", "Backups Domain Drills EtcdWire ObjectRecovery Platform Recovery Resources YAML ArgumentParser"),
        Module(
            "Adoption",
            "ClusterObservation ClusterState Domain EtcdAPI EtcdWire Planning Platform Rendering Resources Runtimes YAML"),
        Module(
            "ControlPlane",
            "Backups Certificates ClusterState Codecs Domain ExternalBackups HelperPrograms KubernetesStorage Platform",
            "Resources YAML"),
        Module(
            "ControllerService",
            "APIClient APIServer Agents BackupClients Backups CMalloc Certificates ClusterObservation ClusterOperator",
            "ControllerRuntime DisasterRecovery Domain EmbeddedStore EtcdAPI EtcdClient HTTPClients KubernetesClient",
            "KubernetesOperator MemberAccess PKI Platform Recovery Rendering Resources Runtimes ServiceSupport StateStore",
            "WALArchive YAML AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOSSL ServiceLifecycle UnixSignals"),
        Module(
            "APIClient", "Backups Certificates Domain EtcdAPI HTTPClients KubernetesClient Platform Rendering Resources YAML",
            "ArgumentParser AsyncHTTPClient NIOCore NIOHTTP1 NIOPosix NIOSSL UnixSignals"),
        Module(
            "DrillRuns",
            "APIClient APIServer BackupAccess BackupClients Backups Certificates ClusterOperator ClusterState ControlPlane",
            "ControllerRuntime ControllerService Domain Drills EtcdAPI EtcdClient EtcdWire ExternalBackups HTTPClients",
            "KubernetesStorage MemberAccess OfflineBackups Pages Platform Recovery Rendering Resources Runtimes",
            "ServiceSupport StateStore YAML AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOPosix NIOSSL"),
        Module(
            "OfflineBackups",
            "BackupHealth Backups ClusterState Codecs ControlPlane Domain ExternalBackups Platform Recovery Rendering",
            "Resources WALArchive YAML"),
        Module(
            "SupportBundle",
            "APIClient CZlib Domain Platform Rendering Resources Runtimes StateStore YAML AsyncHTTPClient NIOCore NIOHTTP1"),
        Module(
            "DashboardServer",
            "APIClient Domain DrillRuns HTTPServer Pages Platform Resources YAML NIOCore NIOHTTP1 NIOPosix ServiceLifecycle"),
        Module(
            "DirectAccess",
            "APIClient Adoption Certificates ClusterObservation ClusterState Codecs ControlPlane ControllerService Domain",
            "EtcdAPI EtcdClient EtcdWire ExternalBackups ExternalClusters KubernetesStorage ObjectRecovery OfflineBackups PKI",
            "Planning Platform Rendering Resources Runtimes WALArchive YAML ArgumentParser NIOCore NIOPosix"),
        Module(
            "MemberService", "Domain HTTPServer Member MemberCore Platform Rendering ServiceSupport Logging UnixSignals"),
        Module(
            "Commands", "APIClient APIServer AdmissionRules Adoption Agents BackupClients Backups Certificates ClusterOperator",
            "ClusterState Codecs ControlPlane ControllerService DashboardServer DirectAccess Domain DrillRuns Drills EtcdAPI",
            "ExternalBackups ExternalClusters HTTPServer KubernetesClient KubernetesOperator KubernetesStorage MemberCore",
            "MemberService ObjectRecovery OfflineBackups Planning Platform Recovery Rendering Resources Runtimes",
            "ServiceSupport Simulation SupportBundle YAML ArgumentParser"),
        Module("quorate", "Commands EtcdWire Platform"),
    ],
]

/// Test targets, and the modules that they share.
let tests: KeyValuePairs<String, [Module]> = [
    "Base": [
        Module("CertificatesTests", "Certificates Platform NIOCore NIOSSL"),
        Module("CodecsTests", "Codecs Platform TestSupport"),
        Module("DigestsTests", "Digests"),
        Module("DomainTests", "Domain Platform TestSupport"),
        Module("EtcdWireTests", "EtcdWire Platform"),
        Module("HTTPServerTests", "Certificates HTTPServer Platform TestSupport NIOCore NIOHPACK NIOHTTP1 NIOPosix"),
        Module("PlatformTests", "Platform TestSupport"),
        Module("SchedulesTests", "Platform Schedules"),
        Module("YAMLTests", "YAML"),
        Module("HelperProgramsTests", "HelperPrograms"),
    ],
    "Etcd": [
        Module("BoltTests", "Bolt Platform TestSupport"),
        Module("ChaosTests", "EtcdAPI EtcdClient EtcdWire Linearizability Platform TestSupport"),
        Module("EtcdClientTests", "EtcdAPI EtcdClient EtcdWire Platform TestSupport NIOCore NIOHPACK NIOPosix"),
        Module("GatewayTests", "EtcdWire Gateway Platform", exclude: ["Answers"]),
        Module("MemberCoreTests", "Bolt Domain EtcdWire MemberConfig MemberCore Platform Raft Store WriteAheadLog"),
        Module(
            "MemberTests",
            "Bolt Certificates Domain EtcdAPI EtcdClient EtcdWire Gateway HTTPServer Member MemberConfig MemberCore Platform",
            "Recovery Store TestSupport WriteAheadLog NIOCore NIOHTTP1 NIOPosix SwiftASN1 X509"),
        Module("PeerTests", "Domain EtcdWire Member MemberCore Platform Store TestSupport"),
        Module("RaftTests", "EtcdWire Raft", exclude: ["Scenarios"]),
        Module("RealClusterTests", "EtcdWire Linearizability Platform TestSupport YAML"),
        Module(
            "StoreTests", "Bolt EtcdAPI EtcdWire Platform Store TestSupport WriteAheadLog", isCore ? "" : "EtcdClient",
            exclude: isCore ? ["DifferentialTests.swift", "ReplayTests.swift", "ReplayWorkload.swift"] : []),
        Module("WriteAheadLogTests", "EtcdWire Platform TestSupport WriteAheadLog"),
        Module("MemberConfigTests", "MemberConfig Platform"),
        Module("EtcdAPITests", "EtcdAPI"),
    ],
    "Backup": [
        Module("KubernetesStorageTests", "KubernetesStorage Mutations Platform YAML", exclude: ["Served"]),
        Module("FakeBackupStore", "Backups Platform"),
        Module("BackupsTests", "Backups Digests Domain FakeBackupStore Platform WALArchive"),
        Module("KineTableTests", "Bolt CSQLite Domain EtcdWire KineTable Platform Recovery TestSupport"),
        Module(
            "RecoveryTests",
            "BackupHealth Backups Bolt ClusterState Codecs Digests Domain EtcdWire ExternalBackups FakeBackupStore Mutations",
            "Planning Platform Recovery Resources Store TestSupport WALArchive WriteAheadLog YAML"),
        Module(
            "ExternalArchiveTests",
            "Backups Bolt Domain EtcdAPI EtcdClient EtcdWire Platform Recovery Store TestSupport WALArchive"),
        Module("ExternalBackupsTests", "Backups Codecs ExternalBackups FakeBackupStore Platform TestSupport"),
        Module("S3Tests", "Backups Platform S3 TestSupport"),
        Module("BackupClientsTests", "BackupClients Backups HTTPClients Platform S3 TestSupport"),
        Module(
            "WALArchiveTests",
            "BackupAccess Backups ClusterModel ClusterOperator ClusterState Codecs Domain EtcdAPI EtcdWire ExecutorFixtures",
            "FakeBackupStore Planning PlanningCore PlanningTestSupport Platform Recovery Resources Runtimes TestSupport",
            "WALArchive WriteAheadLog"),
    ],
    "Runtimes": [
        Module("RuntimesTests", "Domain Platform Runtimes TestSupport")
    ],
    "Controller": [
        Module("ControllerTestSupport", "EtcdAPI EtcdWire Logging"),
        Module(
            "APIServerTests",
            "APIServer ClusterOperator ClusterState ControllerRuntime ControllerTestSupport Domain EmbeddedStore EtcdAPI",
            "EtcdWire Platform Resources StateStore TestSupport YAML AsyncHTTPClient Logging NIOCore NIOHTTP1",
            "ServiceLifecycle"),
        Module("BackupHealthTests", "BackupHealth Backups ClusterState Domain Planning Platform Resources"),
        Module("ControllerRuntimeTests", "ControllerRuntime EmbeddedStore EtcdAPI EtcdWire Platform TestSupport Logging"),
        Module("EmbeddedStoreTests", "Bolt EmbeddedStore EtcdAPI EtcdWire Platform Store TestSupport"),
        Module("MonitoringTests", "Monitoring Planning Platform Resources TestSupport YAML", exclude: ["Rules"]),
        Module(
            "ClusterOperatorTests",
            "BackupAccess BackupJobs Backups CSQLite ClusterModel ClusterObservation ClusterOperator ClusterState Codecs",
            "ControllerRuntime Detectors Digests Domain EmbeddedStore EtcdAPI EtcdWire ExecutorFixtures FakeBackupStore",
            "KubernetesStorage ObjectRecovery Planning PlanningTestSupport Platform Recovery Resources Restores Runtimes",
            "StateStore TestSupport WALArchive WriteAheadLog Logging"),
        Module(
            "ObjectRecoveryTests",
            "Domain EmbeddedStore EtcdAPI EtcdWire ExternalBackups KubernetesStorage ObjectRecovery Platform Recovery",
            "Resources TestSupport WriteAheadLog YAML"),
        Module("FieldSchemaTests", "FieldSchema YAML"),
        Module("ClusterStateTests", "Backups ClusterState Platform Resources TestSupport"),
        Module("DetectorsTests", "ClusterState Detectors Platform Resources"),
        Module("PlanningTestSupport", "Backups ClusterState EtcdWire Planning Platform Resources Runtimes"),
        Module(
            "PlanningCoreTests",
            "Backups ClusterModel ClusterState Domain EtcdAPI Planning PlanningCore PlanningTestSupport Platform Resources",
            "Runtimes"),
        Module(
            "BackupPlanningTests",
            "BackupHealth Backups ClusterModel ClusterState Domain EtcdWire FakeBackupStore Planning PlanningCore",
            "PlanningTestSupport Platform Recovery Resources Runtimes"),
        Module(
            "PlanningTests",
            "BackupJobs Backups ClusterModel ClusterState Detectors Domain EtcdWire Planning PlanningCore PlanningTestSupport",
            "Platform Resources Runtimes TestSupport WALArchive WriteAheadLog"),
        Module("ResourcesTests", "Domain ManifestGenerator Platform Resources YAML"),
        Module(
            "AgentsTests",
            "Agents Certificates ControllerRuntime Domain EmbeddedStore Platform Resources Runtimes TestSupport Logging"),
        Module(
            "ExecutorFixtures",
            "BackupAccess BackupJobs Backups Bolt ClusterObservation ClusterOperator ClusterState Codecs Digests Domain",
            "EmbeddedStore EtcdAPI EtcdWire FakeBackupStore Planning PlanningTestSupport Platform Recovery Resources Runtimes",
            "Store TestSupport WALArchive WriteAheadLog"),
        Module("AdmissionRulesTests", "AdmissionRules ClusterState Domain Platform Resources Runtimes TestSupport"),
        Module(
            "BackupJobsTests",
            "BackupJobs Backups ClusterOperator ClusterState Codecs ControllerRuntime Domain EtcdWire ExecutorFixtures",
            "FakeBackupStore Planning Platform Resources Runtimes TestSupport WALArchive WriteAheadLog"),
        Module(
            "WarmReplicaTests",
            "BackupJobs Backups ClusterOperator ClusterState ControllerRuntime Domain EtcdAPI EtcdWire ExecutorFixtures",
            "FakeBackupStore Platform Recovery Resources Runtimes Store TestSupport WarmReplica"),
        Module(
            "RequestHistoryTests",
            "ControllerRuntime EmbeddedStore Platform RequestHistory Resources StateStore TestSupport Logging"),
        Module(
            "PKITests",
            "Certificates ClusterState EmbeddedStore EtcdAPI EtcdWire MemberAccess PKI Platform Resources Runtimes",
            "StateStore TestSupport"),
        Module(
            "ExternalClustersTests",
            "Backups Codecs Domain ExternalBackups ExternalClusters FakeBackupStore Platform Resources YAML"),
        Module(
            "DisasterRecoveryTests",
            "Agents BackupClients BackupJobs Backups Certificates ClusterState ControllerRuntime DisasterRecovery Domain",
            "EmbeddedStore EtcdAPI FakeBackupStore PKI Platform Resources Runtimes S3 StateStore TestSupport Logging"),
        Module(
            "MemberAccessTests",
            "Backups ClusterModel ClusterObservation ClusterOperator ClusterState Domain EtcdAPI EtcdWire ExecutorFixtures",
            "MemberAccess Planning PlanningTestSupport Platform Resources Runtimes WALArchive"),
        Module(
            "RestoresTests",
            "Backups Bolt ClusterOperator ClusterState Domain EtcdWire ExecutorFixtures Platform Recovery Resources Restores",
            "Runtimes TestSupport WALArchive WriteAheadLog"),
        Module("StateStoreTests", "ControllerRuntime EmbeddedStore Platform Resources StateStore TestSupport"),
        Module(
            "BackupAccessTests",
            "AdmissionRules BackupAccess Backups ClusterModel ClusterState ControllerRuntime Domain Planning PlanningCore",
            "PlanningTestSupport Platform Recovery Resources Runtimes TestSupport WALArchive"),
        Module(
            "ClusterObservationTests",
            "BackupJobs Backups ClusterModel ClusterObservation ClusterOperator ClusterState ControllerRuntime Detectors Domain",
            "EtcdAPI EtcdWire ExecutorFixtures MemberAccess Planning PlanningCore PlanningTestSupport Platform Resources",
            "Runtimes TestSupport WALArchive"),
    ],
    "Kubernetes": [
        Module("FakeKubernetes", "KubernetesClient Platform YAML"),
        Module(
            "KubernetesClientTests",
            "Certificates FakeKubernetes KubernetesClient Platform TestSupport YAML NIOCore NIOHTTP1 NIOPosix"),
        Module(
            "KubernetesOperatorTests",
            "APIServer AdmissionRules Agents Backups Certificates ClusterOperator ClusterState ControllerRuntime",
            "ControllerTestSupport Domain EmbeddedStore EtcdAPI EtcdWire FakeKubernetes KubernetesClient KubernetesOperator",
            "ManifestGenerator MemberAccess PKI Planning Platform Resources Runtimes StateStore TestSupport YAML Logging",
            exclude: ["Stored"]),
    ],
    "Testing": [
        Module(
            "Mutations", "Backups Bolt Codecs Digests EtcdWire HTTPServer KubernetesStorage Platform Recovery Store WALArchive",
            "WriteAheadLog YAML"),
        Module("TestSupport", "Platform"),
        Module("LinearizabilityTests", "EtcdWire Linearizability Platform Store", exclude: ["Histories"]),
        Module("SimulationTests", "ClusterState ControllerRuntime Domain Platform Resources Simulation TestSupport"),
    ],
    "CLI": [
        Module("AdoptionTests", "Adoption CLITestSupport Domain EtcdAPI EtcdWire Resources Runtimes"),
        Module("CLITestSupport", "Domain EtcdAPI EtcdWire Platform Rendering Resources"),
        Module(
            "OfflineBackupsTests",
            "BackupHealth Backups ClusterModel ClusterState Domain OfflineBackups Planning PlanningCore PlanningTestSupport",
            "Platform Recovery Rendering Resources Runtimes TestSupport YAML"),
        Module("RenderingTests", "CLITestSupport Domain Platform Rendering Resources"),
        Module("SupportBundleTests", "CLITestSupport Domain Platform Resources SupportBundle TestSupport YAML"),
        Module("APIClientTests", "APIClient CLITestSupport Domain Platform Resources"),
        Module(
            "ControllerServiceTests",
            "CLITestSupport ClusterOperator ControllerRuntime ControllerService Domain Platform Resources ServiceSupport",
            "TestSupport YAML Logging"),
        Module("DashboardServerTests", "APIClient CLITestSupport DashboardServer Domain Resources YAML"),
        Module("DrillRunsTests", "CLITestSupport Domain DrillRuns Drills Platform Resources"),
        Module("DirectAccessTests", "DirectAccess Domain Platform Resources ArgumentParser"),
        Module(
            "CommandsTests",
            "APIClient APIServer Adoption Backups CLITestSupport Certificates ClusterObservation ClusterState Commands",
            "ControllerRuntime ControllerService DashboardServer DisasterRecovery Domain EmbeddedStore EtcdAPI EtcdClient",
            "EtcdWire FakeKubernetes HTTPServer KubernetesClient KubernetesOperator OfflineBackups PKI Platform Recovery",
            "Rendering Resources Runtimes SupportBundle TestSupport YAML ArgumentParser Logging NIOCore NIOHTTP1 NIOPosix"),
        Module(
            "ControlPlaneTests",
            "Backups Certificates Codecs ControlPlane Domain ExternalBackups FakeBackupStore Platform Resources YAML"),
        Module("DrillsTests", "Domain Drills EtcdAPI EtcdWire Linearizability Platform Resources TestSupport YAML"),
        Module("PagesTests", "Drills Pages Platform Resources TestSupport YAML"),
    ],
    "Project": [
        Module(
            "EndToEndTests",
            "BackupClients Backups ControllerRuntime Domain EtcdAPI EtcdClient EtcdWire ExternalBackups FakeKubernetes HTTPServer",
            "KubernetesClient Platform Resources StateStore TestSupport YAML AsyncHTTPClient Logging NIOCore NIOHTTP1",
            "NIOPosix",
            exclude: ["Stored", "ControlPlane/host.sh"]),
        Module("TidyTests"),
    ],
]

let cTargets: [Target] = [
    .target(name: "CPlatform", path: "Sources/Base/CPlatform", linkerSettings: [.linkedLibrary("crypt")]),
    .target(name: "CPages", path: "Sources/CLI/CPages", exclude: ["common.css", "common.js", "dashboard", "report.html"]),
    .systemLibrary(name: "CLibYAML", path: "Sources/Base/CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
    .systemLibrary(name: "CMalloc", path: "Sources/Base/CMalloc"),
    .systemLibrary(name: "CSQLite", path: "Sources/Base/CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(name: "CZlib", path: "Sources/Base/CZlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CZstd", path: "Sources/Base/CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),
]

/// Each dependency at an exact version, and the products that we use.
let libraries: [(url: String, version: Version, products: String)] = [
    ("https://github.com/apple/swift-argument-parser", "1.8.2", "ArgumentParser"),
    ("https://github.com/apple/swift-asn1", "1.7.4", "SwiftASN1"),
    ("https://github.com/apple/swift-certificates", "1.21.1", "X509"),
    ("https://github.com/apple/swift-collections", "1.6.0", "DequeModule"),
    ("https://github.com/apple/swift-crypto", "4.5.2", "Crypto CryptoExtras"),
    ("https://github.com/apple/swift-log", "1.16.2", "Logging"),
    ("https://github.com/apple/swift-nio", "2.101.2", "NIOCore NIOHTTP1 NIOPosix NIOTLS NIOWebSocket"),
    ("https://github.com/apple/swift-nio-http2", "1.46.0", "NIOHPACK NIOHTTP2"),
    ("https://github.com/apple/swift-nio-ssl", "2.37.6", "NIOSSL"),
    ("https://github.com/swift-server/async-http-client", "1.37.0", "AsyncHTTPClient"),
    ("https://github.com/swift-server/swift-service-lifecycle", "2.13.0", "ServiceLifecycle UnixSignals"),
]

/// Set by `scripts/quickstart`, which does not need ``hotModules`` optimised.
let isUnoptimised = Context.environment["QUORATE_UNOPTIMISED"] != nil

/// Set by `scripts/planted`, to compile the planted bugs.
let isPlanted = Context.environment["QUORATE_PLANTED"] != nil

/// The modules that have `#if QUORATE_PLANTED_BUGS`. The others keep their flags, so a planted build is incremental.
let plantingModules = names("EtcdWire quorate")

/// Optimised in debug builds too, because tests and simulations run them for millions of steps. A module then takes five times
/// as long to compile.
let hotModules = names(
    "Platform YAML EtcdWire Digests Bolt WriteAheadLog Raft Linearizability Store HTTPServer EmbeddedStore WALArchive Recovery",
    "Backups Codecs MemberConfig MemberCore Member Simulation KubernetesStorage ObjectRecovery FakeBackupStore",
    "S3 FieldSchema TidyTests EtcdWireTests BoltTests WriteAheadLogTests StoreTests EmbeddedStoreTests S3Tests")

let products: [Product] = [
    .executable(name: "quorate", targets: ["quorate"]),
    .library(name: "QuorateMutations", targets: ["Platform", "Mutations"]),
]

// MARK: From the tables to the package

struct Module {
    let name: String
    let imports: [String]
    let exclude: [String]

    /// - Parameter imports: Names, separated by spaces.
    init(_ name: String, _ imports: String..., exclude: [String] = []) {
        self.name = name
        self.imports = names(imports.joined(separator: " "))
        self.exclude = exclude
    }
}

func names(_ lists: String...) -> [String] { lists.flatMap { $0.split(separator: " ").map(String.init) } }

let settings: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
        .enableUpcomingFeature("InferIsolatedConformances"),
        .strictMemorySafety(),
    ] + (Context.environment["CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

@MainActor func target(_ module: Module, in directory: String) -> Target {
    let dependencies = module.imports.map { name -> Target.Dependency in
        let url = libraries.first { names($0.products).contains(name) }?.url
        return url?.split(separator: "/").last.map { .product(name: name, package: String($0)) } ?? .target(name: name)
    }
    let (name, path) = (module.name, "\(directory)/\(module.name)")
    let isHot = hotModules.contains(name) && !isUnoptimised
    var settings = settings + (isHot ? [.unsafeFlags(["-O"], .when(configuration: .debug))] : [])
    if isPlanted, plantingModules.contains(name) { settings.append(.define("QUORATE_PLANTED_BUGS")) }
    // Fixtures use `@testable import`, which a release build allows no other target.
    if name.hasSuffix("Tests") || name.hasSuffix("Fixtures") {
        return .testTarget(name: name, dependencies: dependencies, path: path, exclude: module.exclude, swiftSettings: settings)
    }
    return ["quorate", "Benchmarks", "PlantedBugs"].contains(name)
        ? .executableTarget(name: name, dependencies: dependencies, path: path, swiftSettings: settings)
        : .target(name: name, dependencies: dependencies, path: path, swiftSettings: settings)
}

let usedLibraries = libraries.filter { !isCore || ["DequeModule", "Logging"].contains($0.products) }
var modules = [("Sources", sources), ("Tests", tests)].flatMap { root, layers in
    layers.flatMap { layer, modules in modules.map { (module: $0, directory: "\(root)/\(layer)") } }
}
// Leave out the tests that are slow or run the executable, and each module that imports something which was left out.
if isCore { modules.removeAll { names("RealClusterTests RuntimesTests SimulationTests").contains($0.module.name) } }
while isCore {
    let present = Set(modules.map(\.module.name) + cTargets.map(\.name) + usedLibraries.map(\.products))
    guard let index = modules.firstIndex(where: { !present.isSuperset(of: $0.module.imports) }) else { break }
    modules.remove(at: index)
}
// `scripts/sanitize` builds only the targets that it runs, and what they import.
let chosen = Context.environment["QUORATE_TARGETS"].map { names($0) }
if var pending = chosen {
    var needed: Set<String> = []
    while let name = pending.popLast() {
        if needed.insert(name).inserted { pending += modules.first { $0.module.name == name }?.module.imports ?? [] }
    }
    modules.removeAll { !needed.contains($0.module.name) }
}
var targets = cTargets + modules.map { target($0.module, in: $0.directory) }

// The benchmarks need LMDB, so only `scripts/benchmark` and CI build them.
if Context.environment["QUORATE_BENCHMARKS"] != nil, !isCore, chosen == nil {
    let benchmarks = Module(
        "Benchmarks",
        "Bolt CLMDB ClusterOperator ClusterState EmbeddedStore EtcdAPI EtcdClient EtcdWire Planning Platform Resources",
        "Simulation Store")
    targets.append(.systemLibrary(name: "CLMDB", path: "Benchmarks/Sources/CLMDB", providers: [.apt(["liblmdb-dev"])]))
    targets.append(target(benchmarks, in: "Benchmarks/Sources"))
}

// The program that runs simulations with a planted bug.
if isPlanted {
    targets.append(target(Module("PlantedBugs", "EtcdWire Simulation"), in: "Tests/Testing"))
}

let package = Package(
    name: "quorate", products: isCore || chosen != nil ? [] : products,
    dependencies: usedLibraries.map { .package(url: $0.url, exact: $0.version) }, targets: targets)
