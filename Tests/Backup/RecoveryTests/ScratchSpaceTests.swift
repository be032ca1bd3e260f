import Backups
import Codecs
import FakeBackupStore
import Glibc
import Platform
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("Scratch space")
struct ScratchSpaceTests {
    @Test("Running out of it at any write is not damage, and skips no backup", arguments: [ENOSPC, EDQUOT, EFBIG])
    func isNoDamage(code: Int32) async throws {
        let history = try await BackupHistory(seed: 1, isBucket: true, encodings: [Encoding(compresses: true)], identities: [])
        let bucket = MemoryFiles(uri: "s3://copy")
        for (name, bytes) in try history.contents() { try bucket.put(name, bytes, if: .always) }
        /// Runs work whose writes fail from some point on, for points across all of it.
        func check(_ work: (any Disk) throws(RecoveryError) -> String) throws {
            func run(failingAt operation: Int?) -> (result: Result<String, RecoveryError>, operations: Int) {
                let local = SimulatedDisk(seed: 2)
                if let operation { local.fail(operation: operation, code: code, sticky: true) }
                let stores = BackupDisk(local, stores: OnlyStore(only: PiecedFiles(bucket)), scratch: "/scratch", keeps: nil)
                let disk = DecodingDisk(stores, keyring: Keyring(remedy: ""), scratch: "/scratch")
                return (Result { () throws(RecoveryError) in try work(disk) }, local.operationCount)
            }
            let (sound, count) = run(failingAt: nil)
            let expected = try sound.get()
            for operation in stride(from: 1, to: count, by: max(1, count / 12)) {
                switch run(failingAt: operation).result {
                case .success(let result): #expect(result == expected, "operation \(operation)")
                case .failure(let error): #expect(error.code == .disk && !error.what.contains("amaged"), "\(error)")
                }
            }
        }
        for allowsDamage in [false, true] {
            try check { disk throws(RecoveryError) in
                var request = RestoreRequest(from: ["s3://copy"], to: "/out")
                request.allowsDamagedLog = allowsDamage
                let report = try Restore.run(request, disk: disk)
                return "\(report.revision) \(report.losses)"
            }
        }
        try check { disk throws(RecoveryError) in
            guard let source = try BackupSource(store: "s3://copy", disk: disk) else { return "no store" }
            return "\(try StoreVerification(source, scratch: "/replay", disk: disk).problems)"
        }
    }

    @Test("Downloads, decoded files and restored databases leave the reserve free", arguments: ["download", "decode", "write"])
    func reserve(use: String) throws {
        let (local, bucket) = (SimulatedDisk(seed: 1), MemoryFiles(uri: "s3://copy"))
        let reserve = FreeSpaceReserve { _ in (2 << 20, 8 << 20) }
        let content = [UInt8](repeating: 7, count: 2 << 20)
        try bucket.put("file", use == "decode" ? try Encoding(compresses: true).encode(content) : content, if: .always)
        let stores = BackupDisk(local, stores: OnlyStore(only: bucket), scratch: "/scratch", keeps: nil, reserve: reserve)
        var disk = DecodingDisk(stores, keyring: Keyring(remedy: ""), scratch: "/scratch")
        disk.reserve = reserve
        let error = #expect(throws: DiskError.self) {
            if use == "write" { return try disk.open("/db", .createNew).write(content, at: 0) }
            _ = try disk.open("s3://copy/file", .read).read(at: 0, count: content.count)
        }
        #expect(error?.isOutOfSpace == true && error?.reason.contains("2 MiB must stay free") == true)
    }
}
