import Backups
import Planning
import Platform
import Resources
import Runtimes
import TestSupport

@testable import ClusterState

/// What goes wrong with a backup store, or with the controller that writes to it.
enum BackupFault: CaseIterable {
    case removeFile, truncateFile, replaceFile, copyFile, changeByte
    case removeNewestPieces, removeNewestSnapshot
    case replaceStoreWithCopy, replaceStoreWithOlderCopy, emptyStore
    /// A directory's volume is unmounted, or a bucket is unreachable.
    case disconnectStore
    case fillStore, fillSpool, removeSpool
    case stepClock, stepClockBriefly
    case killController, cutPower
}

extension BackupFaultWorld {
    /// How long the status may be wrong after a fault.
    private static let deadline: Duration = .seconds(120)

    /// Causes a fault, and checks the status at the deadline. A fault that lasts is checked, ended, and checked again.
    /// - Returns: Whether new writes are protected at the end.
    func inject(_ fault: BackupFault) async throws -> Bool {
        self.note("FAULT \(fault)")
        switch fault {
        case .removeFile, .truncateFile, .replaceFile, .copyFile, .removeNewestPieces, .removeNewestSnapshot,
            .replaceStoreWithCopy:
            try await self.sometimesDuringOutage { try self.damageStore(fault) }
        case .changeByte: try await self.changeByte()
        case .replaceStoreWithOlderCopy:
            let copy = try await self.copyLiveStore()
            if self.random.chance(0.3) { try await self.idle(for: .seconds(3600)) }
            try await self.run(for: self.seconds(20...90))
            try await self.sometimesDuringOutage { try self.store.replace(with: copy) }
        case .emptyStore: try await self.emptyStore()
        case .disconnectStore: try await self.disconnectStore()
        case .fillStore where self.configuration.isBucket: try await self.refuseRequests(with: .full)
        case .fillStore: try await self.fill(self.host.volume)
        case .fillSpool: try await self.fill(self.host.local)
        case .removeSpool: try await self.sometimesDuringOutage { try self.removeSpool() }
        case .stepClock: self.stepClock(by: self.clockOffset())
        case .stepClockBriefly:
            let offset = self.clockOffset()
            self.stepClock(by: offset)
            try await self.run(for: self.seconds(4...20))
            self.stepClock(by: .zero - offset)
        case .killController: try await self.duringOutage {}
        case .cutPower: try await self.duringOutage { self.loseUnsyncedWrites() }
        }
        return try await self.checkAtDeadline()
    }

    @discardableResult
    private func checkAtDeadline() async throws -> Bool {
        try await self.run(for: Self.deadline)
        return try self.checkStatus()
    }

    private func seconds(_ range: ClosedRange<Int>) -> Duration { .seconds(Int.random(in: range, using: &self.random)) }

    private func clockOffset() -> Duration {
        let seconds = [45, 600, 7200, 400 * 86_400].randomElement(using: &self.random) ?? 0
        let offset: Duration = .seconds(self.random.chance(0.5) ? seconds : -seconds)
        self.note("the clock steps by \(offset)")
        return offset
    }

    // MARK: Files

    /// Each kind of file is as likely as any other, although most files are pieces. Those that no restore reads are spared.
    private func chooseFile() throws -> String? {
        let kinds = Dictionary(grouping: try self.store.names(), by: Self.kind).filter {
            ![".wal.keys", ".wal.jump"].contains($0.key) && !$0.key.hasPrefix(".verification.") && !$0.key.hasSuffix(".pin")
                && !$0.key.hasPrefix(".retention.") && !$0.key.hasPrefix(".life.")
        }
        guard let kind = kinds.keys.sorted().randomElement(using: &self.random) else { return nil }
        return self.random.chance(0.4) ? kinds[kind]?.last : kinds[kind]?.randomElement(using: &self.random)
    }

    /// The extensions of a file's name; empty for a piece.
    private static func kind(of name: String) -> String { String(FileName(name).leaf.drop { $0 != "." }) }

    func damageStore(_ fault: BackupFault) throws {
        let (store, names) = (self.store, try self.store.names())
        guard let name = try self.chooseFile() else { return }
        let bytes = try store.read(name)
        var removed: [String] = []
        switch fault {
        case .removeFile: removed = [name]
        case .removeNewestPieces:
            removed = names.filter { Self.kind(of: $0).isEmpty }.suffix(.random(in: 1...4, using: &self.random))
        case .removeNewestSnapshot:
            let snapshot = FileName(self.status.backup.lastSnapshot?.uri ?? "").leaf.prefix { $0 != "." }
            removed = names.filter { $0.hasPrefix("\(snapshot).") }
        case .truncateFile:
            let size = Int.random(in: 0..<max(1, bytes.count), using: &self.random)
            self.note("\(name) is cut from \(bytes.count) to \(size) bytes")
            try store.write(name, Array(bytes.prefix(size)))
        case .replaceFile:
            // Other bytes of the same size are the fault `changeByte`, which has a later deadline.
            let others = try names.filter {
                try Self.kind(of: $0) == Self.kind(of: name) && store.read($0).count != bytes.count
            }
            let other = others.randomElement(using: &self.random) ?? name
            self.note("\(name) is replaced with a copy of \(other)")
            try store.write(name, try store.read(other))
        case .copyFile:
            let folders = Set(names.map { FileName($0).folder }).sorted()
            let elsewhere = (folders.randomElement(using: &self.random) ?? "") + FileName(name).leaf
            let copy = names.contains(elsewhere) ? "\(name).bak" : elsewhere
            self.note("\(name) is copied to \(copy)")
            try store.write(copy, bytes)
        default: try store.replace(with: try store.contents())
        }
        for name in removed {
            self.note("\(name) is removed")
            try store.remove(name)
        }
    }

    /// Copies the store as rsync does: some files earlier than others, while it is being written.
    private func copyLiveStore() async throws -> DamageableStore.Contents {
        let split = try self.chooseFile() ?? ""
        let early = try self.store.contents().filter { $0.key < split }
        try await self.run(for: self.seconds(0...25))
        self.note("the store is copied")
        return early.merging(try self.store.contents().filter { $0.key >= split }) { $1 }
    }

    /// Only reading a whole file can find this, so the deadline starts when each snapshot and its WAL have been verified.
    private func changeByte() async throws {
        guard let name = try self.chooseFile(), case let size = try self.store.read(name).count, size > 0 else { return }
        let offset = Int.random(in: 0..<size, using: &self.random)
        self.note("byte \(offset) of \(name) is changed")
        try self.store.flipByte(of: name, at: offset)
        let earlier = self.status.backup.verification?.proofs ?? []
        var unverified = Set(self.listedSnapshots)
        self.stored.cluster.spec.backup?.verification = VerificationSpec(schedule: "* * * * *")
        for _ in 0..<3 * unverified.count where !unverified.isEmpty {
            try await self.idle(for: .seconds(30))
            unverified.subtract(
                (self.status.backup.verification?.proofs ?? []).filter { !earlier.contains($0) }.map(\.snapshot))
            unverified.formIntersection(self.listedSnapshots)
        }
        self.stored.cluster.spec.backup?.verification?.schedule = "0 0 29 2 *"
    }

    private var listedSnapshots: [String] { self.controller?.lastInput?.observed.snapshots?.snapshots.map(\.name) ?? [] }

    // MARK: Faults that last

    private func emptyStore() async throws {
        let copy = try self.store.contents()
        try await self.sometimesDuringOutage { try self.store.replace(with: [:]) }
        try await self.checkAtDeadline()
        guard try self.store.names().isEmpty else { throw BrokenPromise("a store that vanished was taken for a new one") }
        if self.random.chance(0.5) {
            self.note("the store is put back")
            try self.store.replace(with: copy)
        } else {
            self.note("the empty store is accepted")
            let value = EmptyStoreAcceptance.value(for: self.status.backup.lastSnapshot)
            self.stored.cluster.metadata.annotations[EmptyStoreAcceptance.annotation] = value
        }
    }

    private func disconnectStore() async throws {
        guard !self.configuration.isBucket else { return try await self.refuseRequests(with: .unavailable) }
        try await self.sometimesDuringOutage { self.setMounted(false) }
        try await self.checkAtDeadline()
        let written = try self.host.local.list(ControllerHost.mountPoint)
        guard written.isEmpty else { throw BrokenPromise("\(written) was created under the mount point") }
        self.note("the volume is mounted again")
        self.setMounted(true)
    }

    func setMounted(_ isMounted: Bool) {
        self.host.isMounted = isMounted
        self.controller?.disk.setMounted(isMounted)
    }

    private func refuseRequests(with error: BackupError.Code) async throws {
        self.bucketError = error
        try await self.checkAtDeadline()
        self.note("the bucket accepts requests again")
        self.bucketError = nil
    }

    private func fill(_ disk: SimulatedDisk) async throws {
        disk.setCapacity(disk.usedBytes + .random(in: 0...600, using: &self.random))
        try await self.checkAtDeadline()
        self.note("the disk has free space again")
        disk.setCapacity(.max)
    }

    // MARK: The controller

    /// Kills the controller in the middle of its work, and starts another after the writer has continued without one.
    private func duringOutage(_ change: () throws -> Void) async throws {
        self.controller?.disk.kill(afterChanges: .random(in: 0..<40, using: &self.random))
        for _ in 0..<6 where self.controller != nil { try await self.run(for: .seconds(5)) }
        self.killController()
        self.note("the controller is killed")
        try change()
        try await self.run(for: self.random.chance(0.5) ? .seconds(5) : self.seconds(60...200))
        self.note("the controller starts")
        self.startController()
    }

    /// A controller that starts has no memory of what the store had, and on a new host it has no spool either.
    private func sometimesDuringOutage(_ change: () throws -> Void) async throws {
        guard self.random.chance(0.3) else { return try change() }
        try await self.duringOutage {
            try change()
            if self.random.chance(0.3) { try self.removeSpool() }
        }
    }

    func removeSpool() throws {
        self.note("the spool is removed")
        try self.host.local.deleteTree(ClusterPaths(self.stored.cluster).spool)
    }

    private func loseUnsyncedWrites() {
        let kind = CrashKind.all.randomElement(using: &self.random) ?? .nothingUnsynced
        self.note("the power cut keeps \(kind)")
        self.host.local = self.host.local.afterCrash(kind)
        self.host.volume = self.host.volume.afterCrash(kind)
    }
}
