internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// The machine `c` has the controller, and no member.
    @Suite("The controller of machines is lost", .enabled(if: Machines.arePossible))
    struct RecoverMachinesTests {
        @Test(
            "A machine's record and the key file are enough for the next one; the former one comes back and is refused",
            .timeLimit(.minutes(5)))
        func record() async throws {
            try await Site.play(machines: ["a", "b", "d"]) { site in
                try await site.apply(replicas: 3)
                let before = try await site.awaitsSettled(3)
                let record = "\(site.path)/a/clusters/default.orders/cluster.json"
                try await poll("\(record) names all members: \(Files.read(record))") {
                    before.memberNames.values.allSatisfy(Files.read(record).contains) ? () : nil
                }
                let writer = Writer(site.connector, before.endpoints, as: try await site.credentials())
                let last = try await whilst([writer.run]) {
                    try await Self.lose(site)
                    let listen = ["--join-listen", "\(site.machines.address(of: "c")):7301", "--listen", site.socket]
                    let found = ["run", "--recover", "--store", record, "--key-file", "\(site.path)/secrets.key"]
                    let looked = try await site.run(on: "c", found + ["--data-dir", "\(site.path)/c"])
                    #expect(looked.exitCode == 3 && looked.text.contains("on the hosts a, b, d"), "\(looked.text)")
                    let next = try site.start(on: "c", found + ["--approve", "--data-dir", "\(site.path)/c"] + listen)
                    defer { next.killAndWait() }
                    let taken = try await site.awaitsSettled(3)
                    #expect(taken.metadata.uid == before.metadata.uid && taken.status.clusterID == before.status.clusterID)
                    #expect(taken.pids == before.pids, "no member was restarted")
                    try await Self.expectRefused(site)
                    let after = try await site.awaitsSettled(3)
                    #expect(after.pids == before.pids)
                    #expect(try await writer.missing(at: after.endpoints) == [])
                    return after
                }
                #expect(last.memberNames == before.memberNames)
                #expect(writer.acknowledged > Writer.rate, "\(writer.failures) writes failed")
            }
        }

        /// Keeps the key file elsewhere, and sets the controller's directory aside.
        private static func lose(_ site: Site) async throws {
            let copied = try await Command.run("/bin/cp", ["\(site.path)/c/secrets.key", "\(site.path)/secrets.key"])
            #expect(copied.status == 0, "\(copied.text)")
            try site.machines.signal("c", SIGKILL)
            let moved = try await Command.run("/bin/mv", ["\(site.path)/c", "\(site.path)/former"])
            #expect(moved.status == 0, "\(moved.text)")
        }

        private static func expectRefused(_ site: Site) async throws {
            let socket = "unix:\(site.path)/former.sock"
            let former = try site.start(on: "c", ["run", "--data-dir", "\(site.path)/former", "--listen", socket])
            defer { former.killAndWait() }
            var told = ""
            try await poll(every: .milliseconds(300), "the former controller is refused: \(told)") {
                told = try await site.run(on: "c", ["describe", "ec", "orders", "--server", socket]).text
                return told.contains("another controller") ? () : nil
            }
        }
    }
}
