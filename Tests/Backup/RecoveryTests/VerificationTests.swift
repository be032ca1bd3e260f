import Backups
import EtcdWire
import Mutations
import Platform
import TestSupport
import Testing

@testable import Recovery

/// Snapshots that are put to the proof, and HashKV of a file at any revision.
@Suite struct VerificationTests {
    /// With room for all keys, and for so few that many rounds are needed.
    @Test(arguments: 0..<30 as Range<UInt64>)
    func hashesAreTheStoresAtEachRevision(seed: UInt64) throws {
        let made = try Fabricated(seed: seed, steps: Int(seed) * 4 + 5, applied: .max)
        let last = try #require(made.hashes[UInt64(made.entries.count)])
        for (index, hash) in made.hashes where hash.compactRevision == last.compactRevision {
            // What was compacted later is gone from the file. Where no key lives, what a compaction left half done counts.
            guard let live = made.keys[index], live > 0 || hash.compactRevision <= 0 else { continue }
            for limit in [1000, 3] {
                let found = try KeyHash.totals(
                    "\(made.path)/member/snap/db", at: hash.header.revision, compactedTo: nil, disk: made.disk, keyLimit: limit)
                #expect(found.live == live, "seed \(seed), revision \(hash.header.revision), limit \(limit)")
                #expect(found.hash == hash.hash, "seed \(seed), revision \(hash.header.revision), limit \(limit)")
            }
        }
    }

    /// A snapshot as a member streams it, and its manifest.
    private static func snapshot(_ made: Fabricated, _ hash: MemberHash?) throws -> (path: String, SnapshotManifest) {
        let (database, path) = ("\(made.path)/member/snap/db", "/backups/s.snapshot")
        let image = try made.disk.open(database, .read)
        let size = try image.size()
        let sha256 = Backups.sha256(try image.read(at: 0, count: Int(size)))
        let digits = Array(sha256)
        try made.disk.makeDirectory("/backups")
        let file = try made.disk.open(path, .create)
        try file.write(try image.read(at: 0, count: Int(size)), at: 0)
        try file.write(
            stride(from: 0, to: digits.count, by: 2).compactMap { UInt8(String(digits[$0...$0 + 1]), radix: 16) }, at: size)
        try file.close()
        try image.close()
        var labels = SnapshotLabels(cluster: "m", clusterID: "9", member: "m-1", takenAt: Timestamp(seconds: 1))
        labels.memberHash = hash
        return (
            path,
            SnapshotManifest(
                name: "s", uri: "file://\(path)", labels: labels, sizeBytes: size + 32, sha256: sha256,
                contents: try SnapshotInspector.inspect(path, made.disk), previous: "")
        )
    }

    private static func said(_ hash: HashKVResponse) -> MemberHash {
        MemberHash(revision: hash.header.revision, compactRevision: max(0, hash.compactRevision), hash: hash.hash)
    }

    private static func restore(_ manifest: SnapshotManifest, _ path: String, _ disk: SimulatedDisk) throws -> Bool {
        defer { disk.removeAll(below: "/scratch") }
        return try SnapshotTrial.restore(manifest, at: path, to: "/scratch", disk: disk) { .zero }.isCompared
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func aRestoreIsComparedWithTheMember(seed: UInt64) throws {
        let made = try Fabricated(seed: seed, steps: 60, applied: .max)
        let hash = Self.said(try #require(made.hashes[UInt64(made.entries.count)]))
        var (path, manifest) = try Self.snapshot(made, hash)
        try SnapshotTrial.check(manifest, at: path, disk: made.disk)
        #expect(try Self.restore(manifest, path, made.disk), "seed \(seed)")

        // Without a member's word, or with one from before a compaction, it is restored all the same.
        manifest.labels.memberHash = nil
        #expect(try !Self.restore(manifest, path, made.disk), "seed \(seed)")
        manifest.labels.memberHash = MemberHash(
            revision: hash.revision, compactRevision: hash.compactRevision + 1, hash: hash.hash)
        #expect(try !Self.restore(manifest, path, made.disk), "seed \(seed)")

        // A sound file that is not what the member had.
        manifest.labels.memberHash = MemberHash(
            revision: hash.revision, compactRevision: hash.compactRevision, hash: hash.hash ^ 1)
        let error = #expect(throws: RecoveryError.self) { try Self.restore(manifest, path, made.disk) }
        #expect(error?.code == .damaged && error?.what.contains("its keys at revision") == true, "\(String(describing: error))")
    }

    @Test func oneFlippedBitIsFound() throws {
        let made = try Fabricated(seed: 1, steps: 40, applied: .max)
        let (path, manifest) = try Self.snapshot(made, nil)
        let file = try made.disk.open(path, .readWrite)
        for offset in stride(from: 0, to: manifest.sizeBytes, by: Int(manifest.sizeBytes / 40)) {
            let byte = try file.read(at: offset, count: 1)[0]
            try file.write([byte ^ 1 << UInt8(offset % 8)], at: offset)
            for proof in [
                { try SnapshotTrial.check(manifest, at: path, disk: made.disk) },
                { _ = try Self.restore(manifest, path, made.disk) },
            ] {
                let error = #expect(throws: RecoveryError.self, "byte \(offset)") { try proof() }
                #expect(error?.code == .damaged, "byte \(offset): \(String(describing: error))")
            }
            try file.write([byte], at: offset)
        }
        try SnapshotTrial.check(manifest, at: path, disk: made.disk)
    }

    @Test func aSnapshotThatIsAwayIsNotDamaged() throws {
        let made = try Fabricated(seed: 1, steps: 5, applied: .max)
        let (path, manifest) = try Self.snapshot(made, nil)
        try made.disk.remove(path)
        let error = #expect(throws: RecoveryError.self) { try Self.restore(manifest, path, made.disk) }
        #expect(error?.code == .disk)
    }

    /// What etcd itself answers of earlier revisions.
    @Test(.enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"), arguments: EtcdVersion.matrix)
    func hashesAreEtcdsAtEachRevision(version: EtcdVersion) async throws {
        let member = try await EtcdProcess.start(EtcdBinary.find(version))
        var work = Workload(member, seed: 3)
        try await work.run(400)
        let path = try await member.saveSnapshot()
        let last = try await member.hashKV()
        let first = max(last.compactRevision, 0) + 1
        for revision in Set([first, (first + last.revision) / 2, last.revision]) where revision <= last.revision {
            let said = try await member.hashKV(revision)
            let found = try KeyHash.totals(path, at: revision, compactedTo: nil, disk: RealDisk()).hash
            #expect(found.map { Int64($0) } == said.hash, "revision \(revision)")
        }
        member.kill()
    }
}

extension SimulatedDisk {
    /// Removes a restored directory, and what was left of one that failed.
    fileprivate func removeAll(below path: String) {
        for path in [path, "\(path).part", "\(path).report.json", "\(path).report.json.part"] { self.removeTree(path) }
    }

    private func removeTree(_ path: String) {
        if (try? self.stat(path))??.isDirectory == true {
            for name in (try? self.list(path)) ?? [] { self.removeTree("\(path)/\(name)") }
        }
        try? self.remove(path)
    }
}
