internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The runbooks' sections")
    struct RunbookSectionTests {
        @Test("Every section with console blocks is a case of Runbook")
        func coverage() {
            #expect(Runbook.sections.keys.sorted() == Runbook.allCases.map(\.rawValue).sorted())
        }
    }

    /// Each test causes an emergency on a host with the packaged service, follows the runbook, and checks the data.
    @Suite("The runbooks for process members", .enabled(if: KubeadmSite.isPossible && !EtcdVersion.maintained.isEmpty))
    struct RunbookTests {
        private typealias Host = KubeadmSite.Host

        private static let etcdctl = "etcdctl --endpoints $(quorate endpoints orders) --command-timeout 60s"
        private static let tlsFlags =
            "--cacert orders-client/ca.crt --cert orders-client/client.crt --key orders-client/client.key"
        private static let orders = ["7 boxes", "8 crates"]
        private static let auto = "bootstrap: {mode: Auto}"
        private static let pids = "quorate get ec orders -o 'jsonpath={.status.members[*].pid}'"

        @Test("Lost quorum")
        func lostQuorum() async throws {
            try await KubeadmSite.run { site in
                let host = try await self.addCluster(to: site, [Self.backup()])
                // A running controller would restart a member between its exit and the loss of its data.
                try await host.run(
                    """
                    read -r _ lost <<<"$(\(Self.pids))"
                    systemctl stop quorate
                    kill -KILL $lost
                    for pid in $lost; do tail -s 0.05 --pid $pid -f /dev/null; done
                    rm -r /var/lib/quorate/data/orders/orders-[23]/data
                    systemctl start quorate
                    """)
                try await host.wait(until: "quorate get ec | grep '0/3 *False *- *3 .*QuorumLost.*No quorum'")
                try await Runbook.lostQuorum.follow(on: host)
                #expect(try await self.values(on: host) == Self.orders)
            }
        }

        @Test("A damaged data directory")
        func damagedData() async throws {
            try await KubeadmSite.run { site in
                let host = try await site.addHost("alone")
                // A restored directory's WAL has none of its writes.
                try await host.run(
                    """
                    etcd --data-dir /var/lib/first >/dev/null 2>&1 & pid=$!
                    until etcdctl put /ready yes; do sleep 0.1; done
                    for key in $(seq 100 129); do etcdctl put /k/$key $(printf %01000d $key); done
                    kill $pid; wait $pid || true
                    rm -rf /var/lib/etcd
                    quorate restore-files --from /var/lib/first --data-dir /var/lib/etcd
                    for offset in $(grep -abo /k/110 /var/lib/etcd/member/snap/db | cut -d : -f 1); do
                        dd if=/dev/zero of=/var/lib/etcd/member/snap/db bs=4096 seek=$((offset / 4096)) count=1 conv=notrunc
                    done
                    """)
                let refusal = try await host.attempt("quorate restore-files --from /var/lib/etcd --snapshot-file salvaged.db")
                #expect(refusal.status != 0 && refusal.text.contains("--allow-damaged-database"))
                try await Runbook.damagedData.follow(on: host)
                let salvaged = try await host.attempt("quorate diff --from /var/lib/first --to salvaged.db").text
                #expect(salvaged.contains("0 added, 0 changed") && salvaged.contains("/k/110") && !salvaged.contains("/k/129"))
            }
        }

        @Test("Deleted keys")
        func deletedKeys() async throws {
            try await KubeadmSite.run { site in
                let host = try await self.addCluster(to: site, [Self.backup()])
                try await host.run("\(Self.etcdctl) del --prefix /orders/; \(Self.etcdctl) put /orders/9 '9 pallets'")
                try await self.wait(for: 5, in: "backups", on: host)
                try await Runbook.deletedKeys.follow(on: host)
                #expect(try await self.values(on: host) == Self.orders + ["9 pallets"])
            }
        }

        @Test("A point in time, and the undo of that restore")
        func pointInTime() async throws {
            try await KubeadmSite.run { site in
                let host = try await self.addCluster(to: site, [Self.backup()])
                let time = try await host.timeBetweenEvents()
                try await host.run("\(Self.etcdctl) put /orders/8 damaged")
                try await self.wait(for: 4, in: "backups", on: host)
                try await Runbook.pointInTime.follow(on: host, values: ["2027-01-04T19:13:00Z": time])
                #expect(try await self.values(on: host) == Self.orders)
                try await Runbook.undo.follow(on: host)
                #expect(try await self.values(on: host) == ["7 boxes", "damaged"])
            }
        }

        @Test("Everything lost")
        func everythingLost() async throws {
            try await KubeadmSite.run { site in
                try await self.addCluster(to: site, [Self.backup()]).destroy()
                let host = try await site.addHost("new")
                try await self.writeSpec([Self.backup(), Self.auto], on: host)
                try await Runbook.everythingLost.follow(on: host)
                #expect(try await self.values(on: host) == Self.orders)
            }
        }

        @Test("Everything lost but the key file, and clients keep their certificates")
        func keptAuthority() async throws {
            try await KubeadmSite.run { site in
                let lost = try await self.addCluster(to: site, [Self.backup()], usesTLS: true)
                try await lost.wait(until: "test -e backups/orders/.cluster.json")
                lost.destroy()
                let host = try await site.addHost("new")
                try await Runbook.keptAuthority.follow(on: host)
                #expect(try await self.values(on: host, flags: Self.tlsFlags) == Self.orders)
            }
        }

        @Test("A lost site with a standby")
        func promotion() async throws {
            try await KubeadmSite.run { site in
                let east = try await self.addCluster(to: site, [Self.backup()])
                let west = try await site.addHost("west")
                let standby = "standby: {store: \(Self.store("backups"))}"
                try await self.writeSpec([Self.backup(in: "west", "replica: {}"), standby], on: west)
                try await west.run("install -d -o quorate west/orders; systemctl start quorate; quorate apply -f orders.yaml")
                try await west.wait(until: "quorate get ec orders -o jsonpath={.status.backup.replica.revision} | grep -x 3")
                east.destroy()
                try await west.run("mv backups lost")
                try await Runbook.promotion.follow(on: west)
                #expect(try await self.values(on: west) == Self.orders)
            }
        }

        @Test("A lost site with a copy of its backups")
        func copy() async throws {
            try await KubeadmSite.run { site in
                let backup = Self.backup("copies: [{name: offsite, store: \(Self.store("offsite"))}]")
                let east = try await self.addCluster(to: site, [backup])
                try await self.wait(for: 3, in: "offsite", on: east)
                east.destroy()
                let west = try await site.addHost("west")
                try await west.run("mv backups lost; install -d -o quorate backups/orders")
                try await self.writeSpec([backup, "bootstrap: {restore: {from: /mnt/offsite/orders}}"], on: west)
                try await Runbook.copy.follow(on: west)
                #expect(try await self.values(on: west) == Self.orders)
                try await west.run("quorate check orders")
            }
        }

        @Test("A lost controller, whose members keep running although the spec has mode: Auto")
        func lostController() async throws {
            try await KubeadmSite.run { site in
                let host = try await self.addCluster(to: site, [Self.backup(), Self.auto], usesTLS: true)
                try await host.wait(until: "grep orders-3 /var/lib/quorate/data/orders/cluster.json")
                let pids = try await host.run(Self.pids)
                try await host.run(
                    """
                    cp orders.yaml /etc/quorate/
                    kill -KILL $(</run/test/quorate.pid)
                    systemctl stop quorate
                    rm -r /var/lib/quorate/controller
                    """)
                try await Runbook.controllerRestart.follow(on: host)
                try await host.wait(until: "quorate get ec | grep '0/3 .*Creating'")
                try await Runbook.controllerState.follow(on: host)
                #expect(try await host.run(Self.pids) == pids)
                #expect(try await self.values(on: host, flags: Self.tlsFlags) == Self.orders)
            }
        }

        private static func store(_ name: String) -> String { "{directory: {path: /mnt/\(name)/orders}}" }

        private static func backup(in name: String = "backups", _ fields: String...) -> String {
            "backup: {\((["store: \(Self.store(name))", "disable: [schedule, verification]"] + fields).joined(separator: ", "))}"
        }

        /// Writes `orders.yaml` in the directory that all hosts share.
        private func writeSpec(_ fields: [String], on host: Host) async throws {
            try await host.run(
                """
                cat >orders.yaml <<END
                apiVersion: quorate.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: orders}
                spec: {replicas: 3, \(fields.joined(separator: ", "))}
                END
                """)
        }

        /// A host that runs the cluster `orders`, whose two keys are in its backups.
        /// - Parameter usesTLS: Also leaves the key file and a client's certificate in the shared directory.
        private func addCluster(to site: KubeadmSite, _ fields: [String], usesTLS: Bool = false) async throws -> Host {
            let host = try await site.addHost("first")
            try await self.writeSpec(fields + (usesTLS ? ["tls: {}"] : []), on: host)
            try await host.run(
                """
                install -d -o quorate backups/orders offsite/orders
                systemctl start quorate
                quorate apply -f orders.yaml --wait
                quorate wait ec/orders --for=condition=BackupReady --timeout 5m
                """)
            if usesTLS {
                try await host.run("quorate certificates client orders; cp /var/lib/quorate/controller/secrets.key .")
            }
            let put = "\(Self.etcdctl) \(usesTLS ? Self.tlsFlags : "") put"
            try await host.run("\(put) /orders/7 '7 boxes'; \(put) /orders/8 '8 crates'")
            try await self.wait(for: 3, in: "backups", on: host)
            return host
        }

        private func wait(for revision: Int, in store: String, on host: Host) async throws {
            try await host.wait(until: "quorate verify /mnt/\(store)/orders | grep 'revision \(revision),'")
        }

        private func values(on host: Host, flags: String = "") async throws -> [String] {
            let output = try await host.run("\(Self.etcdctl) \(flags) get --prefix /orders/ --print-value-only")
            return output.split(separator: "\n").map(String.init)
        }
    }
}
