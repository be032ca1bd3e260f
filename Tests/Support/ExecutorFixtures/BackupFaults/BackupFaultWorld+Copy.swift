import Backups
import FakeBackupStore
import Platform
import Recovery
import Resources
import TestSupport

@testable import ClusterState
@testable import WALArchive

extension BackupFaultWorld {
    var copyStatus: BackupCopyStatus? { self.status.backup.copies.first }

    func addCopy(retention: Retention? = nil) {
        var copy = BackupCopySpec(name: "offsite")
        copy.store.s3 = S3StoreSpec(bucket: "offsite")
        copy.retention = retention
        self.stored.cluster.spec.backup?.copies = [copy]
    }

    func setPinned(_ isPinned: Bool, _ name: String) {
        var request = PinRequest(in: self.stored.cluster.metadata)
        request.set(name, isPinned: isPinned)
        for (annotation, value) in request.annotations { self.stored.cluster.metadata.annotations[annotation] = value }
    }

    func inCopy<Value>(_ body: () throws -> Value) rethrows -> Value {
        self.isCopySelected = true
        defer { self.isCopySelected = false }
        return try body()
    }

    /// Restores from the copy alone what the status claims of it.
    /// - Returns: Whether it is ready.
    @discardableResult
    func checkCopy() throws -> Bool {
        guard let status = self.copyStatus else { throw BrokenPromise("the copy has no status") }
        self.note("the copy is \(status.ready), \(status.reason): \(status.message)")
        return try self.inCopy {
            if let window = status.recoveryWindow {
                try self.check(window.earliest...window.latest, claimedBy: "the copy's status")
            }
            guard status.ready == .true else {
                if status.message.isEmpty { throw BrokenPromise("the copy is not ready, and does not say why") }
                return false
            }
            // Its own limit, that of the first store, and the time since the turn.
            let required = self.ledger.revision(atUptime: self.clock.uptime() - Self.maxLag * 2 - .seconds(15))
            let latest = try self.restore(.latest)
            guard latest >= required else {
                throw BrokenPromise("the copy is ready, but ends at revision \(latest), before \(required)")
            }
            return true
        }
    }

    /// Every file that has reached the copy is intact.
    func checkNoDamageWasCopied() throws {
        for name in try self.copy.list("").map(\.name) {
            if let segment = ArchivedSegment.segment(ofManifest: name), name.hasPrefix("archive/") {
                let checked = try CheckedSegment(segment, in: self.copy)
                guard checked.isWhole, checked.damaged.isEmpty else { throw BrokenPromise("\(segment) is damaged in the copy") }
            } else if name.contains(".wal.open/") {
                _ = try ArchivePiece(decoding: try self.copy.read(name, at: 0, count: 1 << 30), of: name)
            } else if name.hasSuffix(".snapshot") {
                _ = try self.inCopy { try self.restore(.latest, from: "\(self.copy.uri)/\(name)") }
            }
        }
    }
}
