internal import Backups
internal import Platform
internal import Recovery

/// A snapshot of a replica at a revision that was compared with the cluster. Its file has no name, so nothing is left of it.
final class ReplicaCheckpoint: Sendable {
    /// What its manifest has in place of a member's name.
    static let member = "the replica"

    let hash: MemberHash
    let sizeBytes: Int64
    private let file: any DiskFile

    private init(_ file: any DiskFile, hash: MemberHash) throws(DiskError) {
        self.sizeBytes = try file.size()
        self.file = file
        self.hash = hash
    }

    deinit { try? self.file.close() }

    /// Nil if the replica no longer has a state with that hash, or the file cannot be written.
    /// - Parameter job: Ends the copying if it is cancelled. A finished checkpoint can still be read.
    static func make(
        at hash: MemberHash, of timeline: String, in directory: String, disk: any Disk, job: IOJob = IOJob(.background)
    ) async -> ReplicaCheckpoint? {
        await BlockingQueue(named: "checkpoint").run { () -> ReplicaCheckpoint? in
            guard let path = try? ReplicaFiles(directory, disk: disk.paced(for: job)).writeSnapshot(of: timeline, at: hash)
            else { return nil }
            defer { try? disk.remove(path) }
            return try? ReplicaCheckpoint(try disk.paced(for: IOJob(.background)).open(path, .read), hash: hash)
        }
    }

    /// Passes on its bytes in order.
    func stream(_ receive: ([UInt8]) async throws -> Void) async throws {
        let queue = BlockingQueue(named: "checkpoint")
        for offset in stride(from: 0, to: self.sizeBytes, by: 1 << 20) {
            try Task.checkCancellation()
            try await receive(try await queue.run { try self.file.read(at: offset, count: 1 << 20) })
        }
    }
}
