internal import Platform
internal import TestSupport
internal import Testing

@testable internal import Runtimes

@Suite("Engines", .timeLimit(.minutes(5)))
struct EngineTests {
    @Test("The program whose version is the wanted one is found, first where the spec says, then on PATH")
    func found() async throws {
        for engine in [TestEngine.etcd34, .etcd35] { try engine.require() }
        try await Machine.run { machine in
            let (older, newer) = (TestEngine.etcd34, TestEngine.etcd35)
            let runtime = machine.runtime { $0.environment["PATH"] = "/nowhere:\(newer.directory):\(older.directory)" }
            for (version, binaries, path) in [
                ("3.4", nil, older.directory), ("3.5", nil, newer.directory), ("3.5", older.directory, newer.directory),
                (try EtcdBinary.find(.v35).release, nil, newer.directory), ("3.4", newer.directory, older.directory),
            ] {
                let choice = EngineChoice(type: .etcd, version: version, binaryDirectory: binaries)
                let engine = try await runtime.engine(for: choice)
                #expect(engine.path == path + "/etcd")
            }
            // Each program was asked once.
            #expect(await runtime.versions.count == 2)
        }
    }

    @Test("No such engine: the message says what is there and what to install")
    func missing() async throws {
        try TestEngine.etcd34.require()
        try await Machine.run { machine in
            let directory = TestEngine.etcd34.directory
            let runtime = machine.runtime { $0.environment["PATH"] = directory }
            let version = try await runtime.engine(for: TestEngine.etcd34.choice).version
            let expected = [
                "3.5": ["no etcd 3.5 on", "\(directory)/etcd is \(version)", "binaryDirectory"],
                "3.4.99": ["no etcd 3.4.99 on", "is \(version)", "apt-get install etcd-server etcd-client"],
                "": ["no etcd"], "3.50": ["no etcd 3.50"],
            ]
            for (version, words) in expected.sorted(by: { $0.key < $1.key }) {
                let choice = EngineChoice(type: .etcd, version: version, binaryDirectory: nil)
                let error = await fails(.engineMissing) { try await runtime.engine(for: choice) }
                for word in words { #expect("\(error as Any)".contains(word)) }
            }
        }
    }

    @Test(
        "Programs that are none are passed over and named", arguments: ["#!/bin/sh\nexit 3\n", "#!/bin/sh\necho hello\n", "?"])
    func broken(_ program: String) async throws {
        try await Machine.run { machine in
            try machine.write(program, to: machine.root + "/bin/etcd")
            let runtime = machine.runtime { $0.environment["PATH"] = "" }
            let choice = EngineChoice(type: .etcd, version: "3.5", binaryDirectory: machine.root + "/bin")
            for isExecutable in [false, true] {
                if isExecutable {
                    _ = try await runtime.run("/bin/chmod", ["+x", machine.root + "/bin/etcd"], timeLimit: .seconds(10))
                }
                let error = await fails(.engineMissing) { try await runtime.engine(for: choice) }
                #expect("\(error as Any)".contains(machine.root + "/bin/etcd"))
            }
        }
    }

    @Test("The native engine is quorate itself, or one that the spec names; it keeps etcd 3.5 or 3.6")
    func native() async throws {
        try TestEngine.native.require()
        try await Machine.run { machine in
            let program = TestEngine.native.directory + "/quorate"
            var choice = TestEngine.native.choice
            choice.binaryDirectory = nil
            // This process is no quorate, and nothing on PATH counts.
            let mine = machine.runtime { $0.environment["PATH"] = TestEngine.native.directory }
            #expect(await mine.nativePrograms == [try #require(executable()), "/proc/self/exe"])
            await fails(.engineMissing) { try await mine.engine(for: choice) }

            let runtime = machine.runtime { $0.nativeProgram = program }
            let engine = try await runtime.engine(for: choice)
            #expect(engine.path == program && engine.type == .native && engine.isAtLeast(3, 5) && !engine.isAtLeast(3, 6))
            try await runtime.checkEngine(of: machine.cluster("c", choice))

            choice.version = "3.6"
            let newer = try await runtime.engine(for: choice)
            #expect(newer.path == program && newer.version.hasPrefix("3.6."))
            #expect(newer.subcommand == ["member", "--etcd-version", "3.6"] && engine.subcommand == ["member"])

            choice.version = "3.4"
            let error = await fails(.engineMissing) { try await runtime.engine(for: choice) }
            #expect("\(error as Any)".contains("no native engine 3.4") && "\(error as Any)".contains("use version 3.5"))

            let gone = machine.runtime { $0.nativeProgram = machine.root + "/gone/quorate" }
            choice.version = "3.5"
            let missing = await fails(.engineMissing) { try await gone.checkEngine(of: machine.cluster("c", choice)) }
            #expect("\(missing as Any)".contains(machine.root + "/gone/quorate"))
        }
    }

    @Test("A native member is told which release it keeps, where that is not 3.5")
    func subcommands() {
        func subcommand(_ type: EngineType, _ version: String) -> [String] {
            EngineProgram(type: type, path: "/x", version: version).subcommand
        }
        #expect(["", "3.5", "3.5.21"].allSatisfy { subcommand(.native, $0) == ["member"] })
        #expect(["3.6", "3.6.14"].allSatisfy { subcommand(.native, $0) == ["member", "--etcd-version", "3.6"] })
        #expect(["3.4.23", "3.5.1", "3.7.1"].allSatisfy { subcommand(.etcd, $0) == [] })
    }

    @Test("A program that does not know the release is named as one that was asked for it")
    func olderQuorate() async throws {
        try await Machine.run { machine in
            let program = machine.root + "/bin/quorate"
            // As a quorate that keeps 3.5 alone answers.
            try machine.write(
                "#!/bin/sh\n[ \"$*\" = 'member --version' ] && echo 'etcd Version: 3.5.21' || exit 64\n", to: program)
            _ = try await machine.runtime().run("/bin/chmod", ["+x", program], timeLimit: .seconds(10))
            let runtime = machine.runtime { $0.nativeProgram = program }
            var choice = EngineChoice(type: .native, version: "3.5", binaryDirectory: nil)
            #expect(try await runtime.engine(for: choice).version == "3.5.21")
            choice.version = "3.6"
            let error = await fails(.engineMissing) { try await runtime.engine(for: choice) }
            let words = [
                "found no quorate binary to run members of etcd 3.6 with", program, "asked for its version of etcd 3.6",
            ]
            for word in words { #expect("\(error as Any)".contains(word)) }
        }
    }

    @Test("A member is not started with a version that its data cannot be made fit for")
    func unfitData() async throws {
        try await Machine.run { machine in
            let program = machine.root + "/bin/etcd"
            try machine.write("#!/bin/sh\necho 'etcd Version: 3.7.1'\n", to: program)
            let runtime = machine.runtime { $0.prepareData = { "\($1) cannot read \($0)" } }
            _ = try await runtime.run("/bin/chmod", ["+x", program], timeLimit: .seconds(10))
            let choice = EngineChoice(type: .etcd, version: "3.7", binaryDirectory: machine.root + "/bin")
            let cluster = machine.cluster("unfit", choice)
            let place = try await runtime.provision("unfit-1", of: cluster)
            try machine.write("x", to: place.dataDirectory + "/member/snap/db")
            try machine.write("", to: place.dataDirectory + "/member/wal/0000000000000000-0000000000000000.wal")
            let error = await fails(.refused) { try await runtime.start("unfit-1", of: cluster, with: options([place])) }
            #expect("\(error as Any)".contains("3.7.1 cannot read \(place.dataDirectory)"))
        }
    }

    @Test("A tool that does not end is killed")
    func timeLimit() async throws {
        try await Machine.run { machine in
            await fails(.other) {
                try await machine.runtime().run("/bin/sleep", ["infinity"], timeLimit: .milliseconds(50))
            }
        }
    }

    @Test("Versions match by their parts")
    func versions() {
        let engine = EngineProgram(type: .etcd, path: "/etcd", version: "3.5.10")
        #expect(["3", "3.5", "3.5.10"].allSatisfy(engine.matches))
        #expect(!["", "3.5.1", "3.5.10.1", "3.6", "5"].contains(where: engine.matches))
        #expect(engine.isAtLeast(3, 5) && engine.isAtLeast(3, 4) && !engine.isAtLeast(3, 6) && !engine.isAtLeast(4, 0))
        #expect(EngineProgram.version(in: "etcd Version: 3.4.23\nGit SHA: x\n") == "3.4.23")
        #expect(EngineProgram.version(in: "etcdctl version: 3.4.23") == nil)
    }
}
