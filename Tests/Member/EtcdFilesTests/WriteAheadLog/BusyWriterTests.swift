import EtcdFiles
import EtcdWire
import Platform
import Testing

@Suite("Following a WAL whose writer never pauses")
struct BusyWriterTests {
    @Test("A poll ends at the records that it found, although more arrive during each request", arguments: [true, false])
    func pollEnds(preallocates: Bool) throws {
        let disk = BusyDisk(configuration: WALConfiguration(segmentBytes: 1 << 20, preallocates: preallocates))
        let metadata = WALMetadata(nodeID: 1, clusterID: 2).encoded()
        try WriteAheadLog.create("/wal", metadata: metadata, disk: disk.base, configuration: disk.configuration).close()
        var follower = try LogFollower("/wal", after: 0, disk: disk)
        var indexes: [UInt64] = []
        for _ in 0..<3 {
            for case .entry(let entry) in try follower.poll(limit: 4096) { indexes.append(entry.index) }
            #expect(follower.isAtEnd)
        }
        // One entry arrived while the follower was opened, and one during each poll.
        #expect(indexes == [1, 2, 3, 4])
    }
}

/// Appends an entry to the WAL whenever its directory is listed.
private struct BusyDisk: Disk {
    let base = SimulatedDisk(seed: 1)
    let configuration: WALConfiguration

    func list(_ path: String) throws(DiskError) -> [String] {
        #expect(throws: Never.self) {
            let (log, contents) = try WriteAheadLog.open(
                path, after: WALSnapshot(), disk: self.base, configuration: self.configuration)
            let index = UInt64(contents.entries.count + 1)
            try log.append([RaftEntry(term: 1, index: index, data: [])], HardState(term: 1, vote: 1, commit: index))
            try log.close()
        }
        return try self.base.list(path)
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile { try self.base.open(path, mode) }
    func rename(_ from: String, to: String) throws(DiskError) { try self.base.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.base.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.base.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.base.syncDirectory(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }
}
