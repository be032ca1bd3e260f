internal import EtcdWire
internal import Glibc
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A controller's data directory is lost", .enabled(if: EtcdVersion.v35.isEnabled))
    struct RecoverTests {
        /// The key file lies elsewhere, as it is advised.
        private static let keys = ["--key-file", "keys/secrets.key"]

        @Test(
            "A new controller takes running members over; the former one comes back and changes nothing",
            .timeLimit(.minutes(5)), arguments: StageEngine.among(.native))
        func members(_ engine: StageEngine) async throws {
            try await Stage.play(engine, extra: Self.keys, starts: false) { stage in
                try Files.makeDirectory("\(stage.path)/keys")
                try await stage.controller.startAndWait()
                var spec = stage.spec()
                spec.tls = "{}"
                try stage.write(spec)
                let before = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, before.endpoints, as: try await Self.credentials(stage))
                let record = "\(stage.path)/data/orders/cluster.json"
                try await poll("\(record) names all members: \(Files.read(record))") {
                    before.memberNames.values.allSatisfy(Files.read(record).contains) ? () : nil
                }
                let refused = try await Quorate.run(
                    ["run", "--recover", "--data-dir", "looking", "--listen", "127.0.0.1:1"] + Self.keys, in: stage.path)
                #expect(refused.text.contains("cannot be taken over: its controller is still running"), "\(refused.text)")
                let last = try await whilst([writer.run]) {
                    stage.controller.kill()
                    try Self.move("\(stage.path)/controller", to: "\(stage.path)/former")
                    try await Self.expectFound(before, on: stage, Self.keys)
                    return try await stage.takesOver("second", Self.keys) { stage in
                        let taken = try await stage.awaitsSettled(3)
                        #expect(taken.pids == before.pids, "no member was restarted")
                        #expect(taken.memberNames == before.memberNames)
                        #expect(taken.metadata.uid == before.metadata.uid && taken.status.clusterID == before.status.clusterID)

                        // It can do all that the former one could: new members get certificates by the same authority.
                        spec.replicas = 5
                        try stage.write(spec)
                        let grown = try await stage.awaitsSettled(5)
                        #expect(grown.status.tls?.authorities.map(\.id) == before.status.tls?.authorities.map(\.id))
                        writer.use(grown.endpoints)
                        try await Self.expectIdle("former", on: stage, grown)
                        return try await stage.awaitsSettled(5)
                    }
                }
                #expect(try await writer.missing(at: last.endpoints) == [])
                #expect(writer.acknowledged > Writer.rate, "\(writer.failures) writes failed")
            }
        }

        /// The former controller remembers three members. It must not make them three again.
        private static func expectIdle(_ name: String, on stage: Stage, _ cluster: EtcdCluster) async throws {
            let former = try ControllerProcess(name, in: stage.path, specs: [], extra: Self.keys)
            try await former.startAndWait()
            let path = "\(Stage.clusters)/orders"
            var told = ""
            try await poll(every: Stage.slowPoll, "the former controller says that another took over; it says: \(told)") {
                told = await stage.get(path, from: former)?.text ?? "nothing"
                return told.contains("another controller took") ? () : nil
            }
            await former.stop()
            let after = try await stage.awaitsSettled(5)
            #expect(after.pids == cluster.pids && after.memberNames == cluster.memberNames)
        }

        @Test(
            "With the members gone too, the backup store brings the cluster back", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.native, .etcd35))
        func machine(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                try stage.write(stage.spec())
                let before = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, before.endpoints)
                await writer.write(0..<300)
                let taken = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(taken.exitCode == 0, "\(taken.text)")
                try await poll(
                    "backups/orders has a record: \(Files.list("\(stage.path)/backups/orders"))"
                ) {
                    Files.list("\(stage.path)/backups/orders").contains(".cluster.json") ? () : nil
                }

                stage.controller.kill()
                for pid in before.pids.values { kill(pid, SIGKILL) }
                try await poll("the members end") {
                    before.pids.values.contains(where: Processes.isAlive) ? nil : ()
                }
                for name in ["controller", "data"] { try Files.remove("\(stage.path)/\(name)") }
                try await stage.takesOver("second", ["--store", "backups/orders"]) { stage in
                    try await stage.awaits("it is told that the data is lost") { $0.condition("Quorate")?.status == .false }
                    let restored = try await stage.quorate("restore", "orders", "--approve")
                    #expect(restored.exitCode == 0, "\(restored.text)")
                    let after = try await stage.awaitsSettled(3)
                    #expect(after.metadata.uid == before.metadata.uid)
                    #expect(try await writer.missing(at: after.endpoints) == [])
                }
            }
        }

        @Test(
            "TLS and users: the store and the spec file are enough, also after an ordinary start", .timeLimit(.minutes(5)))
        func ordinaryStart() async throws {
            try await Stage.play(.native) { stage in
                var spec = stage.spec(replicas: 1)
                (spec.tls, spec.rootPasswordFile) = ("{}", "password")
                try Files.write("lost", to: "\(stage.path)/password")
                try stage.write(spec)
                let before = try await stage.awaitsSettled(1)
                try await poll("authentication is enabled") {
                    stage.controller.log.contains("AuthenticationEnabled") ? () : nil
                }
                let writer = Writer(stage.connector, before.endpoints, as: try await Self.root("lost", stage))
                await writer.write(0..<20)
                let taken = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(taken.exitCode == 0 && writer.acknowledged == 20, "\(taken.text)")
                let path = "\(stage.path)/backups/orders/.cluster.json"
                try await poll("the store has a record") { Files.exists(path) ? () : nil }

                stage.controller.kill()
                for pid in before.pids.values { kill(pid, SIGKILL) }
                try await poll("the member exits") {
                    before.pids.values.contains(where: Processes.isAlive) ? nil : ()
                }
                for name in ["controller", "data", "orders-client"] { try Files.remove("\(stage.path)/\(name)") }
                try Files.write("new", to: "\(stage.path)/password")
                let record = Files.read(path)
                try await stage.controller.startAndWait()
                let waiting = try await stage.awaits("it waits") { $0.condition("Available")?.reason == "ExistingBackups" }
                #expect(waiting.status.members.isEmpty && Files.read(path) == record)
                await stage.controller.stop()

                try await stage.takesOver("controller", ["--new-authority"]) { stage in
                    try await stage.awaits("quorum is lost") { $0.status.phase == .quorumLost }
                    let restored = try await stage.quorate("restore", "orders", "--approve")
                    #expect(restored.exitCode == 0, "\(restored.text)")
                    let after = try await stage.awaits("it has a new snapshot") {
                        $0.isSettled(1) && $0.status.backup.lastSnapshot?.clusterID == $0.status.clusterID
                    }
                    #expect(after.metadata.uid == before.metadata.uid)
                    let credentials = try await Self.root("new", stage)
                    let connection = stage.connector.connect(to: after.endpoints, timeout: .seconds(5), as: credentials)
                    #expect(try await connection.range(RangeRequest(key: [0], rangeEnd: [0], countOnly: true)).count == 20)
                }
            }
        }

        private static func root(_ password: String, _ stage: Stage) async throws -> ClientCredentials {
            var credentials = try await Self.credentials(stage)
            credentials.user = UserLogin(name: "root", password: password)
            return credentials
        }

        /// Without --approve it shows what it found, and changes nothing.
        private static func expectFound(_ cluster: EtcdCluster, on stage: Stage, _ extra: [String]) async throws {
            let port = try Loopback.freePorts(1)[0]
            let words = ["run", "--recover", "--data-dir", "looking", "--listen", "127.0.0.1:\(port)"] + extra
            let looked = try await Quorate.run(words, in: stage.path)
            #expect(looked.exitCode == 3, "\(looked.text)")
            for name in ["default/orders", "--approve"] + cluster.memberNames.values {
                #expect(looked.text.contains(name), "no \(name) in: \(looked.text)")
            }
            for (name, pid) in cluster.pids { #expect(Processes.isAlive(pid), "\(name) runs on") }
        }

        private static func credentials(_ stage: Stage) async throws -> ClientCredentials {
            let issued = try await stage.quorate("certificates", "client", "orders")
            guard issued.exitCode == 0 else { throw TestSupportError("certificates client: \(issued.text)") }
            let files = "\(stage.path)/orders-client"
            return ClientCredentials(
                certificate: Files.read("\(files)/client.crt"), key: Files.read("\(files)/client.key"),
                authorities: Files.read("\(files)/ca.crt"))
        }

        private static func move(_ path: String, to other: String) throws {
            guard unsafe rename(path, other) == 0 else {
                throw TestSupportError("cannot rename \(path) to \(other): errno \(errno)")
            }
        }
    }
}

extension Stage {
    /// Goes on with another controller, which begins with `quorate run --recover --approve`, and ends with the body.
    fileprivate func takesOver<Value>(
        _ name: String, _ extra: [String], _ body: (Stage) async throws -> Value
    ) async throws -> Value {
        let next = try ControllerProcess(name, in: self.path, specs: [Spec.path], extra: ["--recover", "--approve"] + extra)
        let stage = Stage(
            engine: self.engine, tools: self.tools, directory: self.directory, controller: next, connector: self.connector)
        do {
            try await next.startAndWait()
            let value = try await body(stage)
            await next.stop()
            return value
        } catch {
            let log = next.log.suffix(6000)
            await next.stop()
            throw TestSupportError("\(error)\nthe log of the controller that took over ended with:\n\(log)")
        }
    }
}
