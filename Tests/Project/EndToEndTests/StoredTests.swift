internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// What earlier versions stored, as it lay on the disk when everything was killed. `Stored/README.md` says what each has.
    @Suite("Stored by earlier versions", .enabled(if: Machines.arePossible))
    struct StoredTests {
        @Test("A controller goes on with all that was stored", .timeLimit(.minutes(5)), arguments: StoredStage.samples)
        func opens(_ sample: String) async throws {
            let stage = try await StoredStage("\(sample).tar.gz")
            defer { stage.end() }
            do {
                let plain = try await stage.awaitsSettled("plain", 3)
                #expect(plain.status.clusterID == "47fbdb5f682d6982")
                let members = ["d5e1b0f804b8ee3": "plain-1", "1cff65c997408348": "plain-2", "7731ecd6808c549e": "plain-3"]
                #expect(plain.memberNames == members)
                try await Self.expectKeys(stage, plain)
                try await Self.expectBackups(stage)
                try await Self.expectCertificates(stage)
                if try await stage.output("ls").contains("users-root") { try await Self.expectUsers(stage) }
                if try await stage.output("ls").contains("by-hand") { try await Self.expectAdopted(stage) }
                if try await stage.output("ls", "data").contains("tuned") { try await Self.expectTuned(stage) }
                if try await stage.output("ls", "data").contains("again") { try await Self.expectRestoreHistory(stage) }
                if try await stage.output("ls").contains("drill.yaml") { try await Self.expectInterruptedDrill(stage) }
                // Nothing was taken for foreign or broken on the way.
                #expect(try await stage.output("find", "data", "-name", "removed") == "")
            } catch {
                throw TestSupportError("\(error)\nthe controller's log ended with:\n\(stage.log())")
            }
        }

        @Test("A hibernated cluster stays stopped, and wakes with its data and its replica", .timeLimit(.minutes(5)))
        func wakes() async throws {
            let stage = try await StoredStage("4fd5498.hibernated.tgz")
            defer { stage.end() }
            func status() async throws -> EtcdClusterStatus {
                try EtcdCluster(json: Array(try await stage.quorate("get", "ec", "orders", "-o", "json").text.utf8)).status
            }
            let stored = try await status()
            #expect(stored.hibernation?.raftIndex == 8 && stored.members.allSatisfy { $0.pid == nil })

            // The lag shows that this controller reports it. A rebuild would have replaced the lock file.
            try await poll(every: .milliseconds(200), "the replica is open") {
                let replica = try await status().backup.replica
                return replica?.phase == .following && replica?.revision == 5 && replica?.lagSeconds ?? 0 > 3600 ? () : nil
            }
            #expect(try await stage.output("find", ".", "-path", "*/.replica/lock", "-mmin", "+60") != "")

            // Only a standby depends on the contents of the record.
            let standby = """
                {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": "second"}, "spec": {
                "standby": {"store": {"directory": {"path": "backups"}}}, "backup": {"store": {"directory": {"path": "own"}}}}}
                """
            _ = try await stage.output(["sh", "-c", #"mkdir own && printf %s "$0" >second.json"#, standby])
            try #require(try await stage.quorate("apply", "-f", "second.json").exitCode == 0)
            try await poll(every: .milliseconds(200), "a standby reads the hibernation record") {
                let text = try await stage.quorate("get", "ec", "second", "-o", "json").text
                return try EtcdCluster(json: Array(text.utf8)).status.standby?.isSourceHibernated == true ? () : nil
            }

            _ = try await stage.output("sed", "-i", "s/hibernated: true/hibernated: false/", "specs.yaml")
            let cluster = try await stage.awaitsSettled("orders", 1)
            #expect(cluster.status.clusterID == "3609cbb261bd15fd")
            #expect(try await stage.output("find", "backups", "-name", ".hibernation.*") == "")
            let etcdctl = [stage.tools.etcdctl, "--endpoints=\(cluster.endpoints.joined(separator: ","))"]
            #expect(try await stage.output(etcdctl + ["get", "--prefix", "h/"]) == "h/1\nlast\n")

            let plan = try await stage.quorate("restore", "orders", "--before-delete", "h/2")
            #expect(plan.exitCode == 3 && plan.text.contains("revision 3: h/2 was last deleted by revision 4"), "\(plan.text)")
            #expect(try await status().backup.replica?.lastMismatch == nil)
        }

        @Test(
            "A standby is promoted from its replica, after a handover or the loss of its source", .timeLimit(.minutes(5)),
            arguments: [false, true])
        func promotes(isLost: Bool) async throws {
            let stage = try await StoredStage("4753aaf.sites.tgz")
            defer { stage.end() }
            func value() async throws -> String {
                let endpoints = try await stage.awaitsSettled("west", 1).endpoints.joined(separator: ",")
                return try await stage.output(stage.tools.etcdctl, "--endpoints=\(endpoints)", "get", "--prefix", "s/")
            }
            if isLost { _ = try await stage.output("mv", "east-backups", "lost") }
            let promote = ["restore", "west", "--promote"] + (isLost ? ["--fenced"] : [])
            let plan = try await stage.quorate(promote)
            #expect(plan.exitCode == 3 && plan.text.contains("warm replica"), "\(plan.text)")
            let report = try await stage.quorate(promote + ["--approve"])
            #expect(report.exitCode == 0 && report.text.contains("only the replica") == isLost, "\(report.text)")
            #expect(try await value() == "s/1\nlast\n")
            #expect((try await stage.awaitsSettled("west", 1).status.revision > 5) == isLost)
            guard !isLost else { return }
            try await poll(every: .milliseconds(200), "the old site is the standby") {
                let text = try await stage.quorate("get", "ec", "east", "-o", "json").text
                return try EtcdCluster(json: Array(text.utf8)).status.site?.role == .standby ? () : nil
            }
        }

        private static func expectKeys(_ stage: StoredStage, _ cluster: EtcdCluster) async throws {
            let etcdctl = [stage.tools.etcdctl, "--endpoints=\(cluster.endpoints.joined(separator: ","))"]
            let lines = try await stage.output(etcdctl + ["get", "--prefix", "/k/"]).split(separator: "\n").map(String.init)
            let pairs = stride(from: 0, to: lines.count - 1, by: 2).map { (lines[$0], lines[$0 + 1]) }
            var wanted = (1...60).map { ("/k/\($0)", ($0 > 40 ? "after the snapshot" : "value") + " \($0)") }
            (wanted[7].1, wanted[6]) = ("changed", wanted[0])
            #expect(Dictionary(pairs) { first, _ in first } == Dictionary(wanted) { first, _ in first })
            let leases = try await stage.output(etcdctl + ["lease", "timetolive", "0348a2908af0d611", "--keys"])
            #expect(leases.contains("[/leased]"), "\(leases)")
        }

        /// The snapshots are listed, and the archive tells what was before the deletion of a key.
        private static func expectBackups(_ stage: StoredStage) async throws {
            // The schedule may have taken others since.
            let snapshots = try await stage.quorate("get", "es").text.split(separator: "\n")
            for name in ["plain-20261219t230248z ", "plain-scheduled-20261219t230236z "] {
                #expect(snapshots.contains { $0.hasPrefix(name) && $0.contains("Succeeded") }, "\(snapshots)")
            }
            let proposal = try await stage.quorate("restore", "plain", "--before-delete", "/k/7")
            #expect(proposal.exitCode == 3 && proposal.text.contains("revision 41"), "\(proposal.text)")
        }

        /// The controller comes in with the password that it had stored, and gives root the one that the file has now.
        private static func expectUsers(_ stage: StoredStage) async throws {
            let endpoints = try await stage.awaitsSettled("users", 1).endpoints.joined(separator: ",")
            let get = [
                stage.tools.etcdctl, "--endpoints=\(endpoints)", "--user=root:second", "get", "u/1", "--print-value-only",
            ]
            try await poll(every: .milliseconds(200), "root has its new password") {
                try? await stage.output(get) == "kept\n" ? () : nil
            }
        }

        /// Clients of a cluster that was adopted go on with the files that they had before.
        private static func expectAdopted(_ stage: StoredStage) async throws {
            let cluster = try await stage.awaitsSettled("adopted", 1)
            #expect(cluster.status.adoption?.completedAt != nil && cluster.status.tls?.authorities.map(\.isAdopted) == [true])
            // The client's certificate from then has ended some day.
            let issued = try await stage.quorate("certificates", "client", "adopted")
            #expect(issued.exitCode == 0, "\(issued.text)")
            let files = ["--cacert=by-hand/ca.crt", "--cert=adopted-client/client.crt", "--key=adopted-client/client.key"]
            let endpoints = "--endpoints=\(cluster.endpoints.joined(separator: ","))"
            let value = try await stage.output(
                [stage.tools.etcdctl, endpoints] + files + ["get", "a/1", "--print-value-only"])
            #expect(value == "brought\n")
        }

        /// The member keeps the ports of its spec.
        private static func expectTuned(_ stage: StoredStage) async throws {
            #expect(try await stage.awaitsSettled("tuned", 1).endpoints == ["http://127.0.0.1:4379"])
            let get = [stage.tools.etcdctl, "--endpoints=127.0.0.1:4379", "get", "t/1", "--print-value-only"]
            #expect(try await stage.output(get) == "tuned\n")
        }

        /// After another deletion, the spec's restore is still known to have run, so the newest snapshot is restored instead.
        private static func expectRestoreHistory(_ stage: StoredStage) async throws {
            let cluster = try await stage.awaitsSettled("again", 1)
            #expect(cluster.status.completedRestores == ["ef26e96d361cef01", "auto"])
            let exported = try await stage.quorate("get", "ec", "again", "-o", "jsonpath={.spec}").text
            #expect(try await stage.quorate("delete", "ec", "again", "--yes").exitCode == 0)
            let head = #""apiVersion":"quorate.dev/v1alpha1","kind":"EtcdCluster","metadata":{"name":"again"}"#
            _ = try await stage.output(["sh", "-c", #"printf %s "$0" >again.json"#, #"{\#(head),"spec":\#(exported)}"#])
            #expect(try await stage.quorate("apply", "-f", "again.json").exitCode == 0)
            let endpoints = try await stage.awaitsSettled("again", 1).endpoints.joined(separator: ",")
            let get = [stage.tools.etcdctl, "--endpoints=\(endpoints)", "get", "r/1", "--print-value-only"]
            #expect(try await stage.output(get) == "newer\n")
        }

        /// The drill that was running fails, and its copy is deleted.
        private static func expectInterruptedDrill(_ stage: StoredStage) async throws {
            try await poll(every: .milliseconds(200), "the drill has failed, and its copy is gone") {
                let drill = try await stage.quorate("get", "ed", "once", "-o", "jsonpath={.spec.runtime} {.status.phase}").text
                let directories = try await stage.output("ls", "data")
                return drill.contains("Cluster Failed") && !directories.contains("-drill-") ? () : nil
            }
        }

        /// The authority is the one that clients know.
        private static func expectCertificates(_ stage: StoredStage) async throws {
            let secure = try await stage.awaitsSettled("secure", 1)
            let issued = try await stage.quorate("certificates", "client", "secure")
            #expect(issued.exitCode == 0, "\(issued.text)")
            // The client's certificate from then has ended some day: it gets another one, and trusts the same authority.
            let files = ["--cacert=client/ca.crt", "--cert=secure-client/client.crt", "--key=secure-client/client.key"]
            let endpoints = "--endpoints=\(secure.endpoints.joined(separator: ","))"
            let value = try await stage.output(
                [stage.tools.etcdctl, endpoints] + files + ["get", "s/1", "--print-value-only"])
            #expect(value == "secret\n")
        }
    }
}

/// A controller on a stored sample. Samples name absolute paths and ports, so each has a machine of its own: a network and a
/// `/tmp` that nothing else sees.
private final class StoredStage: Sendable {
    static let directory =
        "\(#filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast().joined(separator: "/"))/Stored"
    /// The commits whose controller stored one.
    static var samples: [String] {
        Files.list(Self.directory).filter { $0.hasSuffix(".tar.gz") }.map { String($0.dropLast(".tar.gz".count)) }
    }
    private static let place = "/tmp/quorate-stored"

    let tools: EtcdBinary
    private let machines: Machines
    private let controller: ChildProcess
    private let outside: TemporaryDirectory

    init(_ archive: String) async throws {
        self.tools = try EtcdBinary.find(.v35)
        self.outside = try TemporaryDirectory()
        self.machines = try Machines(["s"])
        // The new `/tmp` would hide a working copy below it, with the sample and the programs.
        let script = """
            cd -P "${0%/Tests/*}" && mount -t tmpfs tmpfs /tmp &&
            case $PWD in /tmp/*) mkdir -p "$PWD" && mount --no-canonicalize --bind . "$PWD" ;; esac &&
            tar -xzf "$0" -C /tmp && cd \(Self.place) && mkdir run &&
            export PATH="${2%/*}:$PATH" &&
            exec env NO_COLOR=1 XDG_RUNTIME_DIR=\(Self.place)/run "$1" run specs.yaml --data-dir ctl --log-format text
            """
        let shell = ["unshare", "--mount", "--propagation", "private", "sh", "-c", script]
        self.controller = try ChildProcess(
            "/usr/sbin/ip",
            self.machines.command(on: "s") + shell + ["\(Self.directory)/\(archive)", QuorateBinary.path, self.tools.etcdctl],
            output: "\(self.outside.path)/log")
        do {
            try await poll(every: .milliseconds(200), "the controller answers") {
                if self.controller.status != nil { throw TestSupportError("the controller ended") }
                return try await self.quorate("get", "ec").exitCode == 0 ? () : nil
            }
        } catch {
            self.end()
            throw TestSupportError("\(error)\nits log:\n\(self.log())")
        }
    }

    func end() {
        self.machines.end()
        self.controller.killAndWait()
    }

    func log() -> String { String(self.outside.read("log").suffix(6000)) }

    func quorate(_ arguments: String...) async throws -> Quorate.Answer { try await self.quorate(arguments) }

    func quorate(_ arguments: [String]) async throws -> Quorate.Answer {
        let output = try await self.run([QuorateBinary.path] + arguments)
        return Quorate.Answer(exitCode: output.status >> 8 & 0xFF, text: output.text)
    }

    /// What a command that must succeed prints.
    func output(_ command: [String]) async throws -> String {
        let output = try await self.run(command)
        guard output.status == 0 else { throw TestSupportError("\(command): \(output.text)") }
        return output.text
    }

    func output(_ command: String...) async throws -> String { try await self.output(command) }

    /// Runs a command on the sample's machine, in its directory.
    private func run(_ command: [String]) async throws -> Command.Output {
        // `ip` and the shell became the controller, so that its pid names the machine.
        let place = ["-t", "\(self.controller.pid)", "-m", "-n", "env", "-C", Self.place]
        let variables = ["NO_COLOR=1", "ETCDCTL_API=3", "QUORATE_SERVER=", "XDG_RUNTIME_DIR=\(Self.place)/run"]
        return try await Command.run("/usr/bin/nsenter", place + variables + command)
    }

    func awaitsSettled(_ name: String, _ replicas: Int) async throws -> EtcdCluster {
        var last = ""
        return try await poll(every: .milliseconds(400), "\(name) is settled: \(last)") {
            last = try await self.quorate("get", "ec", name, "-o", "json").text
            guard let cluster = try? EtcdCluster(json: Array(last.utf8)) else { return nil }
            return cluster.isSettled(replicas) ? cluster : nil
        }
    }
}
