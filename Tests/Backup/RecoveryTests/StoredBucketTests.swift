import Backups
import FakeBackupStore
import Platform
import Recovery
import TestSupport
import Testing
import WALArchive

/// Buckets as earlier versions left them: see `Tests/Project/EndToEndTests/Stored`.
@Suite struct StoredBucketTests {
    @Test func theLogInPiecesIsRestoredToItsEnd() throws {
        let disk = RealDisk()
        let directory = try TemporaryDirectory()
        let sample =
            "\(#filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3).joined(separator: "/"))"
            + "/Project/EndToEndTests/Stored/f25a5e0.bucket.tgz"
        let unpacked = try Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path])
        #expect(unpacked.status == 0, "\(unpacked.text)")
        let stored = DirectoryFiles(path: "\(directory.path)/bucket", disk: disk)
        let bucket = MemoryBucket()
        for file in try stored.list("") {
            try bucket.memory.put(file.name, try stored.read(file.name, at: 0, count: Int(file.size)), if: .absent)
        }
        let names = try bucket.memory.list("archive/").map(\.name)
        #expect(names.count { $0.contains(".wal.open/") } == 13 && names.count { $0.hasSuffix(".wal") } == 1, "\(names)")

        let reader = BackupDisk(disk, stores: bucket, scratch: "\(directory.path)/scratch", keeps: nil)
        let request = RestoreRequest(from: ["s3://backups"], to: "\(directory.path)/out")
        let report = try Restore.run(request, disk: reader)
        #expect(report.revision == 59 && report.index == 62 && report.hashKV == 1_507_482_071, "\(report)")
    }
}

private struct MemoryBucket: BackupStores {
    let memory = MemoryFiles(uri: "s3://backups")

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { PiecedFiles(self.memory) }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (PiecedFiles(self.memory), String(uri.dropFirst("s3://backups/".count)))
    }
}
