package import Platform

/// An entry of `spec.backup.disable`: a part of the backups that is on unless the spec turns it off.
package enum BackupPart: String, Sendable, Hashable, CaseIterable {
    case schedule, archive, compression, verification
    /// The default of `retention.window`.
    case window
    /// States that backups are meant to be in plaintext. Recipients in the spec still apply.
    case encryption
}

// The settings in force. A spec stores only what its author wrote, so that the shared policy of an external cluster can tell an
// edit from a default. Setting a part to nil disables it.

extension BackupSpec {
    package static let defaultSchedule = "0 */6 * * *"
    package static let defaultWindow = Duration.seconds(7 * 86_400)

    /// Backups without any of the default parts: snapshots are taken only on request, and are not compressed.
    package static var onRequest: BackupSpec {
        var spec = BackupSpec()
        spec.disabled = [.schedule, .archive, .compression, .verification, .window]
        return spec
    }

    /// Cron, five fields; nil if snapshots are taken only on request.
    package var schedule: String? {
        get { self.disabled.contains(.schedule) ? nil : self.statedSchedule ?? Self.defaultSchedule }
        set { self.statedSchedule = self.enable(.schedule, with: newValue) }
    }

    /// Nil if the WAL is not archived.
    package var archive: ArchiveSpec? {
        get { self.disabled.contains(.archive) ? nil : self.statedArchive ?? ArchiveSpec() }
        set { self.statedArchive = self.enable(.archive, with: newValue) }
    }

    /// Nil if snapshots are not verified.
    package var verification: VerificationSpec? {
        get { self.disabled.contains(.verification) ? nil : self.statedVerification ?? .blank }
        set { self.statedVerification = self.enable(.verification, with: newValue) }
    }

    /// Nil if backups are not compressed.
    package var compression: BackupCompression? {
        get { self.disabled.contains(.compression) ? nil : self.statedCompression ?? .zstd }
        set { self.statedCompression = self.enable(.compression, with: newValue) }
    }

    package var retention: Retention {
        get {
            var rules = self.limitingWAL(of: self.statedRetention)
            // Counts that were chosen for requested snapshots would keep only hours of WAL under the default schedule.
            let needsWindow = !rules.replacesDefaultWindow || self.hasDefaultSchedule && self.statedArchive != nil
            if needsWindow, !self.disabled.contains(.window) { rules.window = rules.window ?? Self.defaultWindow }
            return rules
        }
        set { self.statedRetention = newValue }
    }

    /// The rules of the copy of this name, or else those of the first store.
    package func retention(ofCopy name: String?) -> Retention {
        self.copies.first { $0.name == name }?.retention.map(self.limitingWAL) ?? self.retention
    }

    /// The same for one cluster. Without ``ClusterDefault/walExpiry``, it keeps all that its spec would keep without any default.
    package func retention(ofCopy name: String?, _ status: EtcdClusterStatus) -> Retention {
        var rules = self.retention(ofCopy: name)
        guard !status.applies(.walExpiry) else { return rules }
        rules.requestedWindow = (self.copies.first { $0.name == name }?.retention ?? self.statedRetention).window
        rules.keepsRequestedWAL = self.statedArchive != nil
        return rules
    }

    /// Snapshots that are kept for months must not keep months of WAL that nobody has asked for.
    private func limitingWAL(of stated: Retention) -> Retention {
        guard self.statedArchive == nil, self.disabled.isDisjoint(with: [.archive, .window]),
            max(stated.weekly, stated.monthly, stated.yearly) > 0
        else { return stated }
        var rules = stated
        rules.window = rules.window ?? Self.defaultWindow
        rules.walOnlyInWindow = true
        return rules
    }

    /// Whether snapshots are scheduled although the spec names no schedule.
    package var hasDefaultSchedule: Bool { self.statedSchedule == nil && self.schedule != nil }

    /// Whether the WAL archive gets a snapshot a week, because no schedule runs. A spec that states `archive` and disables the
    /// schedule asks for all WAL since its requested snapshots.
    package var hasWeeklySnapshots: Bool {
        self.archive != nil && (self.suspend || self.schedule == nil && self.statedArchive == nil)
    }

    private mutating func enable<Value>(_ part: BackupPart, with value: Value?) -> Value? {
        if value == nil { self.disabled.insert(part) } else { self.disabled.remove(part) }
        return value
    }
}

extension Retention {
    /// The rules that `quorate protect` used to write. Its users did not choose them.
    private static let generated = Retention(keepLast: 8, daily: 3)

    /// Whether the user has asked for fewer snapshots than the default, or for a week of daily ones. A default window would
    /// then only multiply the size of the store.
    fileprivate var replacesDefaultWindow: Bool {
        self != Self.generated && (self.keepLast < Retention().keepLast || self.daily >= 7)
    }
}
