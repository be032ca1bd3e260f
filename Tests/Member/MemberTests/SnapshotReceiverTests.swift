import EtcdFiles
import MemberCore
import Platform
import Store
import Testing

@testable import Member

struct SnapshotReceiverTests {
    @Test("A database that is none, or ends with another entry, is not taken", arguments: [nil, 7, 8] as [UInt64?])
    func database(appliedIndex: UInt64?) async throws {
        let disk = SimulatedDisk(seed: 1)
        for directory in ["/", "/snap"] { try disk.makeDirectory(directory) }
        var bytes = Array("no database".utf8)
        if let appliedIndex {
            let backend = try BoltBackend(BoltDatabase.open("/db", disk: disk))
            try backend.put(Array("consistent_index".utf8), [0, 0, 0, 0, 0, 0, 0, UInt8(appliedIndex)], in: .meta)
            try backend.commit()
            try backend.close()
            bytes = try disk.contents(of: "/db")
        }
        let sent = bytes
        let failure = await withCheckedContinuation { (done: CheckedContinuation<MemberError?, Never>) in
            let files = SnapshotFiles("/snap", disk: disk)
            let receiver = SnapshotReceiver(8, files, disk, number: 1, took: { _ in }, done: { done.resume(returning: $0) })
            receiver.receive(sent)
            receiver.finish()
        }
        #expect((failure == nil) == (appliedIndex == 8))
        #expect(try disk.list("/snap") == (appliedIndex == 8 ? ["0000000000000008.snap.db"] : []))
    }
}
