internal import CoreFoundation
internal import EtcdWire
internal import Foundation
internal import Network

/// A cluster on loopback, with data directories of its own, and the load on it.
final class EtcdServer {
    /// Which program the members are.
    enum Engine: String, CaseIterable {
        case etcd, quorate
    }

    /// What else the TLS port that receives the load serves.
    enum TLS: String {
        case sharedPort = "TLS, gRPC and HTTP on one port"
        case grpcPort = "TLS, HTTP on a separate port"
    }

    let engine: Engine
    private let directory: String
    private let program: String
    private let options: [String]
    private var processes: [Process] = []
    private let connector = GRPCConnector()
    let connection: any EtcdConnection
    /// Where clients find each member.
    private var ports: [Int]
    /// The port of the member that led when the cluster was up: the load goes there.
    private(set) var port: Int
    /// Nil if the load is in plaintext, as all other traffic is.
    private let tls: TLS?

    /// The initial rule for the syncs of every member; nil if they are not intercepted.
    private let syncRule: SyncDelay.Rule?
    /// Controls the syncs of each member; empty if they are not intercepted.
    private(set) var syncDelays: [SyncDelay] = []

    /// The option that raises the database quota above what any benchmark writes.
    static let quota = "--quota-backend-bytes=\(8 << 30)"
    /// From a member's port in clear text to the one with TLS.
    private static let secureOffset = 30_000

    /// Where the first member keeps its data.
    var dataDirectory: String { self.directory + "/data" }

    init(
        _ settings: Settings, engine: Engine = .etcd, members: Int = 1, tls: TLS? = nil, options: [String] = [],
        syncDelay: SyncDelay.Rule? = nil
    ) async throws {
        let directory = settings.directory + "/" + engine.rawValue
        try? FileManager.default.removeItem(atPath: directory)
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let base = Int.random(in: 10_000...14_900) * 2
        self.ports = (0..<members).map { base + $0 * 2 }
        self.engine = engine
        self.options = options
        self.syncRule = syncDelay
        self.directory = directory
        self.tls = tls
        self.program = try engine == .etcd ? settings.etcd + "/etcd" : settings.quorate()
        self.connection = self.connector.connect(to: self.ports.map { "http://127.0.0.1:\($0)" }, timeout: .seconds(5))
        self.port = self.ports[0]
        try await self.start()
        if members > 1 { self.port = try await self.leaderPort() }
    }

    /// A benchmark that fails leaves no member running.
    deinit {
        self.end()
    }

    /// Ours and etcd's, beside each other on one disk.
    static func both(
        _ settings: Settings, members: Int = 1, tls: TLS? = nil, syncDelay: SyncDelay.Rule? = nil
    ) async throws -> [EtcdServer] {
        var servers: [EtcdServer] = []
        for engine in Engine.allCases {
            servers.append(
                try await EtcdServer(
                    settings, engine: engine, members: members, tls: tls, options: [self.quota], syncDelay: syncDelay)
            )
        }
        return servers
    }

    private func launch(_ number: Int, state: String) throws {
        let port = self.ports[number]
        let cluster = self.ports.enumerated().map { "m\($0.offset)=http://127.0.0.1:\($0.element + 1)" }
        let (client, peer) = ("http://127.0.0.1:\(port)", "http://127.0.0.1:\(port + 1)")
        let secure = self.tls != nil ? ",https://127.0.0.1:\(port + Self.secureOffset)" : ""
        var arguments = (self.engine == .etcd ? [] : ["member"]) + (self.tls != nil ? ["--auto-tls"] : [])
        arguments += [
            "--name=m\(number)", "--data-dir=\(self.directory)/data\(number == 0 ? "" : String(number))",
            "--listen-client-urls=\(client)\(secure)", "--advertise-client-urls=\(client)", "--listen-peer-urls=\(peer)",
            "--initial-advertise-peer-urls=\(peer)", "--initial-cluster=\(cluster.joined(separator: ","))",
            "--initial-cluster-state=\(state)", "--log-level=error",
        ]
        if self.tls == .grpcPort {
            arguments.append("--listen-client-http-urls=http://127.0.0.1:\(port + Self.secureOffset + 1)")
        }
        let process = Process()
        process.executableURL = URL(fileURLWithPath: self.program)
        process.arguments = arguments + self.options
        let path = "\(self.directory)/log\(number)"
        _ = FileManager.default.createFile(atPath: path, contents: nil)
        let log = FileHandle(forWritingAtPath: path)
        process.standardOutput = log
        process.standardError = log
        if let syncDelay = self.syncRule.map(SyncDelay.init) {
            try syncDelay.run(process)
            self.syncDelays.append(syncDelay)
        } else {
            try process.run()
        }
        self.processes.append(process)
    }

    /// Adds a learner, and waits until it serves all that the cluster had before.
    func addLearner() async throws {
        let (port, revision) = (self.ports[0] + 2 * self.ports.count, try await self.revision())
        _ = try await self.connection.memberAdd(MemberAddRequest(peerURLs: ["http://127.0.0.1:\(port + 1)"], isLearner: true))
        self.ports.append(port)
        try self.launch(self.ports.count - 1, state: "existing")
        let request = RangeRequest(key: [0], revision: revision, serializable: true).encoded()
        let start = ContinuousClock.now
        while (try? RawConnection(port: port, method: "KV/Range").call(request)) == nil {
            guard self.processes.allSatisfy(\.isRunning), ContinuousClock.now - start < .seconds(300) else {
                throw Failure("\(self.program) did not join; see the logs in \(self.directory)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Starts every member on the data that it has, and waits until the cluster answers.
    func start() async throws {
        self.processes = []
        self.syncDelays = []
        for number in self.ports.indices { try self.launch(number, state: "new") }
        let start = ContinuousClock.now
        while (try? await self.revision()) == nil {
            guard self.processes.allSatisfy(\.isRunning), ContinuousClock.now - start < .seconds(60) else {
                throw Failure("\(self.program) did not start; see \(self.directory)/log0")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// The index of the member that receives the load; see ``port``.
    var leader: Int { self.ports.firstIndex(of: self.port) ?? 0 }

    func status(of member: Int) async throws -> StatusResponse {
        try await self.connector.connect(to: ["http://127.0.0.1:\(self.ports[member])"], timeout: .seconds(30)).status()
    }

    /// The highest raft term among the members.
    func highestTerm() async throws -> UInt64 {
        var term: UInt64 = 0
        for member in self.ports.indices { term = max(term, try await self.status(of: member).raftTerm) }
        return term
    }

    /// Blocks until every member has applied all committed writes, by making a linearizable read on each.
    func waitUntilApplied() throws {
        let request = RangeRequest(key: [0]).encoded()
        for port in self.ports {
            let connection = try RawConnection(port: port, method: "KV/Range")
            // An election fails the reads that are in progress, so a failed read is repeated once.
            if (try? connection.call(request)) == nil { try connection.call(request) }
        }
    }

    /// The sum and the count of a member's histogram `etcd_disk_<kind>_duration_seconds`.
    func diskTime(_ kind: String, of member: Int) throws -> (seconds: Double, count: Double) {
        let (file, url) = (self.directory + "/metrics", "http://127.0.0.1:\(self.ports[member])/metrics")
        _ = try measured("/usr/bin/curl", ["-sf", "--noproxy", "*", "-o", file, url])
        let lines = try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n")
        func value(_ suffix: String) throws -> Double {
            let name = "etcd_disk_\(kind)_duration_seconds_\(suffix) "
            guard let line = lines.first(where: { $0.hasPrefix(name) }), let value = Double(line.dropFirst(name.count)) else {
                throw Failure("\(self.engine) has no metric \(name)")
            }
            return value
        }
        return (try value("sum"), try value("count"))
    }

    /// Verifies by each member's own metrics that its WAL syncs were delayed. Returns the leader's mean sync time in seconds.
    func verifyWALSyncs(takeAtLeast delay: Duration) throws -> Double {
        let means = try self.ports.indices.map { try self.diskTime("wal_fsync", of: $0) }.map { $0.seconds / $0.count }
        guard means.allSatisfy({ $0 >= delay.seconds }), self.syncDelays.allSatisfy({ $0.delayedSyncs > 0 }) else {
            throw Failure("\(self.engine): the delay of \(delay) was not in effect: mean WAL syncs took \(means) s")
        }
        return means[self.leader]
    }

    private func leaderPort() async throws -> Int {
        for (member, port) in self.ports.enumerated() {
            let status = try await self.status(of: member)
            if status.leader == status.header.memberID { return port }
        }
        throw Failure("\(self.program): nobody leads")
    }

    /// Ends the members, who keep their data.
    func end() {
        for process in self.processes where process.isRunning { process.terminate() }
        for process in self.processes { process.waitUntilExit() }
    }

    func stop(keepingData: Bool = false) async {
        await self.connector.close()
        // etcd would wait for its watch streams.
        for process in self.processes where !keepingData && process.isRunning { kill(process.processIdentifier, SIGKILL) }
        self.end()
        if !keepingData { self.removeData() }
    }

    func removeData() {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// The keys of ``fill(keys:value:)`` are in the order of their numbers.
    static func key(_ number: Int) -> [UInt8] { Array("/registry/things/\(10_000_000 + number)".utf8) }

    /// Puts `keys` keys of their own, with values of `value` bytes that no two rows share. Neighbours are not written one after
    /// the other, and so do not lie side by side, as in a database that has been in use.
    func fill(keys: Int, value: Int) async throws {
        let (batch, connection) = (100, self.connection)
        var next = stride(from: 0, to: keys, by: batch).makeIterator()
        try await withThrowingTaskGroup(of: Void.self) { group in
            @discardableResult func add() -> Bool {
                guard let first = next.next() else { return false }
                group.addTask {
                    let puts = (first..<min(keys, first + batch)).map { index in
                        RequestOp.put(PutRequest(key: Self.key(index * 7_368_787 % keys), value: filler(index, value)))
                    }
                    _ = try await connection.txn(TxnRequest(success: puts))
                }
                return true
            }
            for _ in 0..<16 { add() }
            while try await group.next() != nil { add() }
        }
    }

    /// Writes the member's snapshot to `file`; returns its size in bytes.
    func snapshot(into file: String) async throws -> Int64 {
        _ = FileManager.default.createFile(atPath: file, contents: nil)
        guard let handle = FileHandle(forWritingAtPath: file) else { throw Failure("cannot write \(file)") }
        try await self.connection.snapshot { chunk in try handle.write(contentsOf: Data(chunk.blob)) }
        let size = try handle.offset()
        try handle.close()
        return Int64(size)
    }

    func revision() async throws -> Int64 {
        try await self.connection.range(RangeRequest(key: [0])).header.revision
    }

    /// Sends one request over and over; see ``H2Load/run(_:body:server:connections:streams:seconds:log:)``.
    func load(_ method: String, body: String, connections: Int, streams: Int, seconds: Double) throws -> Load {
        let server = self.tls != nil ? "https://127.0.0.1:\(self.port + Self.secureOffset)" : "http://127.0.0.1:\(self.port)"
        return try H2Load.run(
            method, body: body, server: server, connections: connections, streams: streams, seconds: seconds,
            log: self.directory + "/h2load.log")
    }

    func load(_ method: String, _ request: some WireMessage, connections: Int, streams: Int, seconds: Double) throws -> Load {
        let body = self.directory + "/request.bin"
        try Data(gRPCFrame(request.encoded())).write(to: URL(fileURLWithPath: body))
        return try self.load(method, body: body, connections: connections, streams: streams, seconds: seconds)
    }

    /// Puts 256 bytes over and over.
    func putLoad(connections: Int, streams: Int, seconds: Double) async throws -> Load {
        let revision = try await self.revision()
        let load = try self.load("KV/Put", PutRequest.small, connections: connections, streams: streams, seconds: seconds)
        // A refusal is an answer with status 200 too: only what was written counts.
        let written = try await self.revision() - revision
        guard written >= load.latencies.count else { throw Failure("\(load.latencies.count) answers, \(written) puts") }
        return load
    }

    /// Puts per second, as the server itself counted them.
    func puts(_ body: String, connections: Int, streams: Int, seconds: Double) async throws -> Double {
        let before = try await self.revision()
        let start = ContinuousClock.now
        _ = try self.load("KV/Put", body: body, connections: connections, streams: streams, seconds: seconds)
        return Double(try await self.revision() - before) / (ContinuousClock.now - start).seconds
    }

    /// User and system time of all members since their start, in seconds.
    var cpuSeconds: Double { self.processes.map(\.cpuSeconds).reduce(0, +) }

    /// The same of the first member's threads that have this name.
    func cpuSeconds(ofThreads name: String) -> Double {
        let tasks = "/proc/\(self.processes[0].processIdentifier)/task"
        func read(_ path: String) -> String { (try? String(contentsOfFile: "\(tasks)/\(path)", encoding: .utf8)) ?? "" }
        let named = ((try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? []).filter {
            read("\($0)/comm") == name + "\n"
        }
        return named.compactMap { Double(read("\($0)/schedstat").prefix { $0 != " " }) }.reduce(0, +) / 1e9
    }

    /// Has ``peakMegabytes`` count from now.
    func forgetPeak() {
        for process in self.processes {
            try? FileHandle(forWritingAtPath: "/proc/\(process.processIdentifier)/clear_refs")?.write(
                contentsOf: Data("5".utf8))
        }
    }

    var peakMegabytes: Double { self.megabytesByMember("VmHWM").reduce(0, +) }

    /// The resident memory of all members now, in megabytes.
    var residentMegabytes: Double { self.megabytesByMember("VmRSS").reduce(0, +) }

    /// A memory field of `/proc/<pid>/status` for each member, in megabytes.
    func megabytesByMember(_ field: String) -> [Double] {
        self.processes.map { Benchmarks.residentMegabytes(of: "\($0.processIdentifier)", field: field) }
    }
}

/// Bytes that neither repeat nor compress, from a number.
func filler(_ seed: Int, _ count: Int) -> [UInt8] {
    var state = UInt64(truncatingIfNeeded: seed) &* 0x9E37_79B9_7F4A_7C15 | 1
    return (0..<count).map { _ in
        state ^= state << 13
        state ^= state >> 7
        state ^= state << 17
        return UInt8(truncatingIfNeeded: state)
    }
}

/// A request as gRPC frames it.
func gRPCFrame(_ request: [UInt8]) -> [UInt8] {
    [0] + (0..<4).map { UInt8(truncatingIfNeeded: request.count >> (24 - 8 * $0)) } + request
}
