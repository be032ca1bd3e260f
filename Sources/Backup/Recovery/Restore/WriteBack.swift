internal import Dispatch
internal import Platform
internal import Synchronization

/// Syncs a growing file on another thread, so that the disk writes while other work continues, and the last sync has little to do.
final class WriteBack: Sendable {
    /// Bytes that are written between two syncs, at least.
    private static let step: Int64 = 32 << 20

    private let path: String
    private let disk: any Disk
    private let group = DispatchGroup()
    private let state = Mutex<(size: Int64, failure: DiskError?)>((0, nil))

    /// Runs work that reports the size that the file has reached.
    static func run<Value>(
        _ path: String, _ disk: any Disk,
        _ copy: (_ didWrite: @escaping @Sendable (Int64) -> Void) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        let writeBack = WriteBack(path, disk)
        let result = Result { () throws(RecoveryError) in try copy { writeBack.advance(to: $0) } }
        try RecoveryError.onDisk { () throws(DiskError) in try writeBack.finish() }
        return try result.get()
    }

    private init(_ path: String, _ disk: any Disk) {
        self.path = path
        self.disk = disk
    }

    private func advance(to size: Int64) {
        guard size - self.state.withLock({ $0.size }) >= Self.step, self.group.wait(timeout: .now()) == .success else { return }
        self.state.withLock { $0.size = size }
        DispatchQueue.global().async(group: self.group) {
            do throws(DiskError) { try self.disk.syncFile(at: self.path) } catch {
                self.state.withLock { $0.failure = $0.failure ?? error }
            }
        }
    }

    /// - Throws: The first failure of a sync. The kernel does not report it to a later one.
    private func finish() throws(DiskError) {
        self.group.wait()
        if let failure = self.state.withLock({ $0.failure }) { throw failure }
    }
}
