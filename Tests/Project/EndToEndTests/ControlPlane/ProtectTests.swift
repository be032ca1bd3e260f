internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("protect on kubeadm hosts", .enabled(if: isLongRun && KubeadmSite.isPossible && !EtcdVersion.maintained.isEmpty))
    struct ProtectTests {
        private static let protect = "quorate protect --store \(KubeadmSite.shared)/store --approve"
        private static let key = "/etc/quorate/control-plane.agekey"

        @Test("Hosts that start together have one key, a later run installs it, and another cluster is refused")
        func concurrentHosts() async throws {
            try await KubeadmSite.run { site in
                let hosts = try await site.addCluster("cp-1", "cp-2", "cp-3")
                try await hosts[0].run("mkdir store keys")
                for host in hosts {
                    try await host.run(
                        "(set +e; \(Self.protect); echo $? >\(host.name).exit) </dev/null >\(host.name).out 2>&1 &")
                }
                for host in hosts {
                    try await host.wait(until: "test -s \(host.name).exit")
                    try await host.run("cat \(host.name).out; grep -x 0 \(host.name).exit")
                    try await host.run("if [ -e \(Self.key) ]; then cp \(Self.key) keys/\(host.name); fi")
                }
                try await hosts[0].run("ls keys | wc -l | grep -x 1")
                try await hosts[0].run("grep -l 'as in the store' cp-?.out | wc -l | grep -x 2")
                for host in hosts {
                    let report = try await host.run("quorate protect --identity keys/* --approve; cmp keys/* \(Self.key)")
                    #expect(report.contains("1 Secret can be decrypted"), "\(report)")
                }
                let refusal = try await site.addCluster("staging")[0].run("\(Self.protect) --identity keys/*", exitCode: 3)
                #expect(refusal.contains("another etcd cluster"), "\(refusal)")
            }
        }

        @Test("A run whose test fails leaves only its identity, and the next run uses that")
        func failedRun() async throws {
            try await KubeadmSite.run { site in
                let host = try await site.addCluster("cp-1")[0]
                let failure = try await host.attempt("mkdir store; touch file; TMPDIR=$PWD/file \(Self.protect)")
                #expect(failure.status != 0 && failure.text.contains("rolled back"), "\(failure.text)")
                try await host.run("systemctl show --property=MainPID --value quorate.service | grep -x 0")
                try await host.run("[ \"$(ls /etc/quorate/*)\" = \(Self.key) ]; cp \(Self.key) first")
                try await host.run("\(Self.protect); cmp first \(Self.key)")
            }
        }
    }
}
