import EtcdWire
import Mutations
import Platform
import Recovery
import Store
import TestSupport
import Testing

@testable import EtcdFiles

/// A member's directory as etcd 3.7 writes it, byte for byte where that differs from earlier releases.
///
/// - The log: `saveEntry` and `SaveSnapshot` in `server/storage/wal/wal.go`, where a field that was not set is left out. The
///   raft library sets no kind on a request's entry (`Propose` in its `node.go`), and `buildConfStateFromV3store` in
///   `server/etcdserver/bootstrap.go` no `auto_leave`.
/// - `confState`: `server/storage/schema/confstate.go`, with `omitempty` on every field.
@Suite struct Etcd37Tests {
    private static func made(seed: UInt64, applied: Int) throws -> Fabricated {
        let made = try Fabricated(seed: seed, steps: 60, applied: applied)
        let (wal, snap) = ("\(made.path)/member/wal", "\(made.path)/member/snap")
        for name in try made.disk.list(wal) { try made.disk.remove("\(wal)/\(name)") }
        var (crc, bytes): (UInt32, [UInt8]) = (0, [])
        Frame.append(.crc, [], crc: &crc, to: &bytes)
        Frame.append(.metadata, WALMetadata(nodeID: 7, clusterID: 9).encoded(), crc: &crc, to: &bytes)
        Frame.append(.snapshot, WALSnapshot().encoded(), crc: &crc, to: &bytes)
        for entry in made.entries {
            let data = entry.encoded()
            Frame.append(.entry, entry.kind == .normal ? Array(data.dropFirst(2)) : data, crc: &crc, to: &bytes)
            guard entry.index % 10 == 0 || entry.index == UInt64(made.entries.count) else { continue }
            let state = HardState(term: 2, vote: 7, commit: entry.index)
            Frame.append(.state, state.encoded(), crc: &crc, to: &bytes)
            guard entry.index == 10 else { continue }
            // Index 10, term 2, and a configuration of the voter 7 alone.
            Frame.append(.snapshot, [0x08, 10, 0x10, 2, 0x1A, 2, 0x08, 7], crc: &crc, to: &bytes)
        }
        let file = try made.disk.open("\(wal)/\(SegmentName(sequence: 0, index: 0))", .create)
        try file.write(bytes, at: 0)
        try file.sync()
        try file.close()
        try made.disk.syncDirectory(wal)
        let member = ClusterMember(id: 7, peerURLs: ["http://127.0.0.1:2380"], name: "m")
        let tree = V2Membership(members: [member], clusterVersion: "3.7.0").json()
        let metadata = RaftSnapshotMetadata(confState: ConfState(voters: [7]), index: 10, term: 2)
        try SnapshotFiles(snap, disk: made.disk).save(RaftSnapshot(data: tree, metadata: metadata))
        let database = try BoltDatabase.open("\(snap)/db", disk: made.disk)
        let transaction = try database.begin()
        for (bucket, key, value) in [
            ("cluster", "clusterVersion", "3.7.0"), ("meta", "storageVersion", "3.7.0"),
            ("meta", "confState", #"{"voters":[7]}"#),
        ] { try transaction.put(Array(key.utf8), Array(value.utf8), in: Array(bucket.utf8)) }
        try transaction.commit()
        try database.close()
        return made
    }

    @Test("Its directory is sound, and every entry is read")
    func read() throws {
        let made = try Self.made(seed: 1, applied: .max)
        let inspection = try Inspect.run(made.path, disk: made.disk)
        #expect(inspection.isSound, "\(inspection.findings)")
        #expect(inspection.facts.log?.lastIndex == UInt64(made.entries.count))
        #expect(inspection.facts.database?.confState == ConfState(voters: [7]))
        #expect(inspection.facts.fit?.oldest == EtcdLevel(3, 7))
        #expect(try Verify.run(made.path, disk: made.disk).isSound)
        var follower = try LogFollower("\(made.path)/member/wal", after: 0, disk: made.disk)
        let followed = try follower.poll().compactMap { if case .entry(let entry) = $0 { entry } else { nil } }
        #expect(followed == made.entries)
    }

    @Test("What its log holds is restored, for any release", arguments: [2, 3] as [UInt64])
    func restored(seed: UInt64) throws {
        for (place, release) in [EtcdLevel(3, 5), EtcdLevel(3, 6), EtcdLevel(3, 7)].enumerated() {
            let made = try Self.made(seed: seed, applied: 20)
            var request = RestoreRequest(from: [made.path], to: "/new\(place)", bump: .by(0))
            request.release = release
            let report = try Restore.run(request, disk: made.disk)
            let last = UInt64(made.entries.count)
            #expect(report.index == last)
            #expect(report.hashKV == made.hashes[last]?.hash, "seed \(seed)")
            #expect(try ReleaseFit.read(request.dataDirectory, disk: made.disk).oldest == release)
            #expect(try Verify.run(request.dataDirectory, disk: made.disk).isSound)
        }
    }

    @Test("A member's log that it wrote can be written on")
    func continued() throws {
        let made = try Self.made(seed: 4, applied: .max)
        let start = WALSnapshot(index: 10, term: 2)
        let (log, contents) = try WriteAheadLog.open(
            "\(made.path)/member/wal", after: start, disk: made.disk, configuration: WALConfiguration(preallocates: false))
        try log.close()
        #expect(contents.lastIndex == UInt64(made.entries.count))
        #expect(contents.entries == Array(made.entries.dropFirst(10)))
    }
}
