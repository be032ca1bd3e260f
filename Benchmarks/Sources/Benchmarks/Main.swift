internal import EtcdWire
internal import Foundation

/// One measurement: what it is called on the command line, and the table it makes.
protocol Benchmark: SendableMetatype {
    static var name: String { get }
    static func run(_ settings: Settings) async throws -> Table
}

/// What the command line said.
struct Settings {
    /// How long one figure is measured, in seconds.
    var seconds = 2.0
    /// How often each figure is measured; the median counts.
    var rounds = 3
    /// How many write at once, for each row of the puts.
    var writers = [1, 8, 64, 256]
    /// Where data goes: what is compared is compared on the same disk.
    var directory = FileManager.default.currentDirectoryPath + "/.build/benchmark-data"
    /// The directory of the etcd to compare with.
    var etcd = ProcessInfo.processInfo.environment["QUORATE_ETCD_35"] ?? ".tools/etcd-3.5"
    /// The size of the large database in 10^9 bytes, if not the benchmark's own.
    var gigabytes: Double?
    var names: [String] = []
    /// If not empty, only the rows whose title contains one of these are measured.
    var only: [String] = []
    /// How tables name etcd: with its version after ``detectEtcdVersion()``.
    private(set) var etcdName = "etcd"

    static let usage = """
        usage: Benchmarks [--seconds S] [--rounds N] [--writers N,N…] [--directory DIR] [--etcd DIR]
                          [--gigabytes G] [--only TEXT]… [NAME…]
        names: \(all.map { $0.name }.joined(separator: " "))
        """

    init(_ arguments: [String]) throws {
        var rest = arguments[...]
        func value() throws -> String {
            guard let value = rest.popFirst() else { throw Failure(Self.usage) }
            return value
        }
        while let argument = rest.popFirst() {
            switch argument {
            case "--seconds": self.seconds = try Self.number(value())
            case "--rounds": self.rounds = Int(try Self.number(value()))
            case "--writers": self.writers = try value().split(separator: ",").map { Int(try Self.number(String($0))) }
            case "--directory": self.directory = try value()
            case "--only": self.only.append(try value())
            case "--etcd": self.etcd = try value()
            case "--gigabytes": self.gigabytes = try Self.number(value())
            case let name where all.contains { $0.name == name }: self.names.append(name)
            default: throw Failure(Self.usage)
            }
        }
        guard self.rounds > 0, self.seconds > 0, self.gigabytes ?? 1 > 0, self.writers.allSatisfy({ $0 > 0 })
        else { throw Failure(Self.usage) }
    }

    /// Whether the row with this title is to be measured.
    func selects(_ title: String) -> Bool {
        self.only.isEmpty || self.only.contains { title.contains($0) }
    }

    func name(of engine: EtcdServer.Engine) -> String {
        engine == .etcd ? self.etcdName : engine.rawValue
    }

    /// Starts etcd briefly and reads the version from its status. Does nothing without etcd, which some benchmarks do not need.
    mutating func detectEtcdVersion() async throws {
        guard FileManager.default.isExecutableFile(atPath: self.etcd + "/etcd") else { return }
        let server = try await EtcdServer(self)
        self.etcdName = "etcd \(try await server.status(of: 0).version)"
        await server.stop()
    }

    /// The program under test.
    func quorate() throws -> String {
        let binary = ProcessInfo.processInfo.environment["QUORATE_BINARY"] ?? ".build/release/quorate"
        guard FileManager.default.isExecutableFile(atPath: binary) else {
            throw Failure("no quorate at \(binary): swift build -c release --product quorate, or set QUORATE_BINARY")
        }
        return binary
    }

    private static func number(_ text: String) throws -> Double {
        guard let number = Double(text) else { throw Failure(Self.usage) }
        return number
    }
}

struct Failure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) {
        self.description = description
    }
}

/// Every benchmark, in the order in which they run.
let all: [any Benchmark.Type] = [
    PutBenchmark.self, WatchBenchmark.self, CreateBenchmark.self, ResyncBenchmark.self, SnapshotBenchmark.self,
    ReplayBenchmark.self, BoltBenchmark.self, ArchiveBenchmark.self, ServeBenchmark.self, ServeSecureBenchmark.self,
    ServeSecureGRPCBenchmark.self, ServeThreeBenchmark.self, ListBenchmark.self, FanoutBenchmark.self, OneBenchmark.self,
    GrowthBenchmark.self, ResumeBenchmark.self, CeilingBenchmark.self, MillionBenchmark.self, KubernetesBenchmark.self,
    SlowDatabaseBenchmark.self, TxnRangesBenchmark.self, IdleBenchmark.self,
]

@main
enum Main {
    static func main() async {
        do {
            var settings = try Settings(Array(CommandLine.arguments.dropFirst()))
            try await settings.detectEtcdVersion()
            var hasRows = false
            for benchmark in all where settings.names.isEmpty || settings.names.contains(benchmark.name) {
                let table = try await benchmark.run(settings)
                guard !table.rows.isEmpty else { continue }
                print(table)
                hasRows = true
            }
            guard hasRows else { throw Failure("no row matches --only") }
        } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }
}
