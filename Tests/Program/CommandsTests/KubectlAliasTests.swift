internal import ArgumentParser
internal import CLITestSupport
internal import NIOHTTP1
internal import Platform
internal import Recovery
internal import Resources
internal import Testing

@testable import Client
@testable internal import Commands

/// What people type who know kubectl and etcdctl.
@Suite("Habits")
struct KubectlAliasTests {
    private static let root = "/apis/quorate.dev/v1alpha1/namespaces/default"

    /// Has the cluster orders, and a restore of it.
    private static func answer(_ request: FakeRequest) -> FakeAnswer {
        func list(_ items: [String]) -> FakeAnswer {
            .ok(#"{"kind":"List","metadata":{"resourceVersion":"7"},"items":[\#(items.joined(separator: ","))]}"#)
        }
        func text(_ object: some NamedObject) -> String { String(decoding: object.json(), as: UTF8.self) }
        if request.method == .PATCH {
            var cluster = Samples.cluster()
            cluster.spec.replicas = 5
            let note = SpecFileNote(
                file: "/specs/orders.yaml", line: 1, spec: .mapping(["replicas": .int(1)]), lines: ["spec.replicas": 7])
            cluster.metadata.annotations[SpecFileNote.annotation] = note.text
            return .ok(cluster.json())
        }
        return switch request.path {
        case "/apis/quorate.dev/v1alpha1/namespaces/other/etcdclusters": list([])
        case "/apis/quorate.dev/v1alpha1/etcdclusters", "\(self.root)/etcdclusters": list([text(Samples.cluster())])
        case "\(self.root)/etcdclusters?labelSelector=team%3Dshop":
            list([text(EtcdCluster(metadata: ObjectMeta(name: "selected"), spec: Samples.cluster().spec))])
        case "\(self.root)/etcdclusters/orders": .ok(Samples.cluster().json())
        case "\(self.root)/etcdrestores": list([text(Samples.restore())])
        case let path where path.hasPrefix("\(self.root)/") && path.split(separator: "/").count == 6: list([])
        case let path where path.hasPrefix("/api/v1/namespaces/default/events"): list([])
        default: .status(404, "NotFound", "not found")
        }
    }

    private static func run(_ arguments: String...) async throws -> (status: CommandStatus, out: String, notes: String) {
        let recorder = Recorder()
        var status = CommandStatus.failed
        try await FakeController.run(self.answer) { _, address in status = await recorder.run(arguments, at: address) }
        return (status, recorder.out, recorder.notes)
    }

    @Test("Several names, a label selector, and timeouts with or without a unit")
    func namesAndSelectors() async throws {
        let both = try await Self.run("get", "ec/orders", "ec/orders", "-o", "name")
        #expect(both.status == .done && both.out == "etcdcluster/orders\netcdcluster/orders\n")
        #expect(try await Self.run("delete", "ec", "orders", "missing", "--yes").status == .failed)
        let selected = try await Self.run("get", "ec", "-l", "team=shop", "-o", "name")
        #expect(selected.status == .done && selected.out == "etcdcluster/selected\n")
        #expect(["600", "10m"].map { Timeout(argument: $0)?.duration } == [.seconds(600), .seconds(600)])
        #expect(KubectlAliases.parted(["apply", "--dry-run", "-f", "a"]) == ["apply", "--dry-run=server", "-f", "a"])
    }

    @Test("get without a kind lists the kinds that have objects; several kinds are one list in JSON")
    func getAll() async throws {
        let all = try await Self.run("get")
        #expect(all.status == .done && all.notes.isEmpty)
        let tables = all.out.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(tables.count == 6, "two tables of one row, an empty line between them, and the end: \(all.out)")
        #expect(all.out.contains("\nec/orders ") && all.out.contains("\ner/orders-1 "))
        let json = try await Self.run("get", "ec,er,es", "-o", "json")
        #expect(try Node.read(json: Array(json.out.utf8))["items"]?.sequence?.count == 2)
        let none = try await Self.run("get", "es,ed")
        #expect(none.status == .done && none.out.isEmpty && none.notes == "No objects found.\n")
    }

    @Test("An option and its value in one word, tables without their first line, and words of kubectl")
    func kubectlWords() async throws {
        #expect(try await Self.run("get", "ec", "-oname").out == "etcdcluster/orders\n")
        #expect(try await Self.run("get", "ec", "-o=name", "-ndefault").out == "etcdcluster/orders\n")
        let row = try await Self.run("get", "ec", "--no-headers")
        #expect(row.status == .done && row.out.hasPrefix("orders ") && row.out.split(separator: "\n").count == 1)
        #expect(
            KubectlAliases.parted(["member", "-name", "a"]) == ["member", "-name", "a"], "etcd's own flags stay as they are")
        #expect(try await Self.run("status").notes.contains("did you mean describe?"))
    }

    @Test("-o name and the part of JSONPath that is taken")
    func formats() async throws {
        #expect(try await Self.run("get", "ec", "-o", "name").out == "etcdcluster/orders\n")
        #expect(try await Self.run("get", "-o", "name").out == "etcdcluster/orders\netcdrestore/orders-1\n")
        #expect(try await Self.run("get", "ec", "orders", "-o", "jsonpath={.status.phase}").out == "Running")
        #expect(try await Self.run("get", "ec", "-o", "jsonpath={.items[*].metadata.name}").out == "orders")
        #expect(try await Self.run("get", "-o", "jsonpath={.items[*].metadata.name}").out == "orders orders-1")
    }

    @Test(
        "What a path finds",
        arguments: [
            ("{.a.b}", "1"), ("{.a}", #"{"b":1}"#), ("{.l[0]}", "x"), ("{.l[-1]}", "y"), ("{.l[*]}", "x y"), ("{.l[2]}", ""),
            ("{.l[-3]}", ""), ("{.none.b}", ""), (#"{.d\.e/f}"#, "true"), (#"b={.a.b}{"\n"}"#, "b=1\n"),
        ])
    func path(template: String, text: String) throws {
        let node = try Node.read(json: Array(#"{"a":{"b":1},"l":["x","y"],"d.e/f":true}"#.utf8))
        #expect(try ValuePath(template).text(of: node) == text)
    }

    @Test(
        "Other JSONPath is refused with what is taken",
        arguments: [
            "", ".a", "{.a", "{}", "{a}", "{..a}", "{.l[?(@.a==1)]}", "{range .items[*]}", "{.l[0:2]}", "{.*}", "{$.a}",
        ])
    func noPath(template: String) {
        let error = #expect(throws: ValidationError.self) { try ValuePath(template) }
        #expect(error?.message.contains("{.status.phase}") == true)
    }

    @Test("An object is KIND NAME or KIND/NAME; describe takes a cluster's name alone")
    func names() async throws {
        let spaced = try await Self.run("get", "ec", "orders")
        let slashed = try await Self.run("get", "ec/orders")
        #expect(spaced.status == .done && !spaced.out.isEmpty && slashed == spaced)
        let described = try await Self.run("describe", "ec", "orders")
        #expect(described.status == .done && !described.out.isEmpty)
        #expect(try await Self.run("describe", "orders") == described)
        #expect(try await Self.run("describe", "ec/orders") == described)
    }

    @Test("A namespace may be named; -A changes nothing where all objects are in default")
    func namespaces() async throws {
        let plain = try await Self.run("get", "ec")
        #expect(try await Self.run("get", "ec", "-n", "default") == plain)
        #expect(try await Self.run("get", "ec", "-A") == plain)
        #expect(try await Self.run("get", "ec", "-n", "other").notes == "No etcdclusters found.\n")
        #expect(try await Self.run("get", "ec/orders", "-A").status == .usage)
        #expect(ControllerClient.path("etcdclusters", "a", namespace: "b").hasSuffix("/namespaces/b/etcdclusters/a"))
    }

    @Test(
        "A wrong word gets one line with the right one",
        arguments: [
            (["gett", "ec"], #"There is no command "gett"; did you mean get?"#),
            (["host", "tokn"], #"There is no command "tokn"; did you mean token?"#),
            (["frobnicate"], #"There is no command "frobnicate"; quorate help --all lists the commands."#),
            (["get", "clustr"], #"There is no kind "clustr"; did you mean cluster?"#),
            (["get", "ec", "--wach"], "Unknown option '--wach'. Did you mean '--watch'?"),
            (["get", "ec", "-o", "jsn"], "The value 'jsn' is invalid for '-o <format>': did you mean json?"),
        ])
    func wrongWord(arguments: [String], line: String) {
        let error = #expect(throws: (any Error).self) { _ = try Quorate.parseAsRoot(arguments) }
        guard let error else { return }
        #expect(Entry.ending(of: error, in: arguments) == (.usage, "Error: \(line)\n"))
    }

    @Test("What is missing is shown in the usage")
    func missing() {
        let error = #expect(throws: (any Error).self) { _ = try Quorate.parseAsRoot(["apply"]) }
        guard let error else { return }
        #expect(Entry.ending(of: error, in: ["apply"]).text.contains("Usage: quorate apply"))
    }

    @Test("scale changes the members, and says what the spec file has")
    func scale() async throws {
        let scaled = try await Self.run("scale", "orders", "--replicas", "5")
        #expect(scaled.status == .done && scaled.out == "etcdcluster/orders scaled to 5 members\n")
        #expect(scaled.notes.contains("/specs/orders.yaml:7") && scaled.notes.contains("until that field changes in the file"))
        #expect(try await Self.run("scale", "ec/orders", "--replicas", "5") == scaled)
        #expect(try await Self.run("scale", "es/orders", "--replicas", "5").status == .usage)
    }

    @Test("delete -f deletes what stands in a file")
    func deleteFile() async throws {
        let file = try TemporaryFile(Samples.manifest)
        let other = try TemporaryFile(Samples.manifest.replacing("name: orders", with: "name: gone"))
        defer {
            file.remove()
            other.remove()
        }
        let deleted = try await Self.run("delete", "-f", file.path, "--yes")
        #expect(deleted.status == .done && deleted.out == "etcdcluster/orders deleted\n")
        #expect(try await Self.run("delete", "-f", file.path).status == .unsafe)
        let rest = try await Self.run("delete", "-f", file.path, "-f", other.path, "--yes")
        #expect(rest.status == .failed && rest.out == deleted.out && rest.notes.contains("etcdcluster/gone"))
    }

    @Test("wait ends when a condition is there or an object is gone, and says after its time how things stand")
    func wait() async throws {
        let met = try await Self.run("wait", "ec/orders", "--for=condition=quorate", "--timeout", "60s")
        #expect(met.status == .done && met.out == "etcdcluster/orders condition met\n")
        let gone = try await Self.run("wait", "ec/gone", "--for=delete")
        #expect(gone.status == .done && gone.out == "etcdcluster/gone deleted\n")
        let vain = try await Self.run("wait", "orders", "--for=condition=Quorat", "--timeout=2s")
        #expect(vain.status == .failed && vain.notes.contains("did you mean Quorate?"))
        #expect(try await Self.run("wait", "orders", "--for=delete", "--timeout=2s").status == .failed)
        #expect(try await Self.run("wait", "orders", "--for=ready").status == .usage)
        var cluster = Samples.cluster()
        cluster.metadata.generation += 1
        #expect(cluster.state(of: "Quorate", "True")?.contains("latest spec") == true)
        #expect(cluster.standbyNote(on: "BackupReady") == nil)
        cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "cp-2", isPassive: true)
        #expect(cluster.standbyNote(on: "backupready")?.contains("on cp-2 writes the backups") == true)
    }

    @Test(
        "Lengths of time",
        arguments: [
            ("90s", 90), ("2m", 120), ("1h30m", 5400), ("2d", 172_800), ("", nil), ("5", nil), ("m", nil), ("1000ms", 1),
            ("1.5h", nil), ("-2m", nil), ("99999999999d", nil), ("9999999999999999999s", nil),
        ] as [(String, Int64?)])
    func spans(text: String, seconds: Int64?) {
        #expect(TimeSpan(argument: text)?.duration == seconds.map { .seconds($0) })
    }

    @Test("A moment is a time, or how long ago it was")
    func moments() throws {
        #expect(try TimeSpan.moment("2m", now: Samples.now) == Samples.now - .seconds(120))
        #expect(try TimeSpan.moment("2026-11-22T23:02:56Z", now: Timestamp(seconds: 0)) == Samples.now)
        #expect(throws: ValidationError.self) { try TimeSpan.moment("noon", now: Samples.now) }
        let restore = try #require(try Quorate.parseAsRoot(["restore", "orders", "--to-time", "2m"]) as? Commands.Restore)
        #expect(restore.moment.target == restore.moment.target, "it is counted once, when the command begins")
    }

    @Test("A file:// URI is taken wherever a path of etcd's files is")
    func uris() throws {
        #expect(try Files.local("file:///a%20b") == "/a b" && Files.local("a%20b") == "a%20b")
        #expect(throws: CommandError.self) { try Files.local("file:///a%2") }
        // What is in a bucket is read by its URI.
        #expect(try Files.local("s3://bucket/a%20b/") == "s3://bucket/a%20b" && Files.local("s3://bucket") == "s3://bucket")
        #expect(throws: CommandError.self) { try Files.local("s3:///a") }
        #expect(RestoreSource.uri(of: "s3://bucket/a") == "s3://bucket/a")
        #expect(try DiffCommand.point("s3://bucket/a@5") == DiffPoint("s3://bucket/a", revision: 5))
        #expect(RestoreSource.uri(of: "/a b%") == "file:///a%20b%25")
        #expect((try Quorate.parseAsRoot(["verify", "file:///a%20b"]) as? VerifyCommand)?.path == "/a b")
        #expect((try Quorate.parseAsRoot(["inspect", "file:///a%20b"]) as? InspectCommand)?.path == "/a b")
        #expect(try DiffCommand.point("file:///a%20b@5") == DiffPoint("/a b", revision: 5))
        let line = ["restore-files", "--from", "file:///a%20b", "--from", "c", "--data-dir", "d"]
        let restore = try #require(try Quorate.parseAsRoot(line) as? RestoreFiles)
        #expect(try restore.files.request(from: restore.sources.from, to: .latest).input.paths == ["/a b", "c"])
    }
}
