import Platform
import Testing

@testable import Backups

@Suite("The directory of a backup store")
struct StoreDirectoryTests {
    private static let path = "/nas/etcd backups/orders"

    private let disk = SimulatedDisk(seed: 1)

    private func files(_ expected: StoreDirectory = StoreDirectory(Self.path)) -> DirectoryFiles {
        var files = DirectoryFiles(path: Self.path, disk: self.disk, freeBytes: { _ in nil })
        files.expected = expected
        return files
    }

    private func write(_ text: String, to path: String) throws {
        try self.disk.makeDirectory(parentDirectory(of: path))
        try self.disk.writeAndSync(Array(text.utf8), to: path)
    }

    private func setMounted(_ mountPoints: String...) throws {
        let lines = (["/"] + mountPoints).map { "30 1 8:1 / \($0) rw - ext4 /dev/sda rw\n" }
        try self.write(lines.joined(), to: "/proc/self/mountinfo")
    }

    @Test("One that does not exist is neither listed nor created, unless it is the default")
    func missing() throws {
        let error = #expect(throws: BackupError.self) { try self.files().entries("") }
        #expect(error?.needsPerson == true && error?.message.hasSuffix("mkdir -p '\(Self.path)'") == true)
        let known = self.files(StoreDirectory(Self.path, isKnown: true))
        #expect(try known.entries("").isEmpty)
        for files in [self.files(), known] {
            #expect(throws: BackupError.self) { try files.put("archive/a", [1], if: .always) }
            #expect(throws: BackupError.self) { try files.upload("a.snapshot") }
        }
        #expect(try self.disk.stat("/nas") == nil)
        try self.files(StoreDirectory(Self.path, isCreatedOnUse: true)).put("a", [1], if: .always)
        #expect(try self.files().entries("").map(\.name) == ["a"])
    }

    @Test("One that exists is not used while a configured volume above it is not mounted", arguments: [false, true])
    func unmounted(isUnit: Bool) throws {
        try self.disk.makeDirectory(Self.path)
        try self.write("/dev/sda / ext4 defaults\n#nas:/a /nas nfs\nnas:/b /nas/etcd nfs\n", to: "/etc/fstab")
        try self.setMounted()
        #expect(try self.files().entries("").isEmpty)

        if isUnit {
            try self.write("[Mount]", to: #"/etc/systemd/system/nas-etcd\x20backups.mount"#)
        } else {
            try self.write(#"nas:/etcd  /nas/etcd\040backups/  nfs  nofail"#, to: "/etc/fstab")
        }
        try self.setMounted("/nas")
        for files in [self.files(), self.files(StoreDirectory(Self.path, isCreatedOnUse: true))] {
            let error = #expect(throws: BackupError.self) { try files.entries("") }
            #expect(error?.message.contains("Mount /nas/etcd backups;") == true)
            #expect(throws: BackupError.self) { try files.put("a", [1], if: .always) }
        }
        for mountPoint in [#"/nas/etcd\040backups"#, #"/nas/etcd\040backups/orders"#] {
            try self.setMounted(mountPoint)
            #expect(try self.files().entries("").isEmpty)
        }

        // Backups that already run there go on.
        try self.setMounted()
        try self.write("{}", to: "\(Self.path)/.owners.json")
        #expect(try self.files().entries("").count == 1)
    }

    @Test("An empty directory that cannot be written to is a mount point, not a new store", arguments: [false, true])
    func emptyMountPoint(isDefault: Bool) throws {
        try self.disk.makeDirectory("/nas")
        let store = StoreDirectory(isDefault ? "/nas/orders" : "/nas", isCreatedOnUse: isDefault)
        #expect(try store.absence(on: self.disk) { _ in false } == nil)
        #expect(try store.absence(on: self.disk) { $0 == "/nas" }?.hasPrefix("/nas is empty and cannot be written to") == true)
        // Backups on a read-only volume can still be restored.
        try self.write("", to: "/nas/a.snapshot")
        #expect(try store.absence(on: self.disk) { _ in true } == nil)
    }

    @Test("Snapshots and the WAL leave the reserve free, and what removes backups may use it")
    func reserve() throws {
        var files = DirectoryFiles(path: "/backups", disk: self.disk)
        files.reserve = FreeSpaceReserve { _ in (free: (100 << 20) + 10, total: 400 << 20) }
        let large = [UInt8](repeating: 0, count: 11)
        for name in ["archive/a-0/1.wal", "archive/a-0/2.wal.open/0"] {
            try files.put(name, [1], if: .always)
            let error = #expect(throws: BackupError.self) { try files.put(name, large, if: .always) }
            #expect(error?.code == .full && error?.message.contains("100 MiB must stay free for etcd") == true)
        }
        let upload = try files.upload("a.snapshot")
        let error = #expect(throws: BackupError.self) { try upload.write(large) }
        #expect(error?.code == .full)
        upload.abandon()
        for name in ["chain.json", ".owners.json", "archive/a-0/start.json"] { try files.put(name, large, if: .always) }
        try files.remove(["archive/a-0/1.wal"])
        #expect(try files.stat("archive/a-0/1.wal") == nil)
    }
}
