// swift-tools-version: 6.2
import PackageDescription

// docs/internals/architecture.md says what each module is for. A module's directory is Sources/LAYER/NAME or Tests/LAYER/NAME.

/// The modules of each layer, and what they import.
let sources: KeyValuePairs<String, [Module]> = [
    "Base": [
        Module("Platform", "CLibYAML CPlatform"),
        Module("Codecs", "CZlib CZstd Platform Crypto"),
        Module("EtcdWire"),
        Module(
            "Network",
            "EtcdWire Platform AsyncHTTPClient Crypto CryptoExtras NIOCore NIOHPACK NIOHTTP2 NIOPosix NIOSSL NIOTLS SwiftASN1",
            "X509"),
        Module("HTTPServer", "Codecs Network Platform NIOCore NIOHPACK NIOHTTP1 NIOPosix NIOSSL NIOWebSocket"),
    ],
    "Member": [
        Module("Raft", "EtcdWire"),
        Module("EtcdFiles", "CPlatform EtcdWire Platform"),
        Module("Store", "EtcdFiles EtcdWire Platform"),
        Module("MemberCore", "Codecs EtcdFiles EtcdWire Platform Raft Store"),
        Module(
            "Member",
            "Codecs EtcdFiles EtcdWire HTTPServer MemberCore Network Platform Store NIOCore NIOHTTP1 NIOPosix NIOSSL"),
    ],
    "Backup": [
        Module("KubernetesStorage", "EtcdWire Platform"),
        Module("Backups", "CSodium Codecs EtcdWire KubernetesStorage Platform Crypto CryptoExtras"),
        Module("WALArchive", "Backups Codecs EtcdFiles EtcdWire KubernetesStorage Platform"),
        Module("S3", "Backups Network Platform WALArchive AsyncHTTPClient Crypto NIOCore NIOHTTP1 NIOPosix NIOSSL"),
        Module("Recovery", "Backups CSQLite Codecs EtcdFiles EtcdWire KubernetesStorage Platform Store WALArchive"),
    ],
    "Decide": [
        Module("Resources", "Codecs Platform"),
        Module("Runtimes", "Backups CPlatform Platform"),
        Module("ClusterState", "Backups Codecs EtcdWire Platform Resources Runtimes"),
        Module("Planning", "Backups ClusterState EtcdWire Platform Resources Runtimes"),
    ],
    "Act": [
        Module("StateStore", "EtcdFiles EtcdWire Platform Resources Runtimes Store DequeModule Logging"),
        Module(
            "ObjectRecovery",
            "Backups ClusterState Codecs EtcdWire KubernetesStorage Platform Recovery Resources Runtimes WALArchive"),
        Module(
            "Workers",
            "Backups ClusterState Codecs EtcdWire ObjectRecovery Platform Recovery Resources Runtimes StateStore WALArchive"),
        Module(
            "Controller",
            "Backups ClusterState Codecs EtcdWire ObjectRecovery Planning Platform Recovery Resources Runtimes StateStore",
            "WALArchive Workers Logging"),
        Module(
            "Agents",
            "Backups ClusterState EtcdWire HTTPServer Network Platform Recovery Resources Runtimes StateStore Workers",
            "AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOPosix NIOSSL ServiceLifecycle"),
        Module(
            "APIServer",
            "Backups ClusterState Controller EtcdWire HTTPServer Network ObjectRecovery Planning Platform Resources Runtimes",
            "StateStore Workers Logging NIOCore NIOHTTP1 NIOPosix ServiceLifecycle"),
    ],
    "Kubernetes": [
        Module("KubernetesClient", "Network Platform AsyncHTTPClient NIOCore NIOHTTP1 NIOPosix NIOSSL"),
        Module(
            "KubernetesOperator",
            "APIServer Agents Backups ClusterState Codecs Controller EtcdWire KubernetesClient Network Planning Platform",
            "Resources Runtimes S3 StateStore Workers Logging NIOCore NIOPosix"),
        Module("ControlPlane", "Backups ClusterState Codecs KubernetesStorage Network Platform Resources"),
    ],
    "Program": [
        Module("Drills", "CPages EtcdWire Platform Resources"),
        Module(
            "Simulation",
            "Backups ClusterState Codecs Controller Drills EtcdFiles EtcdWire MemberCore Planning Platform Raft Resources",
            "Runtimes StateStore Store WALArchive Logging"),
        Module(
            "Client",
            "Backups ClusterState Codecs ControlPlane Drills EtcdWire KubernetesClient Network ObjectRecovery Platform",
            "Recovery Resources Runtimes WALArchive ArgumentParser AsyncHTTPClient NIOCore NIOHTTP1 NIOPosix NIOSSL",
            "UnixSignals"),
        Module(
            "Services",
            "APIServer Agents Backups CMalloc Client ClusterState ControlPlane Controller Drills EtcdWire HTTPServer",
            "KubernetesClient KubernetesOperator KubernetesStorage Network Platform Recovery Resources Runtimes S3 StateStore",
            "WALArchive Workers AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOPosix NIOSSL ServiceLifecycle UnixSignals"),
        Module(
            "Commands",
            "APIServer Agents Backups CZlib Client ClusterState Codecs ControlPlane Controller Drills EtcdWire HTTPServer",
            "KubernetesClient KubernetesOperator KubernetesStorage Member MemberCore Network ObjectRecovery Planning Platform",
            "Recovery Resources Runtimes S3 Services Simulation StateStore WALArchive Workers ArgumentParser AsyncHTTPClient",
            "Logging NIOCore NIOHTTP1 NIOPosix UnixSignals"),
        Module("quorate", "Commands EtcdWire Platform"),
    ],
]

/// A test target for each module, those of the whole project, and the modules that they share.
let tests: KeyValuePairs<String, [Module]> = [
    "Base": [
        Module("PlatformTests", "Platform TestSupport"),
        Module("CodecsTests", "Codecs Platform TestSupport"),
        Module("EtcdWireTests", "EtcdWire Platform"),
        Module("NetworkTests", "EtcdWire Network Platform TestSupport NIOCore NIOHPACK NIOPosix NIOSSL"),
        Module("HTTPServerTests", "HTTPServer Network Platform TestSupport NIOCore NIOHPACK NIOHTTP1 NIOPosix"),
    ],
    "Member": [
        Module("RaftTests", "EtcdWire Raft", exclude: ["Scenarios"]),
        Module("EtcdFilesTests", "EtcdFiles EtcdWire Platform TestSupport"),
        Module("StoreTests", "EtcdFiles EtcdWire Network Platform Store TestSupport"),
        Module("MemberCoreTests", "EtcdFiles EtcdWire MemberCore Platform Raft Store"),
        Module(
            "MemberTests",
            "EtcdFiles EtcdWire HTTPServer Member MemberCore Network Platform Recovery Store TestSupport NIOCore NIOHTTP1",
            "NIOPosix SwiftASN1 X509",
            exclude: ["Gateway/Answers"]),
    ],
    "Backup": [
        Module("KubernetesStorageTests", "KubernetesStorage Mutations Platform", exclude: ["Served"]),
        Module("BackupsTests", "Backups Codecs FakeBackupStore Platform TestSupport WALArchive"),
        Module(
            "WALArchiveTests",
            "Backups ClusterState Codecs Controller EtcdFiles EtcdWire ExecutorFixtures FakeBackupStore Network Planning",
            "PlanningTestSupport Platform Recovery Resources Runtimes Store TestSupport WALArchive Workers"),
        Module("S3Tests", "Backups Network Platform S3 TestSupport"),
        Module(
            "RecoveryTests",
            "Backups CSQLite ClusterState Codecs EtcdFiles EtcdWire FakeBackupStore Mutations Planning Platform Recovery",
            "Resources Store TestSupport WALArchive"),
    ],
    "Decide": [
        Module("ResourcesTests", "Platform Resources"),
        Module("RuntimesTests", "Platform Runtimes TestSupport"),
        Module(
            "ClusterStateTests",
            "Backups ClusterState EtcdWire Planning PlanningTestSupport Platform Resources Runtimes TestSupport"),
        Module(
            "PlanningTests",
            "Backups ClusterState EtcdFiles EtcdWire FakeBackupStore Planning PlanningTestSupport Platform Recovery Resources",
            "Runtimes TestSupport WALArchive Workers"),
    ],
    "Act": [
        Module("StateStoreTests", "EtcdFiles EtcdWire Platform Resources StateStore Store TestSupport Logging"),
        Module(
            "ObjectRecoveryTests",
            "Backups EtcdFiles EtcdWire KubernetesStorage ObjectRecovery Platform Recovery Resources StateStore TestSupport"),
        Module(
            "WorkersTests",
            "Backups ClusterState Codecs Controller EtcdFiles EtcdWire ExecutorFixtures FakeBackupStore Planning",
            "PlanningTestSupport Platform Recovery Resources Runtimes StateStore Store TestSupport WALArchive Workers"),
        Module(
            "ControllerTests",
            "Backups CSQLite ClusterState Codecs Controller EtcdFiles EtcdWire ExecutorFixtures FakeBackupStore",
            "KubernetesStorage ObjectRecovery Planning PlanningTestSupport Platform Recovery Resources Runtimes StateStore",
            "TestSupport WALArchive Workers Logging"),
        Module(
            "AgentsTests",
            "Agents ClusterState EtcdWire Network Platform Resources Runtimes StateStore TestSupport Workers Logging"),
        Module(
            "APIServerTests",
            "APIServer ClusterState Controller ControllerTestSupport EtcdWire Platform Resources StateStore TestSupport",
            "AsyncHTTPClient Logging NIOCore NIOHTTP1 ServiceLifecycle"),
    ],
    "Kubernetes": [
        Module(
            "KubernetesClientTests",
            "FakeKubernetes KubernetesClient Network Platform TestSupport NIOCore NIOHTTP1 NIOPosix"),
        Module(
            "KubernetesOperatorTests",
            "APIServer Agents Backups ClusterState Controller ControllerTestSupport EtcdWire FakeKubernetes KubernetesClient",
            "KubernetesOperator Network Planning Platform Resources Runtimes StateStore TestSupport Workers Logging",
            exclude: ["Stored"]),
        Module("ControlPlaneTests", "Backups Codecs ControlPlane FakeBackupStore Network Platform Resources"),
    ],
    "Program": [
        Module("DrillsTests", "Drills EtcdWire Platform Resources Store TestSupport", exclude: ["Linearizability/Histories"]),
        Module("SimulationTests", "ClusterState Controller Platform Resources Simulation StateStore TestSupport"),
        Module(
            "ClientTests",
            "Backups CLITestSupport Client ClusterState ObjectRecovery Planning PlanningTestSupport Platform Recovery",
            "Resources Runtimes TestSupport"),
        Module(
            "ServicesTests",
            "Agents Backups CLITestSupport Client ClusterState Controller Drills EtcdWire FakeBackupStore Network Platform",
            "Resources Runtimes S3 Services StateStore TestSupport Workers Logging"),
        Module(
            "CommandsTests",
            "APIServer Agents Backups CLITestSupport Client ClusterState Commands Controller EtcdWire FakeKubernetes",
            "HTTPServer KubernetesClient KubernetesOperator Network Platform Recovery Resources Runtimes Services StateStore",
            "TestSupport ArgumentParser Logging NIOCore NIOHTTP1 NIOPosix"),
    ],
    "Project": [
        Module("ChaosTests", "Drills EtcdWire Network Platform TestSupport"),
        Module(
            "EndToEndTests",
            "Backups EtcdWire FakeKubernetes HTTPServer KubernetesClient Network Platform Resources S3 StateStore TestSupport",
            "AsyncHTTPClient Logging NIOCore NIOHTTP1 NIOPosix",
            exclude: ["ControlPlane/host.sh", "Stored"]),
        Module("MonitoringTests", "ClusterState Planning Platform Resources TestSupport", exclude: ["Rules"]),
        Module("TidyTests"),
    ],
    "Support": [
        Module("CLITestSupport", "Client EtcdWire Platform Resources"),
        Module("ControllerTestSupport", "EtcdWire Logging"),
        Module(
            "ExecutorFixtures",
            "Backups ClusterState Codecs Controller EtcdFiles EtcdWire FakeBackupStore Planning PlanningTestSupport Platform",
            "Recovery Resources Runtimes StateStore Store TestSupport WALArchive Workers Logging"),
        Module("FakeBackupStore", "Backups Platform"),
        Module("FakeKubernetes", "KubernetesClient Platform"),
        Module(
            "Mutations",
            "Backups Codecs EtcdFiles EtcdWire HTTPServer KubernetesStorage Platform Recovery Store WALArchive"),
        Module("PlanningTestSupport", "Backups ClusterState EtcdWire Planning Platform Resources Runtimes"),
        Module("TestSupport", "Platform"),
    ],
]

let cTargets: [Target] = [
    // Optimised like the hot modules: every byte of a database or WAL passes through its checksum.
    .target(
        name: "CPlatform", path: "Sources/Base/CPlatform", cSettings: [.unsafeFlags(["-O2"], .when(configuration: .debug))],
        linkerSettings: [.linkedLibrary("crypt")]),
    .target(
        name: "CPages", path: "Sources/Program/CPages",
        exclude: ["common.css", "common.js", "dashboard", "report.html"]),
    .systemLibrary(name: "CLibYAML", path: "Sources/Base/CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
    .systemLibrary(name: "CMalloc", path: "Sources/Base/CMalloc"),
    .systemLibrary(name: "CSQLite", path: "Sources/Base/CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(name: "CSodium", path: "Sources/Base/CSodium", pkgConfig: "libsodium", providers: [.apt(["libsodium-dev"])]),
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

/// Set by `.ci/run`. One compiler process for each module makes a clean debug build a third faster, but then a change to one
/// file compiles its whole module again.
let compilesWholeModules = Context.environment["QUORATE_WHOLE_MODULES"] != nil

/// Set by `scripts/checks/planted`, to compile the planted bugs.
let isPlanted = Context.environment["QUORATE_PLANTED"] != nil

/// The modules that have `#if QUORATE_PLANTED_BUGS`. The others keep their flags, so a planted build is incremental.
let plantingModules = names("EtcdWire quorate")

/// Optimised in debug builds too, because tests and simulations run them for millions of steps. A module then takes five times
/// as long to compile.
let hotModules = names(
    "Platform Codecs EtcdWire HTTPServer Raft EtcdFiles Store MemberCore Member KubernetesStorage Backups WALArchive S3",
    "Recovery StateStore ObjectRecovery Drills Simulation",
    "FakeBackupStore TidyTests EtcdWireTests EtcdFilesTests StoreTests StateStoreTests S3Tests")

let products: [Product] = [
    .executable(name: "quorate", targets: ["quorate"]),
    // For the package in Fuzz/.
    .library(name: "QuorateMutations", targets: ["Mutations"]),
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

/// Turn off two optimisations with which Swift 6.3 generates wrong code.
let optimiserWorkarounds = names(
    // In an async function, it removes a store because another basic block overwrites it, even if that block never runs:
    // `do { return (key, try await value()) } catch { return (key, nil) }` loses its key.
    "-Xllvm -dse-memoryssa-otherbb-cost=1000",
    // A throwing function that ends in a tail call of memset or memcpy does not clear the error register, so that
    // `catch { return nil }` can throw garbage (swiftlang/swift issue 90477). Async functions keep the tail calls that they need.
    "-Xcc -Xclang -Xcc -default-function-attr -Xcc -Xclang -Xcc disable-tail-calls=true")

let settings: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
        .enableUpcomingFeature("InferIsolatedConformances"),
        .strictMemorySafety(),
        .unsafeFlags(optimiserWorkarounds, compilesWholeModules ? nil : .when(configuration: .release)),
    ] + (Context.environment["CI"] == nil ? [] : [.treatAllWarnings(as: .error)])

let wholeModuleFlags = names("-whole-module-optimization -num-threads 2 -no-emit-module-separately-wmo -disable-batch-mode")

@MainActor func target(_ module: Module, in directory: String) -> Target {
    let dependencies = module.imports.map { name -> Target.Dependency in
        let url = libraries.first { names($0.products).contains(name) }?.url
        return url?.split(separator: "/").last.map { .product(name: name, package: String($0)) } ?? .target(name: name)
    }
    let (name, path) = (module.name, "\(directory)/\(module.name)")
    let isHot = hotModules.contains(name) && !isUnoptimised
    var settings = settings + (isHot ? [.unsafeFlags(["-O"], .when(configuration: .debug))] : [])
    if compilesWholeModules { settings.append(.unsafeFlags(wholeModuleFlags, .when(configuration: .debug))) }
    if isPlanted, plantingModules.contains(name) { settings.append(.define("QUORATE_PLANTED_BUGS")) }
    // Fixtures use `@testable import`, which a release build allows no other target.
    if name.hasSuffix("Tests") || name.hasSuffix("Fixtures") {
        return .testTarget(name: name, dependencies: dependencies, path: path, exclude: module.exclude, swiftSettings: settings)
    }
    return ["quorate", "Benchmarks", "PlantedBugs"].contains(name)
        ? .executableTarget(name: name, dependencies: dependencies, path: path, swiftSettings: settings)
        : .target(name: name, dependencies: dependencies, path: path, swiftSettings: settings)
}

// MARK: Targets

var targets = cTargets
for (root, layers) in [("Sources", sources), ("Tests", tests)] {
    for (layer, modules) in layers { targets += modules.map { target($0, in: "\(root)/\(layer)") } }
}

// The benchmarks need LMDB, so only `scripts/checks/benchmark` and CI build them.
if Context.environment["QUORATE_BENCHMARKS"] != nil {
    let benchmarks = Module(
        "Benchmarks",
        "CLMDB ClusterState Controller EtcdFiles EtcdWire Network Planning Platform Resources Simulation StateStore Store")
    targets.append(.systemLibrary(name: "CLMDB", path: "Benchmarks/Sources/CLMDB", providers: [.apt(["liblmdb-dev"])]))
    targets.append(target(benchmarks, in: "Benchmarks/Sources"))
}

// The program that runs simulations with a planted bug.
if isPlanted {
    targets.append(target(Module("PlantedBugs", "EtcdWire Simulation"), in: "Tests/Support"))
}

let package = Package(
    name: "quorate", products: products, dependencies: libraries.map { .package(url: $0.url, exact: $0.version) },
    targets: targets)
