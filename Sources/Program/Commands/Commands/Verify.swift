internal import ArgumentParser
internal import Client
internal import Platform
internal import Recovery
internal import Services

struct VerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify backups or a data directory: every page, row, record and checksum.",
        discussion: """
            Reads etcd's files without a running etcd, and changes nothing. Takes a snapshot, a member/snap/db file, a data \
            directory or a directory of *.wal files. Do not verify the directory of a running member.

            For a backup store, it reads every snapshot, replays the WAL archive in TMPDIR, and shows what can be restored. \
            A directory of other tools' snapshots, such as *.db or *.db.gz, counts as a store.

            Without --identity, only the stored bytes of the encrypted files in a store are checked.

            Exits with 0 if everything is intact, and with 1 if anything is damaged or unreadable.

            Examples:
              quorate verify orders
              quorate verify backups/orders/orders-20261122T230000Z.snapshot
              quorate verify ./data/orders-1 -o json
              quorate verify s3://backups/default/orders --identity key.txt
            """)

    @Argument(
        help: "A cluster, for its backup store; or the path or URI of a store, a snapshot, a database or a data directory.",
        completion: .file(), transform: { try Files.local($0) })
    var path: String?

    @OptionGroup var document: DocumentOptions

    @OptionGroup var keyring: IdentityOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        if self.path == nil, self.keyring.spec == nil { throw ValidationError("Give a cluster, a path or URI, or --spec.") }
    }

    func run() async throws {
        let (access, path, _) = try await self.keyring.open(self.path, server: self.server)
        var command = self
        command.path = path
        try access.namingAlternatives(to: path) { try command.run(Output.standard(), disk: access.disk, access: access) }
    }

    func run(_ output: Output, disk: any Disk, access: BackupAccess? = nil) throws(CommandError) {
        let path = self.path ?? ""
        let store = try output.run { _ throws(RecoveryError) in try BackupSource(store: path, disk: disk) }
        if let store {
            let own = try access?.ownBackups(in: store, at: path)
            return try self.verify(own ?? store, at: path, output, disk)
        }
        let verdict = try output.run { progress throws(RecoveryError) in
            try Verify.run(path, disk: disk, progress: progress)
        }
        output.print(
            VerifyView.lines(verdict, of: path, style: output.terminal.style), or: verdict.node, as: self.document.format)
        if !verdict.isSound { throw .quietly(.failed) }
    }

    private func verify(_ store: BackupSource, at path: String, _ output: Output, _ disk: any Disk) throws(CommandError) {
        let scratch: DrillDirectory
        do { scratch = try DrillDirectory.make(on: RealDisk()) } catch { throw CommandError(.failed, "\(error)") }
        defer { try? scratch.remove(on: RealDisk()) }
        let result = try output.run { progress throws(RecoveryError) in
            try StoreVerification(store, scratch: "\(scratch.path)/replay", disk: disk, progress: progress)
        }
        output.print(
            StoreVerificationView.lines(result, of: path, style: output.terminal.style), or: StoreVerificationView.node(result),
            as: self.document.format)
        if !result.problems.isEmpty { throw .quietly(.failed) }
        if !self.keyring.identity.isEmpty, let first = result.unopened.first { throw CommandError(.failed, first) }
    }
}
