internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Each test causes an emergency on a protected control plane, follows the runbook, and checks the data.
    @Suite("The runbooks for kubeadm", .enabled(if: KubeadmSite.isPossible && !EtcdVersion.maintained.isEmpty))
    struct KubeadmRunbookTests {
        private typealias Host = KubeadmSite.Host

        private static let configMaps = ["prices", "settings", "theme"].map { "/registry/configmaps/shop/\($0)" }
        private static let deleteConfigMaps = "for key in \(Self.configMaps.joined(separator: " ")); do ctl del $key; done"

        @Test("Deleted objects")
        func deletedObjects() async throws {
            try await KubeadmSite.run { site in
                let host = try await self.protect(site.addCluster("cp-1"))[0]
                // One revision, because deletions count as one incident only if they are close in time.
                try await host.run("ctl del --prefix /registry/configmaps/shop/")
                try await self.wait(for: 9, on: host)
                try await Runbook.deletedObjects.follow(on: host)
                try await self.expectData(on: host)
            }
        }

        @Test("Lost quorum")
        func lostQuorum() async throws {
            try await KubeadmSite.run { site in
                let hosts = try await self.protect(site.addCluster("cp-1", "cp-2", "cp-3"))
                try await hosts[0].run("ctl put /last write; ctl get /last")
                for host in hosts.dropFirst() { host.destroy() }
                try await hosts[0].wait(until: "quorate get ec | grep '0/3 *False *- *9 .*QuorumLost.*No quorum'")
                try await Runbook.kubeadmQuorum.follow(on: hosts[0])
                try await self.expectData(on: hosts[0])
                #expect(try await hosts[0].run("ctl get /last --print-value-only") == "write\n")
                if isLongRun { try await self.expectBackups(on: hosts[0]) }
            }
        }

        @Test("A point in time")
        func rollback() async throws {
            try await KubeadmSite.run { site in
                let hosts = try await self.protect(site.addCluster("cp-1", "cp-2", "cp-3"))
                let time = try await hosts[0].timeBetweenEvents()
                try await hosts[0].run(Self.deleteConfigMaps)
                try await self.wait(for: 11, on: hosts[0])
                try await Runbook.kubeadmRollback.follow(
                    on: hosts[0], hosts[1], hosts[2], values: ["2027-01-04T19:26:29Z": time])
                for host in hosts { try await self.expectData(on: host) }
                try await self.expectBackups(on: hosts[0])
            }
        }

        @Test("All hosts lost")
        func allHosts() async throws {
            try await KubeadmSite.run { site in
                let lost = try await self.protect(site.addCluster("cp-1"))[0]
                // A writer that crashed keeps its lease, and waiting for that to expire takes too long for a short run.
                if !isLongRun { try await lost.run("systemctl stop quorate") }
                lost.destroy()
                let host = try await site.addHost("cp-4")
                try await Runbook.kubeadmHosts.follow(on: host)
                try await self.expectData(on: host)
                try await self.expectBackups(on: host)
            }
        }

        /// Creates the namespace `shop` with its ConfigMaps, and starts the backups at revision 8. The other hosts get the
        /// files that `protect` would write there, but no controller: a passive one first waits for a renewal of the lease.
        private func protect(_ hosts: [Host]) async throws -> [Host] {
            try await hosts[0].run(
                """
                ctl put /registry/namespaces/shop '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop","uid":"1"}}'
                for key in \(Self.configMaps.joined(separator: " ")); do
                    printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"%s","namespace":"shop","uid":"%s"}}' \
                        ${key##*/} $(</proc/sys/kernel/random/uuid) | ctl put $key
                done
                mkdir backups
                quorate protect --store /mnt/backups --approve
                cp /etc/quorate/control-plane.{yaml,agekey} .
                """)
            for host in hosts.dropFirst() { try await host.run("cp control-plane.{yaml,agekey} /etc/quorate/") }
            return hosts
        }

        private func wait(for revision: Int, on host: Host) async throws {
            try await host.wait(
                until: "quorate verify /mnt/backups --identity control-plane.agekey | grep 'revision \(revision),'")
        }

        /// Nobody was paged for the restore, and the next one needs no timeline.
        private func expectBackups(on host: Host) async throws {
            try await Runbook.kubeadmBackups.follow(on: host)
            // On a new host, only the second snapshot says who has made the rollback.
            try await host.wait(
                until: "quorate restore-files --from /mnt/backups --identity control-plane.agekey --snapshot-file /run/db")
            let description = try await host.run("quorate describe control-plane")
            #expect(!description.contains("RollbackDetected") && !description.contains("Rolled back"), "\(description)")
        }

        private func expectData(on host: Host) async throws {
            let keys = try await host.run("ctl get --prefix /registry/configmaps/shop/ --keys-only")
            #expect(keys.split(separator: "\n").map(String.init) == Self.configMaps)
            #expect(try await host.run("get-secret db").hasPrefix("key1\n"))
        }
    }
}
