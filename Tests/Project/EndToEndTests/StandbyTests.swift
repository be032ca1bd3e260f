internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Standby clusters and warm replicas")
    struct StandbyTests {
        /// A cluster with one member, its own store and a replica.
        private static func manifest(_ name: String, _ fields: [String]) -> String {
            """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: \(name)}
            spec:
              replicas: 1
              backup: {store: {directory: {path: ./\(name)-backups}}, replica: {}, disable: [schedule, verification]}
              \(fields.joined(separator: "\n  "))

            """
        }

        private static func standby(of source: String) -> String {
            "standby: {store: {directory: {path: ./\(source)-backups}}, maxLag: 30s}"
        }

        private static func write(_ name: String, _ fields: [String], on stage: Stage) throws {
            let engine = "engine: {type: Etcd, version: \"3.5\", binaryDirectory: \(stage.tools.directory)}"
            try Files.makeDirectory("\(stage.path)/\(name)-backups")
            try Files.write(self.manifest(name, fields + [engine]), to: "\(stage.path)/specs/\(name).yaml")
        }

        private static func awaitReplica(of name: String, at revision: Int64, on stage: Stage) async throws {
            try await stage.awaits("the replica has revision \(revision)", of: name, every: Stage.slowPoll) {
                $0.status.backup.replica?.phase == .following && $0.status.backup.replica?.revision == revision
            }
        }

        @Test("A restore on real etcd starts from the replica", .timeLimit(.minutes(5)))
        func warmRestore() async throws {
            try await Stage.play(.etcd35, specs: ["specs"]) { stage in
                try Self.write("orders", [], on: stage)
                let before = try await stage.awaitsSettled(1).endpoints
                try await Self.awaitReplica(of: "orders", at: 1, on: stage)
                _ = try await stage.etcdctl(before, "put", "a", "kept")
                _ = try await stage.etcdctl(before, "del", "a")
                try await Self.awaitReplica(of: "orders", at: 3, on: stage)

                let report = try await stage.quorate("restore", "orders", "--before-delete", "a", "--approve")
                #expect(report.exitCode == 0 && report.text.contains("/.replica"), "\(report.text)")
                #expect(try await stage.etcdctl(stage.awaitsSettled(1).endpoints, "get", "a") == "a\nkept\n")
            }
        }

        @Test("A different root password is reported, and a promotion replaces the source's", .timeLimit(.minutes(5)))
        func rootPassword() async throws {
            try await Stage.play(.etcd35, specs: ["specs"]) { stage in
                for name in ["east", "west"] { try Files.write(name, to: "\(stage.path)/\(name).txt") }
                try Self.write("east", ["auth: {rootPasswordFile: ./east.txt}"], on: stage)
                let east = try await stage.awaits("it is available", of: "east") { $0.condition("Available")?.status == .true }
                _ = try await stage.etcdctl(east.endpoints, "--user=root:east", "put", "a", "kept")
                try Self.write("west", ["auth: {rootPasswordFile: ./west.txt}", Self.standby(of: "east")], on: stage)
                try await Self.awaitReplica(of: "west", at: 2, on: stage)
                try await stage.awaits("the password is reported", of: "west") {
                    $0.status.standby?.missing.contains { $0.contains("root password") } == true
                }

                let report = try await stage.quorate("restore", "west", "--promote", "--fenced", "--approve")
                #expect(report.exitCode == 0, "\(report.text)")
                let west = try await stage.awaitsSettled(1, of: "west")
                #expect(try await stage.etcdctl(west.endpoints, "--user=root:west", "get", "a") == "a\nkept\n")
            }
        }

        @Test(
            "A drill at a standby runs on its replica, also without the source's store", .timeLimit(.minutes(5)),
            .enabled(if: isLongRun))
        func drill() async throws {
            try await Stage.play(.etcd35, specs: ["specs"]) { stage in
                try Self.write("east", [], on: stage)
                _ = try await stage.etcdctl(stage.awaitsSettled(1, of: "east").endpoints, "put", "a", "kept")
                try Self.write("west", [Self.standby(of: "east")], on: stage)
                try await Self.awaitReplica(of: "west", at: 2, on: stage)
                _ = try await Command.run("/bin/mv", ["\(stage.path)/east-backups", "\(stage.path)/lost"])

                let drill = """
                    apiVersion: quorate.dev/v1alpha1
                    kind: EtcdDrill
                    metadata: {name: switch}
                    spec:
                      clusterRef: west
                      steps: [promotion]
                      load: {writes: 5, reads: 5, clients: 1}
                      objectives: {unavailable: 120s, recovery: 120s}
                    """
                try Files.write(drill, to: "\(stage.path)/drill.yaml")
                let report = try await stage.quorate("drill", "-f", "drill.yaml", timeout: .seconds(280))
                #expect(
                    report.exitCode == 0 && report.text.contains("revision 2, from the standby's replica"), "\(report.text)")
                #expect(try await stage.cluster("west")?.status.phase == .standby)
            }
        }

        @Test("An agent hashes its member's keys for a handover", .enabled(if: Machines.arePossible), .timeLimit(.minutes(5)))
        func hashOnHosts() async throws {
            try await Site.play(machines: ["a"]) { site in
                func apply(_ fields: String...) async throws {
                    let path = "\(site.path)/orders.yaml"
                    try Files.write(Self.manifest("orders", ["runtime: {hosts: {}}", "tls: {}"] + fields), to: path)
                    try #require(try await site.run(on: "c", ["apply", "-f", path]).exitCode == 0)
                }
                try Files.makeDirectory("\(site.path)/orders-backups")
                try await apply()
                _ = try await site.awaitsSettled(1)
                try await apply(Self.standby(of: "west"), "hibernated: true")
                let cluster = try await site.awaits("it is hibernated") { $0.condition("Hibernated")?.status == .true }
                #expect(cluster.status.hibernation?.keyHash?.hasPrefix("1/") == true)
            }
        }
    }
}
