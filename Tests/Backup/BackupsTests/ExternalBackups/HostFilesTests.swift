internal import Backups
internal import Codecs
internal import FakeBackupStore
internal import Platform
internal import TestSupport
internal import Testing

@Suite("Host files")
struct HostFilesTests {
    private let disk = SimulatedDisk(seed: 1)
    private let memory = MemoryFiles()
    private let identity: AgeIdentity
    private let files = HostFiles(
        host: "cp-1", contents: ["/etc/pki/ca.key": Array("PRIVATE KEY".utf8), "/etc/pki/etcd/empty": []])

    private var store: HostFileStore { HostFileStore(of: "default/cp", in: self.memory) }

    init() throws { self.identity = try AgeIdentity.generate().identity }

    @Test("Directories are read whole, and a missing or oversized file is named")
    func reading() throws {
        for path in ["/etc/pki/etcd", "/etc/reset"] { try self.disk.makeDirectory(path) }
        for (path, bytes) in self.files.contents { try self.disk.writeAndSync(bytes, to: path) }
        try self.disk.writeAndSync(Array(repeating: 1, count: 8 << 20), to: "/etc/large")
        let result = HostFiles.read(["/etc/pki/", "/etc/none", "/etc/large", "/etc/reset"], host: "cp-1", on: self.disk)
        #expect(result.files == self.files)
        #expect(
            result.problems == [
                "/etc/none does not exist", "/etc/large exceeds the limit of 1000 files and 8 MiB in all",
                "/etc/reset is empty",
            ])
    }

    @Test("A cycle of symbolic links and a named pipe do not hang the reader")
    func specialFiles() async throws {
        let directory = try TemporaryDirectory()
        _ = try await Command.run(
            "/bin/sh", ["-c", "cd \(directory.path) && ln -s . loop && mkfifo pipe"], timeout: hangTimeout)
        let result = HostFiles.read([directory.path], host: "", on: RealDisk())
        #expect(result.problems.count == 1 && result.problems[0].hasSuffix("directories deep"), "\(result.problems)")
    }

    @Test("They are stored only encrypted, and only their identity opens them")
    func encryption() throws {
        #expect(throws: BackupError.self) { try self.store.add(self.files, for: [], at: Timestamp(seconds: 1)) }
        let version = try self.store.add(self.files, for: [self.identity.recipient], at: Timestamp(seconds: 1))
        let stored = String(decoding: try self.memory.read(version.name, at: 0, count: 1 << 20), as: UTF8.self)
        #expect(stored.hasPrefix("age-encryption.org/v1") && !stored.contains("ca.key"))
        #expect(try self.store.read(version, with: [self.identity]) == self.files)
        let other = try AgeIdentity.generate().identity
        #expect(#expect(throws: BackupError.self) { try self.store.read(version, with: [other]) }?.code == .needsIdentity)
    }

    @Test("age-keygen accepts a generated identity")
    func generatedIdentity() async throws {
        let (directory, generated) = (try TemporaryDirectory(), try AgeIdentity.generate())
        try RealDisk().writeAndSync(Array(generated.file.utf8), to: "\(directory.path)/key")
        let output = try await Command.run("/usr/bin/env", ["age-keygen", "-y", "\(directory.path)/key"], timeout: hangTimeout)
        #expect(output.text == "\(generated.identity.recipient)\n")
    }

    @Test("A restore gets the version of its time, and retention keeps those that a snapshot needs")
    func versions() throws {
        let added = try [1000, 5000, 9000].map {
            try self.store.add(self.files, for: [self.identity.recipient], at: Timestamp(seconds: $0))
        }
        let times: [Int64?] = [10, 4000, 4990, 8000, nil]
        let chosen = try times.map { try self.store.versions(for: $0.map { Timestamp(seconds: $0) }).first }
        #expect(chosen == [0, 0, 1, 1, 2].map { added[$0] })
        try self.store.removeVersions(replacedBefore: Timestamp(seconds: 6000))
        #expect(try self.store.versions() == Array(added[1...]))
        // The next writer's clock is behind.
        let late = try self.store.add(self.files, for: [self.identity.recipient], at: Timestamp(seconds: 20))
        try self.store.removeVersions(replacedBefore: Timestamp(seconds: 99_000))
        #expect(try self.store.versions() == [late])
    }

    @Test("The stored sample's host files and lease are read")
    func storedSample() throws {
        let directory = try TemporaryDirectory()
        let sample = Repository.path("Tests/Project/EndToEndTests/Stored/ac316ed.bucket.tgz")
        try #require(try Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path]).status == 0)
        let identities = try AgeIdentity.all(inFile: "\(directory.path)/identity", on: RealDisk())
        let files = DirectoryFiles(path: "\(directory.path)/bucket", disk: RealDisk())
        let store = HostFileStore(of: "default/c", in: files)
        let sets = try store.versions().map { try store.read($0, with: identities) }
        #expect(sets.map(\.host) == ["cp-1", "cp-2"] && sets.last?.contents.values.first == Array("renewed\n".utf8))
        let lease = try #require(try WriterLease.read(of: "default/c", in: files))
        #expect(
            lease.host == "cp-2" && lease.owner.term == 1 && lease.timelineID == "6b3652b87d14cdfc" && lease.supportsFailover)
    }

    @Test("The stored sample's lineage, policy and distribution are read")
    func storedRecords() throws {
        let directory = try TemporaryDirectory()
        let sample = Repository.path("Tests/Project/EndToEndTests/Stored/7ea759f.bucket.tgz")
        try #require(try Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path]).status == 0)
        let identities = try AgeIdentity.all(inFile: "\(directory.path)/identity", on: RealDisk())
        let (name, files) = ("default/control-plane", DirectoryFiles(path: "\(directory.path)/bucket", disk: RealDisk()))
        let record = try StoreRecord.read(of: name, in: files)
        #expect(record.storeID == "ad74decf67ee926b" && record.lease?.host == "cp")
        #expect(record.current?.clusterID == "159f412c5ab51d4a")
        #expect(record.restores.map(\.replacedClusterID) == ["1c45a069f3a1d796"])
        let policy = try #require(try StoredPolicy.read(of: name, in: files).policy)
        #expect(policy.isAuthentic(for: identities, authors: Set(identities.map(\.recipient))))
        let key = PolicyKey(pem: try RealDisk().bytes(of: "\(directory.path)/sa.key", limit: 4096))
        #expect(policy.isAuthentic(for: key))
        #expect(try HostFilesRecord(of: name, in: files).isRequired)
        let store = HostFileStore(of: name, in: files)
        #expect(try store.versions().map { try store.read($0, with: identities) }.last?.distribution == "kubeadm")
    }

    @Test("Files are unpacked below a new directory")
    func unpacking() throws {
        try self.files.unpack(into: "/out", on: self.disk)
        #expect(self.disk.durableContents(of: "/out/etc/pki/ca.key") == Array("PRIVATE KEY".utf8))
        #expect(#expect(throws: BackupError.self) { try self.files.unpack(into: "/out", on: self.disk) }?.code == .refused)
    }

    @Test(
        "A path that could lead outside is refused",
        arguments: ["/../x", "/a/../../x", "x", "//x", "/a/..", "/", "/../\u{301}x", "/a\0b"])
    func traversal(path: String) throws {
        let forged = HostFiles(host: "", contents: [path: [1], "/first": [2]])
        #expect(throws: BackupError.self) { try forged.unpack(into: "/out", on: self.disk) }
        #expect(try self.disk.list("/") == [])
        let version = try self.store.add(forged, for: [self.identity.recipient], at: Timestamp(seconds: 1))
        #expect(#expect(throws: BackupError.self) { try self.store.read(version, with: [self.identity]) }?.code == .damaged)
    }
}
