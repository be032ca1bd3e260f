internal import Platform

/// What the writer last knew of an external cluster's host files, in `.hosts.NAME.json`. The files are encrypted, so a check of
/// the store could not find that out without an identity. No restore reads it.
package struct HostFilesRecord: Sendable, Hashable {
    private static let kind = "HostFilesRecord"

    /// Whether the spec names host files.
    package var isRequired = false
    /// Whether the writer has yet to try storing them. This is not stored.
    package var isPending = false
    /// Why the store lacks the current files, without a full stop.
    package var failure: String?
    /// Sentences about values that are encrypted at rest: that their keys are in no backup, and what to keep for a KMS.
    package var missingKeys: String?
    package var kmsAdvice: String?

    package init() {}

    /// Empty if the store has none. Blocks.
    package init(of cluster: String, in files: any BackupFiles) throws(BackupError) {
        guard let object = try files.readRecord(Self.fileName(cluster), kind: Self.kind, limit: 1 << 20)?.object else { return }
        self.isRequired = object["required"]?.bool ?? false
        self.failure = object["failure"]?.string
        self.missingKeys = object["missingKeys"]?.string
        self.kmsAdvice = object["kmsAdvice"]?.string
    }

    /// Writes it unless the store has the same already. Blocks.
    package func write(of cluster: String, to files: any BackupFiles) throws(BackupError) {
        guard (try? HostFilesRecord(of: cluster, in: files)) != self else { return }
        var object: Mapping = ["required": .bool(self.isRequired)]
        if let failure { object["failure"] = .string(failure) }
        if let missingKeys { object["missingKeys"] = .string(missingKeys) }
        if let kmsAdvice { object["kmsAdvice"] = .string(kmsAdvice) }
        try files.putRecord(Self.fileName(cluster), kind: Self.kind, object)
    }

    private static func fileName(_ cluster: String) -> String { ".hosts.\(FileName(cluster).leaf).json" }
}
