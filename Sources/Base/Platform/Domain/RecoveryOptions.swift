/// The user's options for reading backups in a restore, besides its source and its ``RestoreTarget``.
///
/// The value is passed whole from a flag or a spec to the code that reads the backups. Hashes, stored operations and printed
/// commands use ``fields`` and ``flags``, so a new option needs no change to them.
package struct RecoveryOptions: Sendable, Hashable {
    /// The ID of the only timeline of the backups to restore from; nil to let the target decide.
    package var timeline: String?
    /// Whether to restore up to damage in a WAL, or up to a gap in the WAL archive. Otherwise such a restore is refused.
    package var allowsDamagedLog = false

    package init() {}

    /// Reads ``fields``, and ignores other keys.
    package init(fields: [String: String]) {
        self.timeline = fields["timeline"]
        self.allowsDamagedLog = fields["allowDamagedLog"] == "true"
    }

    /// The options that differ from their defaults, by their names in a spec. These encodings are stored and hashed, so they
    /// must not change.
    package var fields: [String: String] {
        var fields: [String: String] = [:]
        fields["timeline"] = self.timeline
        if self.allowsDamagedLog { fields["allowDamagedLog"] = "true" }
        return fields
    }

    /// The same options as command-line arguments, without shell quoting.
    package var flags: [String] {
        var flags = self.timeline.map { ["--timeline", $0] } ?? []
        if self.allowsDamagedLog { flags.append("--allow-damaged-log") }
        return flags
    }

    /// The options that still apply once a snapshot has been chosen, which determines the timeline.
    package var withoutTimeline: RecoveryOptions {
        var options = self
        options.timeline = nil
        return options
    }
}
