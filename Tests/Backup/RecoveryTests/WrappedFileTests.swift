import Backups
import Platform
import TestSupport
import Testing

@testable import Recovery

@Suite struct WrappedFileTests {
    @Test("A tar archive is named, not called damaged", arguments: ["-cf", "-czf"])
    func tar(flags: String) throws {
        let directory = try TemporaryDirectory()
        let file = try RealDisk().open("\(directory.path)/snapshot.db", .create)
        try file.write([1, 2, 3], at: 0)
        try file.close()
        let path = "\(directory.path)/backup"
        try #require(try Command.runAndWait("/usr/bin/tar", [flags, path, "-C", directory.path, "snapshot.db"]).status == 0)
        let disk = DecodingDisk(RealDisk(), keyring: Keyring(remedy: ""), scratch: directory.path)
        let error = #expect(throws: RecoveryError.self) { try RecoverySource.open(path, disk: disk) }
        #expect(error?.code == .refused)
        #expect(error?.what.hasSuffix("tar -xf \(path)") == true)
    }

    @Test(arguments: ["xz", "bzip2", "lz4"])
    func otherCompression(program: String) throws {
        let magic: [String: [UInt8]] = [
            "xz": [0xFD, 0x37, 0x7A, 0x58, 0x5A, 0x00], "bzip2": [0x42, 0x5A, 0x68, 0x39], "lz4": [0x04, 0x22, 0x4D, 0x18],
        ]
        let disk = SimulatedDisk(seed: 1)
        let file = try disk.open("/backup", .create)
        try file.write(magic[program] ?? [], at: 0)
        try file.close()
        let error = #expect(throws: RecoveryError.self) { try RecoverySource.open("/backup", disk: disk) }
        #expect(error?.code == .refused)
        #expect(error?.what.contains("\(program) -d") == true)
    }
}
