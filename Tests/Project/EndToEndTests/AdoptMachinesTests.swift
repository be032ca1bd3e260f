internal import EtcdWire
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("An etcd on several machines is adopted", .enabled(if: Machines.arePossible && EtcdVersion.v35.isEnabled))
    struct AdoptMachinesTests {
        private static let names = ["a", "b", "d"]

        /// Members on machines have TLS. Where the old ones have none, clients go on in clear text all the same.
        @Test(
            "Each machine gets a new member beside the old one, which then leaves", .timeLimit(.minutes(5)),
            arguments: AdoptRuns.areAll ? ["https", "http"] : ["https"])
        func life(_ scheme: String) async throws {
            try await Site.play(machines: Self.names) { site in
                let addresses = Self.names.map { site.machines.address(of: $0) }
                try await HandmadeCluster.issueCertificates(in: site.path, addresses: addresses)
                let app = scheme == "https" ? Self.credentials(site) : nil
                let etcd = try Self.startEtcd(on: site, scheme)
                defer { for process in etcd { process.killAndWait() } }
                let endpoints = addresses.map { "\(scheme)://\($0):2379" }
                for endpoint in endpoints {
                    _ = try await poll("\(endpoint) serves; its log:\n\(Self.logs(site))") {
                        () -> RangeResponse? in
                        let connection = site.connector.connect(to: [endpoint], timeout: .seconds(1), as: app)
                        return try? await connection.range(RangeRequest(key: [1]))
                    }
                }
                let writer = Writer(site.connector, endpoints, as: app, rate: AdoptRuns.writeRate)
                let watcher = LoadWatcher(site.connector, endpoints, as: app)
                let follower = ListFollower(site.connector, endpoints, as: app) { endpoints in
                    writer.use(endpoints)
                    watcher.use(endpoints)
                }
                try await whilst([watcher.run, follower.run]) {
                    let cluster = try await whilst([writer.run]) { try await Self.adopt(endpoints, site) }
                    #expect(Set(cluster.status.members.map(\.host)) == Set(Self.names), "the list went \(follower.history)")
                    let now = follower.members.flatMap(\.clientURLs).filter { $0.hasPrefix("\(scheme)://") }
                    #expect(now.count == Self.names.count && Set(now).isDisjoint(with: endpoints), "clients are sent to \(now)")
                    #expect(try await writer.missing(at: now) == [])
                    #expect(try await watcher.faults(at: now) == [])
                    #expect(writer.acknowledged > AdoptRuns.writeRate, "\(writer.failures) writes failed")
                }
            }
        }

        private static func adopt(_ endpoints: [String], _ site: Site) async throws -> EtcdCluster {
            let places = "--endpoints=\(endpoints.joined(separator: ","))"
            let files = ["cacert=\(site.path)/files/ca.crt", "authority-key=\(site.path)/files/ca.key"]
            let own = ["cert=\(site.path)/files/client.crt", "key=\(site.path)/files/client.key"]
            let access = endpoints[0].hasPrefix("https") ? (files + own).map { "--\($0)" } : []
            let flags = access + ["--machines=all", "--approve", "--force"]
            let answer = try await site.run(on: "c", ["adopt", "orders", places] + flags, timeout: .seconds(60))
            guard answer.exitCode == 0 else {
                throw TestSupportError("quorate adopt --approve ended with \(answer.exitCode): \(answer.text)")
            }
            return try await site.awaits("the cluster is adopted", within: .seconds(150)) { cluster in
                cluster.isSettled(names.count) && cluster.status.adoption?.completedAt != nil
            }
        }

        /// One member on each machine, at etcd's usual ports.
        private static func startEtcd(on site: Site, _ scheme: String) throws -> [ChildProcess] {
            let binary = try EtcdBinary.find(.v35)
            let cluster = Self.names.map { "etcd-\($0)=\(scheme)://\(site.machines.address(of: $0)):2380" }
            return try Self.names.map { name in
                let address = "\(scheme)://\(site.machines.address(of: name))"
                let flags =
                    [
                        "--name=etcd-\(name)", "--data-dir=\(site.path)/etcd-\(name)",
                        "--listen-client-urls=\(address):2379", "--advertise-client-urls=\(address):2379",
                        "--listen-peer-urls=\(address):2380", "--initial-advertise-peer-urls=\(address):2380",
                        "--initial-cluster=\(cluster.joined(separator: ","))",
                    ] + (scheme == "https" ? ["", "peer-"] : []).flatMap { HandmadeCluster.flags($0, in: site.path) }
                return try ChildProcess(
                    "/usr/sbin/ip", site.machines.command(on: name) + [binary.etcd] + flags,
                    output: "\(site.path)/etcd-\(name).log")
            }
        }

        private static func credentials(_ site: Site) -> ClientCredentials {
            func text(_ name: String) -> String { Files.read("\(site.path)/files/\(name)") }
            return ClientCredentials(certificate: text("client.crt"), key: text("client.key"), authorities: text("ca.crt"))
        }

        private static func logs(_ site: Site) -> String {
            Self.names.map { Files.read("\(site.path)/etcd-\($0).log").suffix(1500) }.joined(separator: "\n")
        }
    }
}
