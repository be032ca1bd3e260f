// swift-tools-version: 6.2
import PackageDescription

/// One set of switches for every target: language mode 6, visible existentials, imports that do not leak, and unsafe
/// code marked where it stands.
let common: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .strictMemorySafety(),
]

/// Where `CI` is set, a warning is an error.
let settings = common + (Context.environment["CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

/// Without what needs NIO, gRPC and BoringSSL: `scripts/test core` builds this in seconds, in a build folder of its own.
let isCore = Context.environment["QUORATE_CORE"] != nil

let optimised: [SwiftSetting] = [.unsafeFlags(["-O"], .when(configuration: .debug))]

/// The modules that are optimised in debug builds too, because tests and simulations run them for millions of steps.
/// Optimising a module more than doubles the time to compile it.
let hotModules: Set = [
    "Platform", "YAML", "EtcdWire", "Digests", "Bolt", "WriteAheadLog", "Raft", "Histories", "Store", "HTTPServer",
    "EmbeddedStore", "Recovery", "MemberCore", "Member", "Simulation",
]

func room(_ name: String, _ below: [Target.Dependency] = []) -> Target {
    .target(name: name, dependencies: below, swiftSettings: settings + (hotModules.contains(name) ? optimised : []))
}

/// - Parameter isHot: Whether the tests themselves compute enough to be optimised.
func tests(_ name: String, _ rooms: [Target.Dependency], exclude: [String] = [], isHot: Bool = false) -> Target {
    .testTarget(name: name, dependencies: rooms, exclude: exclude, swiftSettings: settings + (isHot ? optimised : []))
}

let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let log: Target.Dependency = .product(name: "Logging", package: "swift-log")

/// The rooms that need no network library, lowest floor first, and their tests.
let core: [Target] = [
    // Floor 1: what everything stands on.
    .target(name: "CPlatform", linkerSettings: [.linkedLibrary("crypt")]),
    room("Platform", ["CPlatform"]),
    .systemLibrary(name: "CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
    room("YAML", ["CLibYAML"]),
    .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    room("EtcdWire"),
    room("Digests", isCore ? [] : [crypto]),
    // Floor 2: the words that the rooms above share.
    room("Domain", ["Platform", "YAML"]),
    // Floor 3: formats, protocols, and the words users see.
    room("Bolt", ["Platform", "CPlatform", "EtcdWire"]),
    room("WriteAheadLog", ["Platform", "EtcdWire"]),
    room("Raft", ["EtcdWire"]),
    room("EtcdAPI", ["EtcdWire"]),
    room("ClusterAPI", ["Platform", "Domain", "YAML"]),
    room("Backups", ["Platform", "Domain", "EtcdWire", "YAML", "Digests"]),
    room("Runtimes", ["Platform", "Domain", "CPlatform"]),
    room("Histories", ["EtcdWire"]),
    room("KineTable", ["Platform", "CSQLite"]),
    .target(name: "CPages", exclude: ["report.html", "dashboard.html"]),
    room("Pages", ["CPages"]),
    // Floor 4: the state machine of the store, and controller machinery.
    room("Store", ["Platform", "YAML", "EtcdWire", "Bolt"]),
    room("Reconcile", ["Platform", "EtcdWire", "EtcdAPI", log]),
    room("Drills", ["Platform", "Domain", "YAML", "EtcdWire", "EtcdAPI", "ClusterAPI", "Histories"]),
    room("Kubernetes", ["Platform", "YAML"]),
    // Floor 5: the controller's memory, and what is read without one.
    room(
        "EmbeddedStore",
        [
            "Platform", "EtcdWire", "EtcdAPI", "Bolt", "WriteAheadLog", "Store",
            .product(name: "DequeModule", package: "swift-collections"),
        ]),
    room(
        "Recovery",
        ["Platform", "Domain", "YAML", "EtcdWire", "Digests", "Bolt", "WriteAheadLog", "Backups", "KineTable", "Store"]),
    room("MemberCore", ["Platform", "YAML", "EtcdWire", "Digests", "Bolt", "WriteAheadLog", "Raft", "Store"]),
    room("Gateway", ["Platform", "EtcdWire"]),
    // Floor 6: what is decided, and the hands that carry it out.
    room(
        "Operator",
        [
            "Platform", "Domain", "YAML", "EtcdWire", "EtcdAPI", "ClusterAPI", "Backups", "Runtimes", "Reconcile", "Recovery",
            log,
        ]),
    // Floor 7: what other programs are told.
    room("Monitoring", ["YAML", "Operator"]),
    .target(name: "TestSupport", dependencies: ["Platform"], path: "Tests/TestSupport", swiftSettings: settings),
    .target(
        name: "FakeKubernetes", dependencies: ["Platform", "YAML", "Kubernetes"], path: "Tests/FakeKubernetes",
        swiftSettings: settings),
    tests("KubernetesTests", ["Platform", "YAML", "Kubernetes", "FakeKubernetes", "TestSupport"]),
    tests("TidyTests", [], isHot: true),
    tests("PlatformTests", ["Platform"]),
    tests("YAMLTests", ["YAML"]),
    tests("DomainTests", ["Platform", "Domain"]),
    tests("EtcdWireTests", ["Platform", "EtcdWire"], isHot: true),
    tests("DigestsTests", ["Digests"]),
    tests("BoltTests", ["Platform", "Bolt", "TestSupport"], isHot: true),
    tests("WriteAheadLogTests", ["Platform", "EtcdWire", "WriteAheadLog", "TestSupport"], isHot: true),
    tests("RaftTests", ["EtcdWire", "Raft"], exclude: ["Scenarios"]),
    tests("ClusterAPITests", ["Platform", "Domain", "YAML", "ClusterAPI"]),
    tests("BackupsTests", ["Platform", "Domain", "Digests", "Backups"]),
    tests(
        "StoreTests",
        ["Platform", "EtcdWire", "EtcdAPI", "Bolt", "WriteAheadLog", "Store", "TestSupport"] + (isCore ? [] : ["EtcdClient"]),
        // What is compared with etcd itself.
        exclude: isCore ? ["DifferentialTests.swift", "ReplayTests.swift", "ReplayWorkload.swift"] : [], isHot: true),
    tests("ReconcileTests", ["Reconcile", "Platform", "EtcdWire", "EtcdAPI", "EmbeddedStore", log, "TestSupport"]),
    tests(
        "EmbeddedStoreTests",
        ["Platform", "EtcdWire", "EtcdAPI", "Bolt", "WriteAheadLog", "Store", "EmbeddedStore", "TestSupport"],
        isHot: true),
    tests("KineTableTests", ["Platform", "Domain", "CSQLite", "KineTable", "EtcdWire", "Bolt", "Recovery", "TestSupport"]),
    tests("HistoriesTests", ["Platform", "EtcdWire", "Store", "Histories"], exclude: ["Histories"]),
    tests(
        "DrillsTests",
        ["Platform", "Domain", "YAML", "EtcdWire", "EtcdAPI", "ClusterAPI", "Histories", "Drills", "TestSupport"]),
    tests("PagesTests", ["Platform", "YAML", "ClusterAPI", "Drills", "Pages", "TestSupport"]),
    tests("GatewayTests", ["Platform", "EtcdWire", "Gateway"], exclude: ["Answers"]),
    tests("MemberCoreTests", ["Platform", "EtcdWire", "Bolt", "WriteAheadLog", "Raft", "Store", "MemberCore"]),
    tests(
        "OperatorTests",
        [
            "Platform", "Domain", "CSQLite", "EtcdWire", "EtcdAPI", "ClusterAPI", "Digests", "Backups", "WriteAheadLog",
            "Runtimes",
            "Reconcile", "EmbeddedStore", "Recovery", "Operator", log, "TestSupport",
        ]),
    tests(
        "MonitoringTests", ["Platform", "YAML", "ClusterAPI", "Operator", "Monitoring", "TestSupport"], exclude: ["Rules"]),
]

/// The rooms on the network, lowest floor first, and their tests.
let network: [Target] = [
    // Floor 3.
    room(
        "Certificates",
        [
            "Platform", crypto,
            .product(name: "CryptoExtras", package: "swift-crypto"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOTLS", package: "swift-nio"),
            .product(name: "NIOSSL", package: "swift-nio-ssl"),
            .product(name: "SwiftASN1", package: "swift-asn1"),
            .product(name: "X509", package: "swift-certificates"),
        ]),
    // Floor 4.
    room(
        "HTTPServer",
        [
            "Platform", "Digests", "Certificates",
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOWebSocket", package: "swift-nio"),
            .product(name: "NIOHPACK", package: "swift-nio-http2"),
            .product(name: "NIOSSL", package: "swift-nio-ssl"),
        ]),
    room(
        "EtcdClient",
        [
            "Platform", "EtcdWire", "EtcdAPI", "Certificates",
            .product(name: "GRPCCore", package: "grpc-swift-2"),
            .product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport"),
            .product(name: "NIOCore", package: "swift-nio"),
        ]),
    room("ObjectStorage", ["Platform", "Backups", crypto]),
    // Floor 6.
    room(
        "Member",
        [
            "Platform", "EtcdWire", "Digests", "Bolt", "WriteAheadLog", "Raft", "Certificates", "HTTPServer", "Store",
            "MemberCore", "Gateway",
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOSSL", package: "swift-nio-ssl"),
        ]),
    // Floor 7: the faces.
    room(
        "Console",
        [
            "Platform", "Domain", "YAML", "EtcdWire", "Certificates", "HTTPServer", "EtcdAPI", "ClusterAPI", "Runtimes",
            "Digests", "Reconcile", "Kubernetes", "Operator", log,
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
        ]),
    room(
        "Simulation",
        [
            "Platform", "Domain", "EtcdWire", "Digests", "EtcdAPI", "ClusterAPI", "Bolt", "Raft", "Store", "MemberCore",
            "Operator",
            "Histories", "Runtimes", "Reconcile", log,
        ]),
    room(
        "Agents",
        [
            "Platform", "Domain", "YAML", "Digests", "Certificates", "HTTPServer", "EtcdAPI", "ClusterAPI", "Runtimes",
            "Reconcile",
            "Kubernetes", "Operator", log,
            .product(name: "AsyncHTTPClient", package: "async-http-client"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "NIOSSL", package: "swift-nio-ssl"),
            .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
        ]),
    // Floor 8: wiring.
    .executableTarget(
        name: "quorate",
        dependencies: [
            "Platform", "Domain", "YAML", "EtcdWire", "EtcdAPI", "EtcdClient", "ClusterAPI", "Backups", "Certificates",
            "Runtimes",
            "Reconcile", "EmbeddedStore", "Recovery", "MemberCore", "Member", "HTTPServer", "Operator", "Console", "Agents",
            "Simulation", "Drills", "Pages", "ObjectStorage", "Kubernetes", log,
            .product(name: "ArgumentParser", package: "swift-argument-parser"),
            .product(name: "AsyncHTTPClient", package: "async-http-client"),
            .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "NIOSSL", package: "swift-nio-ssl"),
        ],
        swiftSettings: settings),
    .target(
        name: "Mutations",
        dependencies: ["Platform", "EtcdWire", "Digests", "Bolt", "WriteAheadLog", "HTTPServer", "Store", "Recovery"],
        path: "Tests/Mutations", swiftSettings: settings),
    tests(
        "CertificatesTests",
        [
            "Platform", "Certificates", "TestSupport", .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
        ]),
    tests(
        "EtcdClientTests",
        [
            "Platform", "EtcdWire", "EtcdAPI", "Certificates", "EtcdClient", "TestSupport",
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOEmbedded", package: "swift-nio"),
        ]),
    tests("ObjectStorageTests", ["Platform", "Backups", "ObjectStorage", "TestSupport"], isHot: true),
    tests(
        "QuorateTests",
        [
            "Platform", "Domain", "YAML", "ClusterAPI", "Certificates", "EtcdWire", "EtcdAPI", "EtcdClient", "Recovery",
            "Reconcile",
            "EmbeddedStore", "HTTPServer", "Operator", "Console", "Pages", "TestSupport", "quorate", log,
            "Backups", "ObjectStorage", "Kubernetes", "FakeKubernetes", "Runtimes",
            .product(name: "ArgumentParser", package: "swift-argument-parser"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
        ]),
    tests(
        "HTTPServerTests",
        [
            "Platform", "Certificates", "HTTPServer", "TestSupport",
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOHPACK", package: "swift-nio-http2"),
        ]),
    tests("RuntimesTests", ["Platform", "Domain", "Runtimes", "quorate", "TestSupport"]),
    tests(
        "RecoveryTests",
        [
            "Platform", "Domain", "YAML", "EtcdWire", "Bolt", "WriteAheadLog", "Backups", "Store", "Recovery", "Mutations",
            "TestSupport",
        ]),
    tests(
        "MemberTests",
        [
            "Platform", "EtcdWire", "Bolt", "WriteAheadLog", "EtcdAPI", "Certificates", "EtcdClient", "Raft", "HTTPServer",
            "Store", "MemberCore", "Member", "Gateway", "Recovery", "TestSupport",
            .product(name: "GRPCCore", package: "grpc-swift-2"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
        ]),
    tests(
        "AgentsTests",
        [
            "Platform", "Domain", "YAML", "ClusterAPI", "EmbeddedStore", "EtcdAPI", "Operator", "Reconcile", "Runtimes",
            "Kubernetes",
            "FakeKubernetes", "Agents", "Certificates", "TestSupport", "quorate", "Console", "EtcdWire", log,
        ], exclude: ["Stored"]),
    tests("SimulationTests", ["Platform", "Domain", "ClusterAPI", "Reconcile", "Operator", "Simulation", "TestSupport"]),
    tests("PeerTests", ["Platform", "EtcdWire", "Store", "MemberCore", "Member", "TestSupport"]),
    tests("RealClusterTests", ["Platform", "YAML", "EtcdWire", "Histories", "TestSupport"]),
    // Clients see members through etcd's API alone; `quorate` is what they run.
    tests("ChaosTests", ["Platform", "EtcdWire", "EtcdAPI", "EtcdClient", "Histories", "TestSupport", "quorate"]),
    tests(
        "ConsoleTests",
        [
            "Console", "ClusterAPI", "YAML", "Operator", "Reconcile", "Platform", "Domain", "EtcdWire", "EtcdAPI",
            "EmbeddedStore",
            "Kubernetes", "FakeKubernetes", "TestSupport", log,
            .product(name: "AsyncHTTPClient", package: "async-http-client"),
            .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
        ]),
    tests(
        "EndToEndTests",
        [
            "Platform", "Domain", "YAML", "EtcdWire", "EtcdAPI", "Certificates", "EtcdClient", "ClusterAPI", "Backups",
            "Reconcile",
            "Operator", "HTTPServer", "Kubernetes", "FakeKubernetes", "TestSupport", "quorate", log,
            .product(name: "AsyncHTTPClient", package: "async-http-client"),
            .product(name: "NIOCore", package: "swift-nio"),
            .product(name: "NIOHTTP1", package: "swift-nio"),
            .product(name: "NIOPosix", package: "swift-nio"),
        ], exclude: ["Stored"]),
]

/// Measurements. They need LMDB, so they are built only where asked for: by `scripts/benchmark`, and by CI.
let benchmarks: [Target] = [
    .systemLibrary(name: "CLMDB", path: "Benchmarks/Sources/CLMDB", providers: [.apt(["liblmdb-dev"])]),
    .executableTarget(
        name: "Benchmarks",
        dependencies: [
            "CLMDB", "Platform", "EtcdWire", "EtcdAPI", "EtcdClient", "ClusterAPI", "Bolt", "Store", "EmbeddedStore",
            "Operator", "Simulation",
        ],
        path: "Benchmarks/Sources/Benchmarks", swiftSettings: settings),
]
let hasBenchmarks = Context.environment["QUORATE_BENCHMARKS"] != nil

/// What `core` needs.
let coreLibraries: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
    .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
]

let networkLibraries: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
    .package(url: "https://github.com/apple/swift-asn1", exact: "1.7.4"),
    .package(url: "https://github.com/apple/swift-certificates", exact: "1.21.1"),
    .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
    .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-http2", exact: "1.46.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl", exact: "2.37.6"),
    .package(url: "https://github.com/grpc/grpc-swift-2", exact: "2.4.3"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport", exact: "2.9.2"),
    .package(url: "https://github.com/swift-server/async-http-client", exact: "1.37.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", exact: "2.13.0"),
]

let products: [Product] = [
    .executable(name: "quorate", targets: ["quorate"]),
    .library(
        name: "QuorateRooms", targets: ["Platform", "EtcdWire", "Bolt", "Store", "EmbeddedStore", "Operator", "Simulation"]),
    .library(name: "QuorateMutations", targets: ["Platform", "Mutations"]),
]

let package = Package(
    name: "quorate",
    products: isCore ? [] : products,
    dependencies: coreLibraries + (isCore ? [] : networkLibraries),
    targets: core + (isCore ? [] : network + (hasBenchmarks ? benchmarks : []))
)
