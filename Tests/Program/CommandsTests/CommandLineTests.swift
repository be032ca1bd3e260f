internal import ArgumentParser
internal import CLITestSupport
internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands
@testable internal import Platform
@testable internal import Services

@Suite("The command line")
struct CommandLineTests {
    private func ending(_ arguments: String...) -> (status: CommandStatus, text: String) {
        do {
            _ = try Quorate.parseAsRoot(arguments)
            return (.done, "")
        } catch {
            return Entry.ending(of: error)
        }
    }

    @Test(
        "A wrong command line ends with 2",
        arguments: [
            ["get", "xx"], ["get", "ec/"], ["get", "ec,es/a"], ["get", "ec/a", "b"], ["get", "--watch"], ["describe", "ec"],
            ["describe", "xx/a"], ["get", "ec", "-o", "toml"], ["frobnicate"], ["plan"],
            ["plan", "orders", "-f", "orders.yaml"],
            ["run", "--listen", "7300"], ["run", "--listen", "0.0.0.0:7300"], ["run", "--listen", "unix:"],
            ["run", "--log-level", "loud"], ["run", "--store", "127.0.0.1:2379"],
            ["run", "--store", ""], ["run", "--join-listen", "[::]:7301"], ["run", "--join-listen", "fd00::1:7301"],
            ["run", "--metrics-listen", "7303"], ["run", "--metrics-listen", "unix:/run/m.sock"],
            ["apply"], ["completions", "tcsh"], ["restore"], ["endpoints"],
            ["restore", "orders", "--to-revision", "0"], ["restore", "orders", "--to-revision", "7", "--before-delete", "/k"],
            ["restore", "orders", "--before-delete", ""], ["restore", "orders", "--to-time", "noon"], ["delete", "ec"],
            ["validate"],
        ])
    func wrong(arguments: [String]) {
        do {
            _ = try Quorate.parseAsRoot(arguments)
            Issue.record("\(arguments) was taken")
        } catch {
            let ending = Entry.ending(of: error)
            #expect(ending.status == .usage)
            #expect(ending.text.hasPrefix("Error: "))
        }
    }

    @Test(
        "A right one is taken",
        arguments: [
            ["get"], ["get", "all"], ["get", "ec,es"], ["get", "ec/orders"], ["describe", "orders"], ["describe", "ec/orders"],
            ["get", "ec"], ["get", "EtcdClusters", "orders", "-o", "json"], ["get", "es", "--watch"],
            ["run", "specs/", "a.yaml"], ["run", "--join-listen", "[fd00::1]:7301"],
            ["run", "--metrics-listen", "0.0.0.0:7303"], ["run", "--metrics-listen", "[::]:0"],
            ["run", "--listen", "unix:/run/q.sock", "--store", "http://a:2379,https://b:2379", "--log-format", "json"],
            ["restore", "orders", "--from", "file:///a", "--approve"], ["restore", "orders", "--to-revision", "7"],
            ["restore", "orders", "--to-time", "2026-11-22T14:03:22Z", "--approve"],
            ["restore", "orders", "--before-delete", "/k", "--from", "a"], ["plan", "-f", "orders.yaml"],
            ["delete", "ec", "orders", "--yes"],
            ["snapshot", "orders", "--wait"], ["apply", "-f", "a", "-f", "b"], ["completions", "fish"], ["version"],
            ["endpoints", "orders"],
        ])
    func right(arguments: [String]) throws {
        _ = try Quorate.parseAsRoot(arguments)
    }

    @Test("Every command has help with an example")
    func help() {
        func walk(_ command: any ParsableCommand.Type, _ path: [String]) {
            let commands = command.configuration.subcommands + command.configuration.groupedSubcommands.flatMap(\.subcommands)
            if commands.isEmpty {
                let ending = Entry.ending(of: CleanExit.helpRequest(command))
                #expect(ending.status == .done)
                #expect(command.configuration.discussion.contains("Example"), "\(path)")
                #expect(command.configuration.discussion.contains("quorate \(path.joined(separator: " "))"), "\(path)")
                #expect(!command.configuration.abstract.isEmpty)
            }
            for command in commands { walk(command, path + [command._commandName]) }
        }
        walk(Quorate.self, [])
    }

    @Test("Errors end as they say")
    func endings() {
        #expect(Entry.ending(of: CommandError(.unsafe, "no")) == (.unsafe, "error: no\n"))
        #expect(Entry.ending(of: CommandError.quietly(.usage)) == (.usage, ""))
        #expect(Entry.ending(of: CancellationError()).status == .failed)
        for (code, status) in [
            (400, CommandStatus.usage), (422, .usage), (403, .unsafe), (404, .failed), (409, .failed), (500, .failed),
        ] {
            #expect(Entry.ending(of: RefusedRequest(code: code, reason: "", message: "m")) == (status, "error: m\n"))
        }
    }

    @Test("Without a word a controller listens where only its owner can ask")
    func standardSocket() {
        func paths(_ runtime: String?, _ service: String?, _ user: UInt32) -> [String] {
            StandardSocket(runtimeDirectory: runtime, serviceDirectory: service, user: user).paths
        }
        let ofPerson = ["/run/user/7/quorate.sock", "/tmp/quorate-7/quorate.sock", "/run/quorate/quorate.sock"]
        #expect(paths("/run/user/7", nil, 7) == ofPerson)
        #expect(paths(nil, nil, 7)[0] == "/run/user/7/quorate.sock")
        #expect(paths(nil, nil, 0) == ["/run/quorate/quorate.sock", "/tmp/quorate-0/quorate.sock", "/run/user/0/quorate.sock"])
        #expect(paths(nil, "/run/quorate:/run/more", 9)[0] == "/run/quorate/quorate.sock")
    }

    @Test("Where the system has no directory for a user, one is made that only they can open, and no other is taken")
    func socketWithoutRuntimeDirectory() throws {
        let root = try TemporaryDirectory()
        let directory = "\(root.path)/quorate-\(getuid())"
        let socket = StandardSocket(
            runtimeDirectory: nil, serviceDirectory: "", user: getuid(), run: "\(root.path)/run", temporary: root.path)
        func mode() -> mode_t {
            var info = stat()
            return unsafe lstat(directory, &info) == 0 ? info.st_mode & 0o777 : 0
        }
        #expect(try socket.toListen() == "unix:\(directory)/quorate.sock")
        #expect(try socket.toAsk() == "unix:\(directory)/quorate.sock")
        #expect(mode() == 0o700)
        unsafe chmod(directory, 0o755)
        _ = try socket.toListen()
        #expect(mode() == 0o700)
        unsafe chmod(directory, 0o777)
        #expect(throws: CommandError.self) { try socket.toListen() }
        unsafe rmdir(directory)
        unsafe symlink(root.path, directory)
        #expect(throws: CommandError.self) { try socket.toListen() }
    }

    @Test("An agent's port must be in range", arguments: ["0", "65536"])
    func agentPort(port: String) throws {
        _ = try Quorate.parseAsRoot(["agent", "--data-dir", "/a", "--port", "65535"])
        #expect(throws: (any Error).self) { _ = try Quorate.parseAsRoot(["agent", "--data-dir", "/a", "--port", port]) }
    }

    @Test("A source is sent as a whole URI")
    func sources() {
        #expect(RestoreSource.uri(of: "file:///a") == "file:///a")
        #expect(RestoreSource.uri(of: "/a/./b/../c") == "file:///a/c")
        #expect(RestoreSource.uri(of: "c").hasPrefix("file:///"))
    }

    @Test(
        "A file without objects is an error by itself, and a warning among others",
        arguments: ["", " \n", "# comment\n", "---\n", "---\n# comment\n---\n", "\u{FEFF}"])
    func emptySpec(text: String) throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let empty = "\(directory.path)/empty.yaml"
        func write(_ text: String, to path: String) throws {
            let file = try RealDisk().open(path, .create)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
        }
        try write(text, to: empty)
        for path in [empty, directory.path] { #expect(Validate.summary(of: ManifestFiles.read([path])) == "1 error in 1 file") }
        try write(Samples.manifest, to: "\(directory.path)/orders.yaml")
        let read = ManifestFiles.read([directory.path])
        #expect(read.errors == [] && read.objects.count == 1)
        #expect(read.warnings == ["\(empty): contains no objects, and is skipped"])
        try write("apiVersion: v1\nkind: List\nitems: []\n", to: "\(directory.path)/list.yaml")
        #expect(ManifestFiles.read(["\(directory.path)/list.yaml"]).errors == [])
    }

    @Test("validate counts files, objects and errors; a file that is not there is one")
    func validate() throws {
        let good = try TemporaryFile(Samples.manifest)
        let bad = try TemporaryFile(Samples.manifest + "  pused: true\n")
        defer {
            good.remove()
            bad.remove()
        }
        let read = ManifestFiles.read([good.path])
        #expect(Validate.summary(of: read) == "1 object in 1 file: valid")
        let wrong = ManifestFiles.read([good.path, bad.path, "/nowhere.yaml"])
        #expect(wrong.objects.count == 1)
        #expect(wrong.errors.count == 2 && wrong.errors[1] == "/nowhere.yaml: No such file or directory")
        #expect(Validate.summary(of: wrong) == "2 errors in 3 files")
        // A time zone is looked up where there is a database of them.
        let zoned = try TemporaryFile(
            "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: a}\nspec:\n  backup:\n"
                + "    schedule: \"0 3 * * *\"\n    timeZone: Europe/Berln\n")
        defer { zoned.remove() }
        #expect(ManifestFiles.read([zoned.path]).errors.isEmpty)
        let known = ManifestFiles.read([zoned.path], knowsZone: { $0 == "Europe/Berln" })
        #expect(known.errors.isEmpty && known.objects.count == 1)
        let unknown = ManifestFiles.read([zoned.path], knowsZone: { _ in false })
        let place = #"\#(zoned.path):7:15: spec.backup.timeZone: "Europe/Berln": is not a time zone that this host knows"#
        #expect(unknown.objects.isEmpty && unknown.errors.count == 1 && unknown.errors[0].hasPrefix(place))
    }

    @Test(
        "Flags that a native member refuses are errors, or warnings where the cluster may run etcd",
        arguments: [
            ("type: Native", "--enable-v2", 1, 1), ("", "--log-level=loud", 1, 0), ("", "--max-wal=3", 1, 0),
            ("type: Etcd", "--enable-v2", 0, 0), ("version: '3.4'", "--enable-v2", 0, 0), ("", "--log-level=warn", 0, 0),
        ])
    func nativeFlags(engine: String, flag: String, problems: Int, certain: Int) throws {
        let file = try TemporaryFile(
            "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: a}\n"
                + "spec: {engine: {\(engine)}, options: {extraArgs: [\(flag)]}}\n")
        defer { file.remove() }
        let read = ManifestFiles.read([file.path])
        #expect(read.checkingNativeFlags(assumesNew: true).errors.count == problems)
        let applied = read.checkingNativeFlags()
        #expect(applied.errors.count == certain && applied.warnings.count == problems - certain)
        #expect(applied.objects.count == 1 - certain)
    }

    @Test("What deleting means")
    func deleting() {
        var cluster = Samples.cluster()
        #expect(Delete.meaning(of: cluster).contains("keep their data"))
        cluster.spec.deletionPolicy = .delete
        #expect(Delete.meaning(of: cluster).contains("permanently"))
    }

    @Test("Deleting tells of a file that stays")
    func deletingWithFile() throws {
        var cluster = Samples.cluster()
        #expect(Delete.file(of: cluster) == nil)
        cluster.metadata.annotations[SpecFileNote.annotation] = SpecFileNote(file: "/specs/orders.yaml", line: 3).text
        let text = try #require(Delete.file(of: cluster))
        #expect(text.contains("/specs/orders.yaml is kept") && text.contains("is not re-created"))
    }

    @Test("One object in two files is an error that names both, and neither gives it")
    func collision() throws {
        let files = try [TemporaryFile(Samples.manifest), TemporaryFile("# a copy\n" + Samples.manifest)]
        defer { files.forEach { $0.remove() } }
        let read = ManifestFiles.read(files.map(\.path))
        #expect(read.objects.isEmpty && read.errors.count == 1)
        #expect(
            read.errors[0].hasPrefix(
                "\(files[1].path):5:9: metadata.name: EtcdCluster \"orders\" is already defined in \(files[0].path):4"))
        // One file that is named twice is one file.
        #expect(ManifestFiles.read([files[0].path, files[0].path]).objects.count == 1)
    }
}
