public import Domain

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
    public var schedule: String? {
        get { self.disabled.contains(.schedule) ? nil : self.statedSchedule ?? Self.defaultSchedule }
        set { self.statedSchedule = self.enable(.schedule, with: newValue) }
    }

    /// Nil if the WAL is not archived.
    public var archive: ArchiveSpec? {
        get { self.disabled.contains(.archive) ? nil : self.statedArchive ?? ArchiveSpec() }
        set { self.statedArchive = self.enable(.archive, with: newValue) }
    }

    /// Nil if snapshots are not verified.
    public var verification: VerificationSpec? {
        get { self.disabled.contains(.verification) ? nil : self.statedVerification ?? .blank }
        set { self.statedVerification = self.enable(.verification, with: newValue) }
    }

    /// Nil if backups are not compressed.
    public var compression: BackupCompression? {
        get { self.disabled.contains(.compression) ? nil : self.statedCompression ?? .zstd }
        set { self.statedCompression = self.enable(.compression, with: newValue) }
    }

    public var retention: Retention {
        get {
            var rules = self.statedRetention
            guard !self.disabled.contains(.window) else { return rules }
            // Snapshots that are kept for months must not keep months of WAL that nobody has asked for.
            let limitsWAL =
                self.statedArchive == nil && self.archive != nil && max(rules.weekly, rules.monthly, rules.yearly) > 0
            if limitsWAL || !rules.replacesDefaultWindow { rules.window = rules.window ?? Self.defaultWindow }
            if limitsWAL { rules.walOnlyInWindow = true }
            return rules
        }
        set { self.statedRetention = newValue }
    }

    /// Whether snapshots are scheduled although the spec names no schedule.
    package var hasDefaultSchedule: Bool { self.statedSchedule == nil && self.schedule != nil }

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
