internal import Platform
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// `protect`, `rehearse` and `restore-host` on hosts made of namespaces, with real etcd.
    @Suite("kubeadm hosts", .enabled(if: KubeadmSite.isPossible && !EtcdVersion.maintained.isEmpty))
    struct KubeadmTests {
        private typealias Host = KubeadmSite.Host

        private static let store = "\(KubeadmSite.shared)/store"
        private static let identity = "control-plane.agekey"
        private static let rehearse = "quorate rehearse \(Self.store) --identity \(Self.identity)"

        @Test("A protected cluster survives a rehearsal, a rollback across a key rotation, and the loss of all hosts")
        func life() async throws {
            try await KubeadmSite.run { site in
                let hosts = try await site.addCluster("cp-1", "cp-2")
                let spare = try await site.addHost("spare")
                let advice = try await self.protect(hosts[0])
                let restore = try self.command("sudo quorate restore-host", in: advice)
                if isLongRun {
                    try await hosts[1].run("quorate protect --store \(Self.store) --identity \(Self.identity) --approve")
                    let refusal = try await spare.attempt("\(restore) --approve")
                    try #require(refusal.status != 0 && refusal.text.contains("quorate rehearse"), "\(refusal.text)")
                }
                try await self.rehearseUnprivileged(try self.command("quorate rehearse", in: advice), on: spare)
                try await self.rollBack(hosts, spare: spare)

                // A writer that crashed keeps its lease, and waiting for that to expire takes too long for a short run.
                if !isLongRun { try await hosts[0].run("systemctl stop quorate") }
                for host in hosts { host.destroy() }
                let preview = try await spare.attempt(restore).text
                try await spare.run("test ! -e /etc/kubernetes; test ! -e /var/lib/etcd")
                let steps = try await spare.run(try self.command("sudo quorate restore-host", in: preview))
                try await spare.run(try self.command("sudo kubeadm init", in: steps))
                try await spare.run("get-secret db; test \"$(ctl get /after --print-value-only)\" = rollback")
                try await spare.run(try self.command("sudo quorate protect", in: steps))
                try await spare.run("quorate snapshot control-plane --wait")
            }
        }

        @Test(
            "A host that was down during a rollback from a replica joins with the command that check prints",
            .enabled(if: isLongRun))
        func lateHost() async throws {
            try await KubeadmSite.run { site in
                let hosts = try await site.addCluster("cp-1", "cp-2", "cp-3")
                _ = try await self.protect(hosts[0])
                try await hosts[0].run("sed -i 's/^  backup:$/&\\n    replica: {}/' /etc/quorate/control-plane.yaml")
                try await hosts[2].run("quorate protect --store \(Self.store) --identity \(Self.identity) --approve")
                let replica = "quorate get ec control-plane -o jsonpath={.status.backup.replica.revision}"
                try await hosts[0].wait(until: "test \"$(\(replica))\" -gt 0")
                let revision = try #require(
                    try await self.json("ctl put /kept 1 -w json", on: hosts[0])["header"]?["revision"]?.int)
                try await hosts[0].run("ctl put /mistake 1")
                try await hosts[0].wait(until: "test \"$(\(replica))\" -gt \(revision)")
                try await hosts[2].run("kill -KILL $(cat /run/test/etcd.pid /run/test/quorate.pid)")

                let restore =
                    "quorate restore-host --from \(Self.store) --identity \(Self.identity) --to-revision \(revision) --approve"
                #expect(try await hosts[0].run(restore).contains("warm replica"))
                #expect(try await !hosts[1].run(restore).contains("warm replica"))
                try await hosts[2].run("systemctl start kubelet; systemctl start quorate")
                let advice =
                    "{ quorate check control-plane || true; } | grep -o 'To join it, run on cp-3: .*' "
                    + "| grep -o 'sudo quorate restore-host --cluster-id [0-9a-f]* --approve'"
                for host in [hosts[0], hosts[2]] { try await host.wait(until: advice) }
                try await hosts[2].run(try self.command("sudo", in: try await hosts[2].run(advice)))
                #expect(try await hosts[2].run("ctl get /kept --print-value-only; ctl get /mistake") == "1\n")
                for host in [hosts[0], hosts[2]] { try await host.wait(until: "! \(advice)") }
            }
        }

        @Test("A snapshot file is rehearsed and restored, with the store and without it", .enabled(if: isLongRun))
        func snapshotFile() async throws {
            try await KubeadmSite.run { site in
                let host = try await site.addCluster("cp-1")[0]
                _ = try await self.protect(host)
                for value in ["first", "second"] {
                    try await host.run("ctl put /kept \(value); ctl snapshot save \(value).db; ctl put /mistake 1")
                    try await host.run("quorate rehearse --from \(value).db")
                    if value == "second" { try await host.run("systemctl stop quorate; mv store unmounted") }
                    let preview = try await host.attempt("quorate restore-host --from \(value).db --members cp-1").text
                    #expect(preview.contains("is left out") == (value == "second"), "\(preview)")
                    let restore = try self.command("sudo quorate restore-host", in: preview)
                    try await host.run(restore)
                    #expect(try await host.run("ctl get /kept --print-value-only; ctl get /mistake") == "\(value)\n")
                    #expect(try await host.run(restore).contains("already"))
                }
            }
        }

        @Test("A rehearsal leaves no process or key behind when it is interrupted or killed", .enabled(if: isLongRun))
        func interruption() async throws {
            try await KubeadmSite.run { site in
                _ = try await self.protect(try await site.addCluster("cp-1")[0])
                let spare = try await site.addHost("spare")
                for signal in ["INT", "TERM", "HUP", "KILL"] { try await self.interruptRehearsal(with: signal, on: spare) }
                try await spare.run("\(Self.rehearse); test -z \"$(ls -A /var/tmp)\"")
                let error = try await spare.run("\(Self.rehearse) --kube-apiserver /bin/false", exitCode: 1)
                #expect(error.contains("exited with code 1"))
            }
        }

        @Test(
            "kube-apiserver serves the restored Secrets",
            .enabled(if: KubernetesPrograms.apiServer != nil, "\(KubernetesPrograms.requirement)"))
        func apiServer() async throws {
            try await KubeadmSite.run { site in
                _ = try await self.protect(try await site.addCluster("cp-1")[0])
                let spare = try await site.addHost("spare")
                let report = try await self.json("\(Self.rehearse) --kube-apiserver kube-apiserver -o json", on: spare)
                #expect(report["servedObjects"]?["secrets"]?.int == 1 && report["decryptedObjects"]?.int == 1)
            }
        }

        /// Protects the first host, and keeps its identity in the shared directory.
        private func protect(_ host: Host) async throws -> String {
            try await host.run(
                "mkdir store; quorate protect --store \(Self.store) --approve; install -m644 /etc/quorate/\(Self.identity) .")
        }

        private func rehearseUnprivileged(_ command: String, on spare: Host) async throws {
            // The user may write to this copy, and no controller does, so any change in it is the rehearsal's. Temporary
            // files of the running writer may vanish while it is made.
            let listing = "find /run/copy -printf '%p %s %T@\\n' | sort"
            let before = try await spare.run("cp -a store /run/copy 2>/dev/null || true; chown -R 65534 /run/copy; \(listing)")
            let report = try await spare.run(
                "setpriv --reuid 65534 --regid 65534 --clear-groups \(command.replacing(Self.store, with: "/run/copy"))")
            #expect(report.contains("1 Secret can be decrypted with aescbc:v1:key1") && report.contains("3 unexpired CAs"))
            #expect(try await spare.run(listing) == before)
            try await self.interruptRehearsal(with: "INT", on: spare)
        }

        /// Sends a signal while the rehearsal waits for an API server that never listens.
        private func interruptRehearsal(with signal: String, on spare: Host) async throws {
            try await spare.run(
                """
                printf '#!/bin/sh\\n: >/run/started\\nexec /usr/bin/tail -f /dev/null\\n' >/run/stuck
                chmod +x /run/stuck; rm -f /run/started
                env --default-signal \(Self.rehearse) --kube-apiserver /run/stuck &
                until [ -e /run/started ]; do kill -0 $!; sleep 0.05; done
                kill -\(signal) $!
                if wait $!; then exit 1; fi
                """)
            try await spare.wait(until: "! grep -qsxE 'quorate|tail|stuck' /proc/[0-9]*/comm")
            let leftovers = signal == "KILL" ? "find /var/tmp -name '*.key' -o -name enc.yaml" : "ls -A /var/tmp"
            #expect(try await spare.run(leftovers) == "", "SIG\(signal)")
        }

        /// Rotates the encryption key, and runs the same rollback command on every host.
        private func rollBack(_ hosts: [Host], spare: Host) async throws {
            let revision = try #require(try await self.json("ctl get / -w json", on: hosts[0])["header"]?["revision"]?.int)
            for host in hosts { try await host.run("set-keys key2") }
            try await hosts[0].run("put-secret db key2; put-secret stray unknown; quorate snapshot control-plane --wait")
            #expect(try await spare.run(Self.rehearse, exitCode: 1).contains("lacks aescbc:v1:unknown"))

            let restore =
                "quorate restore-host --from \(Self.store) --identity \(Self.identity) --to-revision \(revision) --approve"
            // The only writer misses the restored cluster's first write.
            if !isLongRun { try await hosts[0].run("systemctl stop quorate") }
            for host in hosts { try await host.run(restore) }
            for host in hosts {
                #expect(try await host.run("get-secret db").hasPrefix("key1\n"))
                #expect(try await host.run("ctl get /registry/secrets/default/stray --keys-only") == "")
            }
            let written = try #require(
                try await self.json("ctl put /after rollback -w json", on: hosts[1])["header"]?["revision"]?.int)
            if !isLongRun { try await hosts[0].run("systemctl start quorate") }
            try await spare.wait(until: "\(Self.rehearse) --to-revision \(written)")
            // Until the store says who has made the rollback, a restore asks for a timeline.
            try await hosts[0].wait(until: "! quorate get ec control-plane -o json | grep '\"rollbackID\"'")
            #expect(try await !hosts[0].run("quorate describe control-plane").contains("RollbackDetected"))
            // The new timeline's archive begins at the restored revision, and not at the one that the writer first saw.
            let restored = try await self.json("cat /var/lib/quorate/.restores/.owners.json", on: hosts[0])
            let parameters = restored["externalClusters"]?["host"]?["restores"]?.sequence?.last?["parameters"]?.sequence ?? []
            let bump = try #require(parameters.first { $0["name"]?.string == "bump" }?["value"]?.string.flatMap { Int($0) })
            try await hosts[0].run("ls \(Self.store)/archive | grep -E -- '-0*\(String(Int(revision) + bump, radix: 16))$'")
        }

        private func json(_ script: String, on host: Host) async throws -> Node {
            let text = try await host.run("\(script) 2>/run/errors || { cat /run/errors; exit 1; }")
            return try Node.read(json: Array(text.utf8))
        }

        /// The first printed command that starts with a prefix.
        private func command(_ prefix: String, in output: String) throws -> String {
            let line = output.split(separator: "\n").map { String($0.drop { $0 == " " }) }.first { $0.hasPrefix(prefix) }
            return try #require(line, "no \(prefix) in:\n\(output)")
        }
    }
}
