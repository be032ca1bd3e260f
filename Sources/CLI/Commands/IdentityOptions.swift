internal import ArgumentParser
internal import BackupClients
internal import Backups
internal import Codecs
internal import Domain
internal import Platform
internal import Recovery
internal import Rendering
internal import Synchronization
internal import WALArchive

/// The flags of commands that read backups without a controller.
struct IdentityOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp("A file or pipe with age private keys, for encrypted backups. Can be repeated.", valueName: "file"),
        completion: .file())
    var identity: [String] = []

    /// This host's disk, with the buckets that the environment describes, on which compressed and encrypted files read as
    /// their content. Downloads and decoded files are kept in `TMPDIR`, or in `/var/tmp` because `/tmp` may be memory.
    func backupDisk() throws(CommandError) -> any Disk {
        let (disk, scratch) = (RealDisk(), ProcessEnvironment.variable("TMPDIR") ?? "/var/tmp")
        let identities = try self.identity.map { path throws(CommandError) in try Self.identities(at: path) }.flatMap(\.self)
        let stores = BackupDisk(disk, stores: BackupStoreCache.shared, scratch: scratch, keeps: nil)
        let meter = DecodingMeter()
        return DecodingDisk(
            ArchiveDisk(stores), keyring: Keyring(remedy: "give its identity with --identity FILE") { identities },
            scratch: scratch
        ) { meter.show($0, done: $1, total: $2) }
    }

    /// Reads sequentially, so that the path may be a pipe, or `-` for standard input.
    private static func identities(at path: String) throws(CommandError) -> [AgeIdentity] {
        guard !AgeIdentity.appears(in: path) else {
            throw CommandError(.failed, "--identity: a private key was given instead of the path of an identity file")
        }
        do {
            return try AgeIdentity.all(in: try InputFile.read(path), from: path)
        } catch {
            throw CommandError(.failed, "--identity: \(error)")
        }
    }
}

/// Shows how far a large file is decoded.
private final class DecodingMeter: Sendable {
    private let meter = Mutex(ProgressPrinter(.standard()))

    func show(_ path: String, done: Int64, total: Int64) {
        self.meter.withLock { meter in
            if done < total { meter.show(RecoveryProgress(.decoding, path, done: done, total: total)) } else { meter.clear() }
        }
    }
}
