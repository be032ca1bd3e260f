internal import Backups
internal import FakeBackupStore

@testable internal import WALArchive

/// A bucket in memory as the only one there is.
struct OneBucket: BackupStores {
    let memory = MemoryFiles(uri: "s3://etcd/orders")
    let files: PiecedFiles

    init() {
        self.files = PiecedFiles(self.memory)
    }

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.files }
    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        (self.files, String(uri.dropFirst(self.files.uri.utf8.count + 1)))
    }

    /// Lets every call fail, or none.
    func isAway(_ isAway: Bool) {
        guard isAway else { return self.memory.fail(nil) }
        self.memory.fail { _, _ in .refusal(.unavailable) }
    }

    /// The archives in it, without asking what may fail.
    var archives: Set<String> {
        get throws {
            Set(try self.memory.list("archive/").map { String($0.name.split(separator: "/")[1]) })
        }
    }
}

extension BackupFiles {
    /// Claims the store for `default/orders` with the uid `u1`, as the controller does before it archives.
    func recordOwner() throws {
        try self.put(".owners.json", Array(#"{"owners":[{"cluster":"default/orders","uid":"u1","term":0}]}"#.utf8), if: .always)
    }
}
