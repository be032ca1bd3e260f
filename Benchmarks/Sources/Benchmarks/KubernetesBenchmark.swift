internal import EtcdWire

/// The load of kube-apiserver on one and on three members, with disks of different speeds.
enum KubernetesBenchmark: Benchmark {
    static let name = "kubernetes"

    static func run(_ settings: Settings) async throws -> Table {
        let resources = KubernetesLoad.resources.count
        var table = Table(
            title: "Guarded transactions of kube-apiserver, 2 to 10 KB values", columns: Comparison.columns(settings),
            notes: [
                "\(resources) connections x \(KubernetesLoad.writersPerResource) writers, one connection with leases; "
                    + "\(resources) prefix watches with prevKv; one compaction per round;",
                "one list of \(KubernetesLoad.keysPerResource) keys per second, in pages of \(KubernetesLoad.pageSize).",
            ] + Comparison.notes(settings))
        for members in [1, 3] {
            let size = members == 1 ? "1 member" : "\(members) members"
            let paced = "\(size), 1000 a second"
            if settings.selects(paced) {
                // Long enough for several commits and snapshots in each round.
                var settings = settings
                settings.seconds *= 5
                try await self.addRow(paced, members: members, rate: 1000, settings, to: &table)
            }
            for milliseconds in [0, 2, 10] {
                let title = "\(size), sync +\(milliseconds) ms"
                guard settings.selects(title) else { continue }
                try await self.addRow(title, members: members, delay: .milliseconds(milliseconds), settings, to: &table)
            }
        }
        return table
    }

    private static func addRow(
        _ title: String, members: Int, delay: Duration = .zero, rate: Int? = nil, _ settings: Settings, to table: inout Table
    ) async throws {
        let servers = try await EtcdServer.both(
            settings, members: members, syncDelay: delay > .zero ? .init(delay: delay) : nil)
        var loads: [EtcdServer.Engine: KubernetesLoad] = [:]
        for server in servers {
            loads[server.engine] = try labelingFailure("\(title), \(server.engine)") {
                try KubernetesLoad(port: server.port, rate: rate)
            }
        }
        let row = try await Comparison.row(title, servers, settings) { server in
            try labelingFailure("\(title), \(server.engine)") { try loads[server.engine]!.round(seconds: settings.seconds) }
        }
        table.add(row)
        var details: [String] = []
        for server in servers.reversed() {
            let sync = try server.verifyWALSyncs(takeAtLeast: delay).milliseconds
            let megabytes = try await server.status(of: server.leader).dbSize / 1_000_000
            details.append("\(server.engine) \(sync) ms, \(megabytes) MB")
            await server.stop()
        }
        table.notes.append("\(title): mean WAL sync and database size: \(details.joined(separator: "; ")).")
    }

    private static func labelingFailure<Value>(_ label: String, _ body: () throws -> Value) throws -> Value {
        do { return try body() } catch { throw Failure("\(label): \(error)") }
    }
}
