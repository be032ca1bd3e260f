internal import ArgumentParser
internal import ClusterState
internal import Platform
internal import Runtimes
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands

@Suite("restore-files --spec")
struct RestoreFromSpecTests {
    /// Unpacks a stored sample of the cluster `c` as both stores, and writes a spec.
    private func prepare(_ path: String, cluster: String = "c") throws -> RestoreFiles {
        let tests = "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        for store in ["first", "copy"] {
            try RealDisk().makeDirectory("\(path)/\(store)")
            let sample = "\(tests)/Project/EndToEndTests/Stored/d4e4ca9.bucket.tgz"
            let tar = try TestSupport.Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", "\(path)/\(store)"])
            try #require(tar.status == 0, "\(tar.text)")
        }
        let spec = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: \(cluster)}
            spec:
              backup:
                store: {directory: {path: \(path)/first/bucket}}
                copies: [{name: offsite, store: {directory: {path: \(path)/copy/bucket}}}]
            """
        try RealDisk().replace("\(path)/spec.yaml", with: Array(spec.utf8))
        let arguments = ["restore-files", "--spec", "\(path)/spec.yaml", "--snapshot-file", "\(path)/restored.db"]
        return try #require(try Quorate.parseAsRoot(arguments) as? RestoreFiles)
    }

    /// - Returns: What it prints.
    private func run(_ command: RestoreFiles) async throws -> String {
        var text = ""
        let output = Output(terminal: .none, write: { text += $0 }, note: { text += $0 })
        try await command.files.run(from: [], to: command.moment, output)
        return text
    }

    @Test("A copy is used only if it is ahead, and is named if the first store is gone")
    func comparison() async throws {
        let directory = try TemporaryDirectory()
        let command = try self.prepare(directory.path)
        func compare() async throws -> StoreComparison { await StoreComparison.read("c", try command.files.keyring.open()) }
        let equal = try await compare()
        #expect(equal.copyAhead == nil && equal.notes.isEmpty)

        try RealDisk().removeTree("\(directory.path)/first/bucket/archive")
        #expect(try await compare().copyAhead?.name == "offsite")
        let text = try await self.run(command)
        #expect(text.contains("The copy offsite has later writes") && text.contains("2082253852"), "\(text)")

        try RealDisk().removeTree("\(directory.path)/first")
        let lost = try await compare()
        #expect(lost.copyAhead == nil && lost.notes.first?.hasSuffix("--copy offsite") == true)
    }

    @Test("Another cluster's backups are restored only with --cluster")
    func sharedStore() async throws {
        let directory = try TemporaryDirectory()
        let command = try self.prepare(directory.path, cluster: "other")
        let error = try await #require(throws: CommandError.self) { try await self.run(command) }
        #expect(error.message.contains("has no backups of other, only of c"))
        var named = command
        named.files.sourceCluster = "c"
        _ = try await self.run(named)
        #expect(try RealDisk().stat("\(directory.path)/restored.db") != nil)
    }

    @Test("restore-host tells a store from the other sources")
    func hostSources() throws {
        let disk = SimulatedDisk(seed: 1)
        for path in ["/m1/member", "/spool/archive", "/store/archive", "/new/archive"] { try disk.makeDirectory(path) }
        for path in ["/store/a.snapshot", "/etcd.db"] { try disk.replace(path, with: [0]) }
        func sort(_ paths: String...) throws -> HostSources { try HostSources(paths, stores: ["/new"], disk: disk) }
        let files = try sort("/etcd.db", "/m1", "/spool", "s3://b/c/a.snapshot")
        #expect(files.store == nil && files.files.count == 4 && files.label == "etcd.db")
        for store in ["/store", "/new", "/unmounted", "s3://b/c"] {
            let both = try sort("/spool", store)
            #expect(both.store == store && both.files == ["/spool"] && both.label == nil)
        }
        #expect(throws: CommandError.self) { try sort("/store", "s3://b/c") }
    }

    @Test("The other commands read only the spec's cluster in its stores")
    func otherCommands() throws {
        let directory = try TemporaryDirectory()
        var access = try self.prepare(directory.path, cluster: "other").files.keyring.open()
        let store = "\(directory.path)/first/bucket"
        #expect(throws: CommandError.self) { try access.ownCluster(in: ["\(store)/"]) }
        #expect(throws: CommandError.self) { _ = try StoredControlPlane(at: store, access: access, timeline: nil) }
        access.copies = []
        #expect(try access.ownCluster(in: ["\(directory.path)/copy/bucket"]) == nil)
        access.clusterName = "c"
        #expect(try access.ownCluster(in: [store]) == "c")
    }
}
