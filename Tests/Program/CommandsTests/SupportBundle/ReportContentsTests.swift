internal import CLITestSupport
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

@testable import Commands

@Suite("Support bundles")
struct ReportContentsTests {
    @Test(
        "Messages keep their words, and lose keys and secrets",
        arguments: [
            (#"orders-1 has "orders-1" and "/app/customer/4711""#, #"orders-1 has "orders-1" and "[removed]""#),
            ("quorate restore orders --before-delete customer", "quorate restore orders --before-delete [removed]"),
            ("etcdctl --user=planted-user:hunter2 get", "etcdctl --user=[removed] get"),
            ("password: hunter2 is wrong", "password: [removed] is wrong"),
            ("https://planted-user:hunter2@10.0.0.1:2379 fails", "https://[removed]@10.0.0.1:2379 fails"),
            ("Authorization: Bearer eyJhbGciOiJSUzI1NiIsInR5", "Authorization: Bearer [removed]"),
            ("got eyJhbGciOiJSUzI1NiIsInR5 there", "got [removed] there"),
            ("put /registry/secrets/default/a", "put [removed]"),
            ("the members' data in /srv/data isn't there", "the members' data in /srv/data isn't there"),
            ("cut \"customer", "cut \"[removed]"),
            ("trace[7] range {range_begin:/app/customer/4711; range_end:a b; }", "trace[7] range {[removed]}"),
            ("add backup: {} to its spec", "add backup: {} to its spec"),
            ("put key=customer value=planted-value", "put key=[removed] value=[removed]"),
            ("dials planted-user:hunter2@db:2379", "dials [removed]@db:2379"),
            ("GET https://s3/b?X-Amz-Signature=planted-value", "GET https://s3/b?[removed]"),
            ("the key AKIAIOSFODNN7EXAMPLE is unknown", "the key [removed] is unknown"),
            ("GET /v2/keys/customer", "GET [removed]"),
        ])
    func texts(text: String, expected: String) {
        var redaction = Redaction()
        redaction.names = ["orders-1"]
        #expect(redaction.text(text) == expected)
    }

    @Test("Of a log's lines stays what is measured, and what is known to be harmless")
    func logs() {
        let log = """
            {"level":"warn","msg":"apply request took too long","took":"120.4ms","request":"put:<key:\\"customer\\">","size":7}
            {"level":"info","msg":"started","data-dir":"/srv/data","key":"customer","value":"4711","size":"20 kB"}
            {"level":"info","user-roles":["planted-user"],"added-role-name":"planted-user","common-name":"customer"}
            {"level":"warn","start time":"2026-12-20T23:58:04.347Z","remote":"10.0.0.1:5","prefix":"customer"}
            {"level":"info","msg":"Running: ","args":["etcd","--initial-cluster-token","hunter2","--snapshot-count","7"]}
            W | etcdserver: request "key:\\"customer\\" " took too long (123ms) to execute
            \(Samples.pem)
            after it
            """
        let result = Redaction().log(log)
        expectNothingPlanted(result)
        #expect(
            result == """
                {"level":"warn","msg":"apply request took too long","took":"120.4ms","request":"[removed]","size":7}
                {"level":"info","msg":"started","data-dir":"/srv/data","key":"[removed]","value":"[removed]","size":"20 kB"}
                {"level":"info","user-roles":"[removed]","added-role-name":"[removed]","common-name":"[removed]"}
                {"level":"warn","start time":"2026-12-20T23:58:04.347Z","remote":"10.0.0.1:5","prefix":"[removed]"}
                {"level":"info","msg":"Running: ","args":"etcd --initial-cluster-token [removed] --snapshot-count 7"}
                W | etcdserver: request "[removed]" took too long (123ms) to execute
                [removed]
                after it

                """)
        // The beginning of a private key may have been cut off, and its end.
        expectNothingPlanted(Redaction().log("MHcCAQEEIplantedPem1\n-----END PRIVATE KEY-----\nafter"))
        let cut = Redaction().log("-----BEGIN PRIVATE KEY-----\nMHcCAQEEIplantedPem1\nafter it")
        #expect(cut == "[removed]\n[removed]\nafter it\n")
    }

    @Test("Objects lose their keys, which then go from all texts, and other programs' annotations")
    func objects() throws {
        let node = Node.mapping([
            "metadata": .mapping([
                "name": "orders", "annotations": .mapping(["other.example/applied": "planted-value", "quorate.dev/term": "3"]),
            ]),
            "spec": .mapping([
                "target": .mapping(["beforeDelete": "/app/customer/4711"]),
                "s3": .mapping(["bucket": "backups", "prefix": "clusters/orders"]), "password": "hunter2", "replicas": 3,
            ]),
        ])
        var redaction = Redaction()
        redaction.learn(node)
        #expect(redaction.keys == ["/app/customer/4711"])
        let result = redaction.object(node)
        expectNothingPlanted(result.yaml())
        #expect(result["metadata"]?["annotations"]?["quorate.dev/term"]?.string == "3")
        #expect(result["spec"]?["s3"]?["prefix"]?.string == "clusters/orders" && result["spec"]?["replicas"]?.int == 3)
        #expect(redaction.text("brings back /app/customer/4711 now") == "brings back [removed] now")
    }

    @Test("tar and gzip read what is written")
    func archive() async throws {
        let directory = try TemporaryDirectory()
        let text = (0..<3000).map { "line \($0 * 7919 % 1000) of a log that repeats itself\n" }.joined()
        var archive = TarArchive(time: Samples.now.seconds)
        archive.add("report/empty.txt", [])
        archive.add("report/logs/a.log", Array(text.utf8))
        let (bytes, path) = (archive.gzipped(), directory.path + "/a.tar.gz")
        #expect(bytes.count < text.utf8.count / 2)
        try Self.write(bytes, path)
        #expect(try await Command.run("/usr/bin/tar", ["-tzf", path]).text == "report/empty.txt\nreport/logs/a.log\n")
        #expect(try await Command.run("/usr/bin/tar", ["-xzOf", path]).text == text)
    }

    private static func write(_ bytes: [UInt8], _ path: String) throws {
        let file = try RealDisk().open(path, .createNew)
        try file.write(bytes, at: 0)
        try file.close()
    }

    @Test("It begins with what needs attention, or says that nothing does")
    func overview() {
        var contents = ReportContents(cluster: "orders", redaction: Redaction())
        #expect(contents.overview(at: Samples.now).contains("The controller sees nothing that needs attention.\n"))
        contents.setSummary(["", "Needs attention", "  Backups failing", "    what     \"customer\" is full"])
        let lines = contents.overview(at: Samples.now).split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        #expect(
            lines.prefix(5).suffix(4) == ["", "Needs attention", "  Backups failing", "    what     \"[removed]\" is full"])
    }

    @Test("Without a controller the report is made of the files beside the members")
    func directory() async throws {
        let directory = try TemporaryDirectory()
        let disk = RealDisk()
        let cluster = Samples.cluster()
        let record = Node.mapping([
            "cluster": "default/orders", "uid": .string(cluster.metadata.uid), "term": 0, "authorities": "hunter2",
            "object": .string(String(decoding: cluster.json(), as: UTF8.self)),
        ])
        try Self.write(record.json(), directory.path + "/cluster.json")
        try disk.makeDirectory(directory.path + "/orders-1")
        let log = #"{"level":"info","msg":"begins","key":"customer"}"# + "\n"
        try Self.write(Array(log.utf8), directory.path + "/orders-1/etcd.log")
        func report(_ name: String) throws -> ReportContents {
            try DirectoryReport(directory: directory.path, name: name, now: Samples.now, disk: disk).collect()
        }
        let contents = try report("orders")
        expectNothingPlanted(contents.files.map(\.text).joined())
        #expect(contents.files.map(\.name) == ["describe.txt", "cluster.yaml", "logs/orders-1.log"])
        #expect(contents.missing.count == 2 && contents.missing.allSatisfy { $0.contains("there is no") })
        #expect(throws: CommandError.self) { try report("carts") }
    }
}
