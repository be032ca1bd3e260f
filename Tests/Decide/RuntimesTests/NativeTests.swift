internal import Glibc
internal import Platform
internal import TestSupport
internal import Testing

@testable internal import Runtimes

/// What is particular to members that `quorate` itself runs.
@Suite("Native members", .serialized, .timeLimit(.minutes(5)))
struct NativeTests {
    @Test("A member whose program was replaced or removed is found, told apart, and stopped")
    func upgraded() async throws {
        let engine = TestEngine.native
        try engine.require()
        try await Machine.run { machine in
            let program = machine.root + "/bin/quorate"
            try machine.disk.makeDirectory(machine.root + "/bin")
            try await machine.copyProgram(engine.directory + "/quorate", to: program)
            let runtime = machine.runtime { $0.nativeProgram = program }
            var choice = engine.choice
            choice.binaryDirectory = nil
            let cluster = machine.cluster("c", choice)
            let member = try await runtime.bootstrap(cluster, engine, members: ["a"])[0]
            let pid = try #require(member.pid)
            #expect(executable(of: String(pid)) == program && member.engine == .native)

            try machine.disk.remove(program)
            // The kernel shows it as deleted; the name that it had is what counts.
            #expect(executable(of: String(pid)) == program)
            let upgraded = machine.runtime { $0.nativeProgram = program }
            let found = try await upgraded.members(of: cluster)[0]
            #expect(found.pid == pid && found.engine == .native && found.tuning != nil && found.data == .present)
            await fails(.engineMissing) { try await upgraded.checkEngine(of: cluster) }
            // What runs can be run again, wherever the upgrade put the new one.
            try await machine.runtime { $0.nativeProgram = "/proc/\(pid)/exe" }.checkEngine(of: cluster)
            try await upgraded.stop("a", of: cluster, grace: .seconds(10))
            #expect(!exists(pid) || Ending.reap(pid) != nil)
            #expect(try await runtime.members(of: cluster)[0].lastOutput == nil)
        }
    }

    @Test("A member that runs another program than a start would is told of; the same bytes in a new file are the same program")
    func compared() async throws {
        let engine = TestEngine.native
        try engine.require()
        try await Machine.run { machine in
            let program = machine.root + "/bin/quorate"
            try machine.disk.makeDirectory(machine.root + "/bin")
            try await machine.copyProgram(engine.directory + "/quorate", to: program)
            let runtime = machine.runtime { $0.nativeProgram = program }
            var choice = engine.choice
            choice.binaryDirectory = nil
            let cluster = machine.cluster("c", choice)
            let member = try await runtime.bootstrap(cluster, engine, members: ["a"])[0]

            /// The program is asked for its version beside the first looks.
            func installed() async throws -> InstalledProgram {
                try await poll("the version is known") { try await runtime.members(of: cluster)[0].installed }
            }
            let first = try await installed()
            #expect(first.isRunning == true && first.version.hasPrefix("3.5.") && first.isOther(than: first.version) == false)

            // Installed again.
            try await machine.copyProgram(program, to: program + ".new")
            try machine.disk.rename(program + ".new", to: program)
            #expect(try await installed() == first)

            // An upgrade.
            try await machine.copyProgram(program, to: program + ".new")
            let file = try machine.disk.open(program + ".new", .readWrite)
            try file.write([0], at: try file.size())
            try file.close()
            try machine.disk.rename(program + ".new", to: program)
            #expect(try await installed().isRunning == false)
            try await runtime.stop("a", of: cluster, grace: .seconds(10))
            #expect(try await runtime.members(of: cluster)[0].installed == nil)
            _ = try await runtime.start("a", of: cluster, with: options([member.place], state: .existing))
            #expect(try await installed().isRunning == true)
        }
    }

    @Test("The program's file may have any name, and be a link", arguments: ["quorate-1.2", "current"])
    func renamed(_ name: String) async throws {
        let engine = TestEngine.native
        try engine.require()
        try await Machine.run { machine in
            let directory = machine.root + "/bin"
            try machine.disk.makeDirectory(directory)
            try await machine.copyProgram(engine.directory + "/quorate", to: directory + "/quorate-1.2")
            let link = try await machine.runtime().run(
                "/bin/ln", ["-s", "quorate-1.2", directory + "/current"], timeLimit: .seconds(10))
            try #require(link.ending == .exited(0))
            let runtime = machine.runtime { $0.nativeProgram = "\(directory)/\(name)" }
            var choice = engine.choice
            choice.binaryDirectory = nil
            let cluster = machine.cluster("c", choice)
            let member = try await runtime.bootstrap(cluster, engine, members: ["a"])[0]
            let pid = try #require(member.pid)
            #expect(member.engine == .native && executable(of: String(pid)) == directory + "/quorate-1.2")
            // Another controller finds it, and stops it.
            let other = machine.runtime()
            #expect(try await other.members(of: cluster).map(\.pid) == [pid])
            try await other.stop("a", of: cluster, grace: .seconds(10))
            #expect(!exists(pid) || Ending.reap(pid) != nil)
        }
    }

    @Test("Data goes from etcd to native and back, on the same place")
    func there() async throws {
        for engine in [TestEngine.etcd35, .native] { try engine.require() }
        try await Machine.run { machine in
            let runtime = machine.runtime()
            var place: MemberLocation?
            for (round, engine) in [TestEngine.etcd35, .native, .etcd35, .native].enumerated() {
                let cluster = machine.cluster("c", engine.choice)
                if place == nil { place = try await runtime.bootstrap(cluster, engine, members: ["a"])[0].place }
                let here = try #require(place)
                let member = try await runtime.start("a", of: cluster, with: options([here], state: .existing))
                #expect(member.engine == engine.choice.type && member.place == here)
                try await runtime.healthy([here], engine)
                let response = try await runtime.etcdctl(engine, [here], ["put", "round-\(round)", engine.rawValue])
                #expect(response.ending == .exited(0))
                let all = try await runtime.etcdctl(engine, [here], ["get", "--prefix", "round-", "--print-value-only"])
                #expect(all.output.split(separator: "\n").count == round + 1)
                try await runtime.stop("a", of: cluster, grace: .seconds(10))
            }
        }
    }

    @Test("What a controller was told by its environment is not told to members")
    func environment() {
        let given = [
            "QUORATE_SERVER": "http://127.0.0.1:1", "ETCD_NAME": "other", "NOTIFY_SOCKET": "/run/x", "PATH": "/bin",
            "TZ": "UTC",
        ]
        for type in EngineType.allCases {
            let engine = EngineProgram(type: type, path: "/x", version: "3.5.1")
            #expect(memberEnvironment(given, engine: engine) == ["PATH": "/bin", "TZ": "UTC"])
        }
    }

    @Test(
        "Only releases of etcd that may lose entries compare their data when they start",
        arguments: [
            ("3.4.23", false), ("3.5.0", true), ("3.5.1", true), ("3.5.2", true), ("3.5.3", false), ("3.5.21", false),
            ("3.6.14", false), ("3.7.1", false), ("", false),
        ])
    func corruptCheck(_ version: String, _ isChecked: Bool) {
        let place = MemberLocation(
            name: "a", clientURL: "http://127.0.0.1:1", peerURL: "http://127.0.0.1:2", dataDirectory: "/a/data")
        for type in EngineType.allCases {
            let engine = EngineProgram(type: type, path: "/x", version: version)
            let arguments = etcdArguments(place, options([place]), engine, in: MemberDirectory(path: "/a"))
            let flag = "--experimental-initial-corrupt-check=true"
            #expect(arguments.contains(flag) == (isChecked && type == .etcd))
            // etcd 3.7 ends at once where it is given such a flag.
            #expect(isChecked || !arguments.contains { $0.hasPrefix("--experimental-") })
        }
    }

    @Test("Of a trap the words that say why are kept, and not its trace")
    func trap() async throws {
        try await Machine.run { machine in
            let log = MemberLog(path: machine.root + "/etcd.log", limit: 1000, kept: 1, disk: machine.disk)
            try log.announce("quorate member --name a", at: Timestamp(seconds: 0))
            let lines = [
                #"{"level":"info","ts":"2026-01-01T00:00:00Z","logger":"member","msg":"serving"}"#,
                "Store/Store.swift:12: Fatal error: a revision went back", "", "*** Signal 4: Backtracing from 0x1",
                "0 f at /x",
            ]
            try machine.write(try machine.text(of: log.path) + lines.joined(separator: "\n") + "\n", to: log.path)
            #expect(try log.lastOutput() == ["Store/Store.swift:12: Fatal error: a revision went back"])
            try log.announce("etcd --name a", at: Timestamp(seconds: 0))
            let panic = [
                #"{"level":"panic","msg":"cannot replay","error":"bad entry"}"#, "panic: cannot replay", "",
                "goroutine 1 [running]:",
                "main.run()", "\tmain.go:1", "main.main()", "\tmain.go:2",
            ]
            try machine.write(try machine.text(of: log.path) + panic.joined(separator: "\n") + "\n", to: log.path)
            #expect(try log.lastOutput() == ["panic: cannot replay: bad entry"])
        }
    }
}

extension Machine {
    /// A copy that can be run.
    func copyProgram(_ source: String, to target: String) async throws {
        let result = try await self.runtime().run("/bin/cp", [source, target], timeLimit: .seconds(30))
        try #require(result.ending == .exited(0), "\(result.output)")
    }
}
