package import Backups
package import EtcdFiles
internal import Glibc
package import Platform

/// Why a recovery command could not do what it was asked to.
package struct RecoveryError: DiskFailure, Hashable, CustomStringConvertible {
    package enum Code: String, Sendable, Hashable {
        /// There is nothing of the kind that was asked for at a path.
        case notFound
        /// Bytes are not what was written.
        case damaged
        /// The sources do not reach the point that was asked for.
        case unreachable
        /// It would be unsafe; the message names what overrides, where something does.
        case refused
        /// A file is encrypted, and no identity at hand opens it.
        case needsIdentity
        /// The disk failed.
        case disk
    }

    package var code: Code
    /// The file or directory it is about; empty where it is about several.
    package var file: String
    /// Bytes from the file's beginning to what is wrong.
    package var offset: Int64?
    /// What is wrong, and where something helps, what to do.
    package var what: String
    /// Whether it is because a backup store does not answer: it may soon do so again.
    package var isStoreAway = false
    /// Whether a write on this host failed for lack of space. No backup may be skipped because of that.
    package var isOutOfSpace = false
    /// Whether a WAL segment may differ from what the listing said of it. The catalog must verify it, and choose again.
    var needsVerification = false
    /// Whether it arose from following key lists, so that a replay may still succeed.
    var needsReplay = false
    /// Whether the offset is that of a row which differs from the WAL. Other damage may only show at an intact row.
    var isAtWrongRow = false
    /// Whether a dry run cannot tell the result, so that it must be built on a copy of the replica.
    var needsCopy = false

    package init(_ code: Code, _ file: String, at offset: Int64? = nil, _ what: String) {
        self.code = code
        self.file = file
        self.offset = offset
        self.what = what
    }

    package var description: String {
        switch (self.file.isEmpty, self.offset) {
        case (true, _): self.what
        case (false, nil): "\(self.file): \(self.what)"
        case (false, let offset?): "\(self.file): at byte \(offset): \(self.what)"
        }
    }
}

extension RecoveryError {
    /// Runs a call of a backup store, with its errors as a recovery's.
    package static func inStore<Value>(_ body: () throws(BackupError) -> Value) throws(RecoveryError) -> Value {
        do throws(BackupError) { return try body() } catch { throw RecoveryError(error) }
    }

    /// Nil unless it is an error of a disk, a database, a backup store or a recovery.
    package init?(converting error: any Error) {
        switch error {
        case let error as RecoveryError: self = error
        case let error as BackupError: self.init(error)
        case let error as DiskError: self.init(error)
        case let error as BoltError: self.init(error)
        default: return nil
        }
    }

    /// - Parameter remedy: Follows the description of the damage.
    package init(_ damage: Finding, _ remedy: String = "") {
        self.init(.damaged, damage.file, at: damage.offset, damage.what + remedy)
    }

    package init(_ error: BoltError) {
        // What the disk says names the file itself.
        if let cause = error.cause { self.init(cause) } else { self.init(.damaged, error.file, at: error.offset, error.what) }
    }

    package init(_ error: DiskError) {
        if error.needsIdentity || error.isUndecodable {
            self.init(error.needsIdentity ? .needsIdentity : .damaged, error.path, error.reason)
            return
        }
        self.init(.disk, error.path, "\(error.operation): \(error.reason)")
        self.isStoreAway = error.isStoreAway
        self.isOutOfSpace = error.isOutOfSpace
    }

    package init(_ error: WALError) {
        if let cause = error.cause, cause.needsIdentity || cause.isUndecodable {
            self.init(cause)
            return
        }
        let code: Code =
            switch error.code {
            case .disk: .disk
            case .notFound, .missingSegment, .snapshotNotFound, .gap: .unreachable
            case .locked: .refused
            case .corrupt, .conflictingMetadata: .damaged
            }
        self.init(code, error.path, at: error.offset, error.message)
        self.isStoreAway = error.cause?.isStoreAway ?? false
        self.isOutOfSpace = error.cause?.isOutOfSpace ?? false
    }

    /// The error of reading a WAL segment that a listing has shown. One that is gone says nothing about damage.
    package init(readingListed error: WALError) {
        guard let cause = error.cause, cause.code == ENOENT else {
            self.init(error)
            return
        }
        self.init(.disk, cause.path, "this WAL segment was removed while the WAL was read; try again")
    }

    package init(_ error: BackupError) {
        let code: Code =
            switch error.code {
            case .disk, .unavailable, .denied, .full, .conflict: .disk
            case .incomplete, .damaged, .notFound, .refused: .damaged
            case .needsIdentity: .needsIdentity
            }
        self.init(code, "", error.message)
        self.isStoreAway = error.code == .unavailable
        self.isOutOfSpace = error.isOutOfSpace
    }
}

/// Runs reads of a database with their errors as a recovery's.
func inDatabase<Value>(_ body: () throws(BoltError) -> Value) throws(RecoveryError) -> Value {
    do throws(BoltError) { return try body() } catch { throw RecoveryError(error) }
}

/// Something in a file that is not as it should be.
package struct Finding: Sendable, Hashable {
    package var file: String
    /// Bytes from the file's beginning.
    package var offset: Int64
    package var what: String
    /// Whether something was lost or changed; else it is only worth knowing, as a torn tail of a log is, which a member
    /// leaves behind when it is killed.
    package var isDamage: Bool

    package init(_ file: String, at offset: Int64, _ what: String, isDamage: Bool = true) {
        self.file = file
        self.offset = offset
        self.what = what
        self.isDamage = isDamage
    }

    package init(_ error: BoltError) {
        self.init(error.file, at: error.offset, error.what)
    }

    package init(_ error: RecoveryError) {
        self.init(error.file, at: error.offset ?? 0, error.what)
    }
}

extension [Finding] {
    /// Throws the first finding that is damage.
    package func requireNoDamage() throws(RecoveryError) {
        if let damage = self.first(where: \.isDamage) { throw RecoveryError(damage) }
    }
}
