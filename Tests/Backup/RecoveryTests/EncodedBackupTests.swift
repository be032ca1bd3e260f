import Backups
import EtcdFiles
import EtcdWire
import Platform
import Store
import TestSupport
import Testing

@testable import Codecs
@testable import Recovery

@Suite("Compressed and encrypted backups")
struct EncodedBackupTests {
    private static func identity(_ byte: UInt8) throws -> AgeIdentity {
        try AgeIdentity(key: Array(repeating: byte, count: 32))
    }

    @Test("Every point is restorable after changes of the encoding and losses of the spool", arguments: 0..<6 as Range<UInt64>)
    func mixedHistories(seed: UInt64) async throws {
        let keys = [try Self.identity(1), try Self.identity(2)]
        let encodings = [
            Encoding(compresses: true, recipients: [keys[0].recipient]), Encoding(recipients: [keys[1].recipient]),
            Encoding(compresses: true), .plain,
        ]
        let history = try await BackupHistory(seed: seed, isBucket: seed % 2 == 1, encodings: encodings, identities: keys)
        #expect(history.brokenPromises == [], "seed \(seed)")
        var random = SeededRandom(seed: seed)
        let copy = try StoreCopy(try history.contents(), asBucket: seed % 3 == 0, identities: keys, &random)
        let verified = try copy.verify()
        #expect(verified.problems == [] && verified.unopened == [], "seed \(seed)")
        #expect(verified.catalog.timelines.flatMap(\.gaps) == [], "seed \(seed)")
        let offered = history.points.filter { verified.catalog.offers($0.time) }
        #expect(offered.last?.time == history.points.last?.time, "seed \(seed)")
        for point in offered.suffix(12) {
            #expect(try copy.restore(.time(point.time)).get().keys == point.keys, "seed \(seed), revision \(point.revision)")
        }
    }

    @Test("Without its identity, a store shows no value, is not restored, and has its stored bytes checked", arguments: [0, 1])
    func withoutTheIdentity(seed: UInt64) async throws {
        let key = try Self.identity(1)
        let history = try await BackupHistory(
            seed: seed, isBucket: seed == 1, encodings: [Encoding(recipients: [key.recipient])], identities: [key])
        let sound = try history.contents()
        for (name, bytes) in sound {
            #expect(!String(decoding: bytes, as: UTF8.self).contains(BackupHistory.marker), "\(name)")
        }
        var random = SeededRandom(seed: seed)
        let copy = try StoreCopy(sound, asBucket: true, identities: [try Self.identity(2)], &random)
        #expect(
            #expect(throws: RecoveryError.self) { try copy.restore(.latest, allowsDamage: true).get() }?.code == .needsIdentity)
        let verified = try copy.verify()
        #expect(verified.problems == [] && !verified.unopened.isEmpty && !verified.unreplayed.isEmpty)

        for suffix in [".snapshot", ".wal"] {
            let name = try #require(sound.keys.filter { $0.hasSuffix(suffix) }.max())
            var contents = sound
            contents[name]?[250] ^= 1
            for identities in [[], [key]] {
                let problems = try StoreCopy(contents, asBucket: false, identities: identities, &random).verify().problems
                #expect(problems.count == 1 && problems[0].contains(name), "\(problems)")
            }
        }
    }

    @Test func theStoredSampleIsRestoredToItsEnd() throws {
        let directory = try TemporaryDirectory()
        let tests = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(3).joined(separator: "/")
        let sample = "\(tests)/Project/EndToEndTests/Stored/bf59bc1.store.tgz"
        try #require(try Command.runAndWait("/usr/bin/tar", ["-xzf", sample, "-C", directory.path]).status == 0)
        let identities = try AgeIdentity.all(inFile: "\(directory.path)/identity.txt", on: RealDisk())
        let disk = DecodingDisk(RealDisk(), keyring: Keyring(remedy: "") { identities }, scratch: directory.path)
        let report = try Restore.run(RestoreRequest(from: ["\(directory.path)/store"], to: "\(directory.path)/out"), disk: disk)
        #expect(report.revision == 21 && report.index == 24 && report.hashKV == 1_031_450_443, "\(report)")
    }

    @Test("A snapshot's contents are the same from its stream as from its file", arguments: 0..<3 as Range<UInt64>)
    func streamingInspection(seed: UInt64) throws {
        let disk = SimulatedDisk(seed: seed)
        var random = SeededRandom(seed: seed)
        let backend = try BoltBackend(BoltDatabase.open("/db", disk: disk))
        var store = try Store(backend: backend)
        // Large values, compactions and many commits leave free pages whose former overflow holds pages in use.
        for index in 1...600 as ClosedRange<UInt64> {
            let key = Array(String(repeating: "k", count: .random(in: 1...30, using: &random)).utf8)
            let value = [UInt8](repeating: 7, count: [0, 100, 20_000].randomElement(using: &random) ?? 0)
            var operation = InternalRaftRequest.Operation.put(PutRequest(key: key, value: value))
            if random.chance(0.2) { operation = .deleteRange(DeleteRangeRequest(key: key)) }
            if index % 250 == 0 { operation = .compaction(CompactionRequest(revision: store.revision - 20)) }
            let request = InternalRaftRequest(operation: operation, header: RequestHeader(id: index))
            _ = store.apply(RaftEntry(kind: .normal, term: 2, index: index, data: request.encoded()), uptime: .zero)
            guard index % 10 == 0 else { continue }
            try store.prepareCommit()
            try backend.commit()
        }
        func scan(_ file: [UInt8]) throws -> SnapshotContents {
            let outline = BoltOutline(path: "s", memoryLimit: 1000, reduce: StreamingInspector.reduce) { () throws(DiskError) in
                try disk.unnamedFile(in: "/scratch")
            }
            let scanner = StreamingInspector(outline)
            for start in stride(from: 0, to: file.count, by: 9001) { try scanner.scan(Array(file[start...].prefix(9001))) }
            return try scanner.finish()
        }
        // Unlike the rows of keys, these are kept whole, so the outline of their leaf is longer than a page.
        for role in ["a", "b"] { try backend.put(Array(role.utf8), [UInt8](repeating: 7, count: 5000), in: .authRoles) }
        try backend.commit()
        var image = try disk.contents(of: "/db")
        let expected = try SnapshotInspector.inspect("/db", disk)
        #expect(try scan(image + SHA256.hash(image)) == expected && expected.rows > 20, "seed \(seed)")
        let meta = try BoltFile(try disk.open("/db", .read)).meta
        image[Int(meta.root) * meta.pageSize + 20] ^= 1
        #expect(#expect(throws: BackupError.self) { try scan(image) }?.code == .damaged)
    }
}
