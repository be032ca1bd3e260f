import Backups
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Resources
import Store
import TestSupport
import WALArchive
import Workers

@testable import ClusterState
@testable import Controller
@testable import Planning

/// A promise that the controller has broken.
struct BrokenPromise: Error, CustomStringConvertible {
    var description: String

    init(_ description: String) {
        self.description = description
    }
}

extension BackupFaultWorld {
    /// Restores the ends and random points of everything that the status claims, and then the latest data.
    /// - Returns: Whether new writes are protected. If they are not, `BackupReady` says why.
    @discardableResult
    func checkStatus() throws -> Bool {
        guard let ready = self.backupReady else { throw BrokenPromise("there is no condition BackupReady") }
        try self.checkClaims()
        let required = self.ledger.revision(atUptime: self.clock.uptime() - Self.maxLag)
        let latest = Result { try self.restore(.latest) }
        if case .failure(let error as BrokenPromise) = latest { throw error }
        let isProtected = (try? latest.get()) ?? 0 >= required
        self.note("checked: a restore of the latest data gives \(latest)")
        guard isProtected || ready.status != .true && !ready.reason.rawValue.isEmpty && !ready.message.isEmpty else {
            throw BrokenPromise("BackupReady is \(ready.status), but revision \(required) cannot be restored: \(latest)")
        }
        return isProtected
    }

    private func checkClaims() throws {
        let window = self.status.backup.recoveryWindow
        if let window {
            try self.check(window.earliest...window.latest, claimedBy: "the status")
            if let first = window.byRevision?.revision {
                let ends = self.ledger.revisions(at: window.latest, tolerance: Self.maxLag, now: self.clock.uptime())
                let other = Int64.random(in: first...max(first, ends.map(\.lowerBound).min() ?? 0), using: &self.random)
                for revision in [first, other] { try self.check(revision, claimedBy: "the status's window by revision") }
            }
        }
        guard let report = self.controller?.lastInput.map({ BackupAccount.report($0) }) else { return }
        // The newest period is the status's window, together with what only the spool has.
        for period in report.stretches.dropLast() {
            try self.check(period.earliest...period.latest, claimedBy: "the list of backups")
        }
        if let snapshot = report.snapshots.randomElement(using: &self.random) {
            try self.check(snapshot.revision, claimedBy: "the list of backups, with \(snapshot.name),")
        }
    }

    func check(_ times: ClosedRange<Timestamp>, claimedBy claimant: String) throws {
        // The times of writes, because most other times are in idle periods.
        let inner = self.ledger.writeTimes.filter(times.contains).randomElement(using: &self.random)
        for time in Set([times.lowerBound, times.upperBound, inner ?? times.upperBound]).sorted() {
            try self.check(time, claimedBy: "\(claimant), with \(times.lowerBound) to \(times.upperBound),")
        }
    }

    private func check(_ time: Timestamp, claimedBy claim: String) throws {
        let allowed = self.ledger.revisions(at: time, tolerance: Self.maxLag, now: self.clock.uptime())
        let revision = try self.restore(.time(time), claimedBy: claim)
        guard !allowed.contains(where: { $0.contains(revision) }) else { return }
        throw BrokenPromise(
            "\(claim) claims \(time), which restores revision \(revision) instead of \(allowed.map { "\($0)" })")
    }

    private func check(_ revision: Int64, claimedBy claim: String) throws {
        let restored = try self.restore(.revision(revision), claimedBy: claim)
        guard restored != revision else { return }
        throw BrokenPromise("\(claim) claims revision \(revision), which restores revision \(restored)")
    }

    private func restore(_ target: RestoreTarget, claimedBy claim: String) throws -> Int64 {
        do {
            return try self.restore(target)
        } catch let error as RecoveryError {
            throw BrokenPromise("\(claim) claims \(target), which cannot be restored: \(error)")
        }
    }

    /// Another host, which has only the store and the identity.
    func openStore() throws -> (host: ControllerHost, paths: ClusterPaths, disk: any Disk) {
        let host = ControllerHost(volume: self.host.volume)
        try self.installIdentity(on: host.local)
        var cluster = self.stored.cluster
        cluster.spec.backup?.encryption?.identityFile = Self.identityPath
        var paths = ClusterPaths(cluster)
        if self.isCopySelected { paths.backups = paths.copies[0].store }
        let disk = BackupDisk(ProcessDisk(host), stores: BucketClient(self.bucket, self.copy), scratch: "/fetched", keeps: nil)
        let executor = LiveSupervisors(
            runtime: LifecycleMembers(), connector: FakeConnector(), archives: LogArchives(disk: disk, clock: self.clock),
            clock: self.clock, disk: disk)
        return (host, paths, executor.supervisor(of: self.stored.cluster).stores.backupDisk(for: paths, reserve: .disabled))
    }

    /// Restores on another host, and compares the keys with the ledger.
    /// - Returns: The restored revision.
    func restore(_ target: RestoreTarget, from source: String? = nil) throws -> Int64 {
        let (host, paths, disk) = try self.openStore()
        let request = RestoreRequest(from: [source ?? paths.backups.path], to: "/restored", target: target, bump: .by(0))
        let revision = try Restore.run(request, disk: disk).revision

        let backend = try BoltBackend(BoltDatabase.open("/restored/member/snap/db", disk: host.local))
        defer { try? backend.close() }
        let found = try Store(backend: backend).range(RangeRequest(key: [0], rangeEnd: [0])).kvs
        guard Dictionary(uniqueKeysWithValues: found.map { ($0.key, $0.value) }) == self.ledger.keys(at: revision) else {
            throw BrokenPromise("\(target) restores revision \(revision) with other keys than the cluster had then")
        }
        return revision
    }
}
