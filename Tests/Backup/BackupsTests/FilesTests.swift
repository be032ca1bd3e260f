import Backups
import Platform
import Testing

/// What each kind of files promises.
@Suite struct FilesTests {
    private func fails(_ code: BackupError.Code, _ work: () throws(BackupError) -> Void) {
        let error = #expect(throws: BackupError.self) { try work() }
        #expect(error?.code == code, "\(String(describing: error))")
    }

    @Test(arguments: Kind.allCases) func whatIsPutIsRead(kind: Kind) throws {
        let files = kind.files()
        #expect(try files.list("") == [])
        #expect(try files.stat("a") == nil)
        let put = try files.put("a", [1, 2, 3], if: .always)
        #expect(put.name == "a" && put.size == 3 && !put.tag.isEmpty)
        #expect(try files.stat("a") == put)
        #expect(try files.list("") == [put])
        #expect(try files.read("a", at: 0, count: 10) == [1, 2, 3])
        #expect(try files.read("a", at: 1, count: 1) == [2])
        #expect(try files.read("a", at: 3, count: 1) == [])
        #expect(try files.put("a", [4, 5, 6], if: .always).tag != put.tag)
        try files.remove(["a", "b"])
        #expect(try files.list("") == [])
        #expect(throws: BackupError.self) { try files.read("a", at: 0, count: 1) }
    }

    @Test(arguments: Kind.allCases) func conditionsHold(kind: Kind) throws {
        let files = kind.files()
        self.fails(.conflict) { () throws(BackupError) in try files.put("a", [1], if: .unchanged("x")) }
        let first = try files.put("a", [1], if: .absent)
        self.fails(.conflict) { () throws(BackupError) in try files.put("a", [2], if: .absent) }
        let second = try files.put("a", [3], if: .unchanged(first.tag))
        self.fails(.conflict) { () throws(BackupError) in try files.put("a", [4], if: .unchanged(first.tag)) }
        #expect(try files.read("a", at: 0, count: 9) == [3])
        // Nothing stays behind of what was refused.
        #expect(try files.list("") == [second])
    }

    @Test(arguments: Kind.allCases) func namesMayHaveFolders(kind: Kind) throws {
        let files = kind.files()
        for name in ["b/c/d", "b-a", ".x.owner", "b/a", "c"] { try files.put(name, [0], if: .absent) }
        #expect(try files.list("").map(\.name) == [".x.owner", "b-a", "b/a", "b/c/d", "c"])
        #expect(try files.list("b").map(\.name) == ["b-a", "b/a", "b/c/d"])
        #expect(try files.list("b/").map(\.name) == ["b/a", "b/c/d"])
        #expect(try files.list("b/c").map(\.name) == ["b/c/d"])
        #expect(try Set(files.entries("").map(\.name)) == [".x.owner", "b-a", "b/", "c"])
        #expect(try files.entries("b/").map(\.name) == ["b/a", "b/c/"])
        for name in ["", "/a", "a/", "a//b", ".", "../a", "a/./b", "a\0"] {
            self.fails(.refused) { () throws(BackupError) in try files.put(name, [0], if: .always) }
        }
    }

    @Test(arguments: Kind.allCases) func anUploadIsThereOnceItIsCommitted(kind: Kind) throws {
        let files = kind.files()
        let upload = try files.upload("a.snapshot")
        try upload.write([1, 2])
        try upload.write([3])
        try files.sweep()
        #expect(try files.stat("a.snapshot") == nil)
        let file = try upload.commit()
        #expect(try file.size == 3 && files.stat("a.snapshot") == file)
        upload.abandon()
        #expect(try files.read("a.snapshot", at: 0, count: 9) == [1, 2, 3])
        #expect(throws: BackupError.self) { try upload.write([4]) }

        let second = try files.upload("a.snapshot")
        self.fails(.conflict) { () throws(BackupError) in _ = try second.commit() }
        second.abandon()
        #expect(try files.list("") == [file])
    }

    /// As versions without `DirectoryFiles` write them, and look for them.
    @Test func hiddenNamesAreAsTheyWere() throws {
        let disk = SimulatedDisk(seed: 1)
        let files = DirectoryFiles(path: "/backups", disk: disk) { _ in nil }
        let upload = try files.upload("a.snapshot")
        #expect(try disk.list("/backups") == [".a.partial"])
        #expect(try disk.open("/backups/.a.partial", .readWrite).tryLock() == false)
        upload.abandon()

        try files.put(".a.manifest.json.tmp", [1], if: .absent)
        #expect(try disk.open("/backups/.a.manifest.json.tmp", .readWrite).tryLock() == false)
        try files.put("a.manifest.json", [1, 2], if: .absent)
        #expect(try disk.list("/backups") == ["a.manifest.json"])
        #expect(try disk.contents(of: "/backups/a.manifest.json") == [1, 2])
    }

    @Test func whatDeadWritersLeftIsSweptButNothingOfLivingOnes() throws {
        let disk = SimulatedDisk(seed: 1)
        let files = DirectoryFiles(path: "/backups", disk: disk) { _ in nil }
        let living = try files.upload("living.snapshot")
        for name in [".dead.partial", ".chain.json.tmp", ".x.owner.tmp", ".x.owner", "notes.txt"] {
            try disk.open("/backups/\(name)", .create).close()
        }
        try files.sweep()
        #expect(try disk.list("/backups") == [".living.partial", ".x.owner", "notes.txt"])
        living.abandon()
    }
}
