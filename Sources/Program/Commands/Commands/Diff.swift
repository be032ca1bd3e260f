internal import ArgumentParser
internal import Client
internal import Platform
internal import Recovery
internal import Runtimes

struct DiffCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "Show how keys differ between two snapshots or data directories, or two revisions of one.",
        discussion: """
            Each side is a snapshot, a database or a data directory, given as a path or as a file:// or s3:// URI. Append \
            @REVISION to select an earlier revision. The sources are not changed: WAL entries that are newer than the database \
            are applied to a temporary copy.

            --as-writes prints transactions for a running cluster whose current state is --to. They restore the keys that \
            --from has and --to lacks. Existing keys are not changed, and keys whose lease has expired are skipped. With \
            --undo, they revert every difference: changed keys get their old values, and new keys are deleted.

            Each key gets one line of JSON for POST /v3/kv/txn. A transaction does nothing if its key has changed since --to, \
            so newer writes are never overwritten. For a cluster that a controller manages, `quorate restore NAME --prefix \
            PREFIX` does all of this.

            Examples:
              quorate diff --from monday.db --to tuesday.db --prefix /registry/pods/
              quorate diff --from ./data/m1@4711 --to ./data/m1
              quorate diff --from now.db@4711 --to now.db --prefix /config/ --as-writes |
                (while read -r txn; do printf %s "$txn" | curl -fsS -d @- \\
                http://127.0.0.1:2379/v3/kv/txn || exit; done)
            """)

    @Option(
        name: .long, help: ArgumentHelp("The earlier state, or the one to return to.", valueName: "path[@revision]"),
        completion: .file())
    var from: String

    @Option(name: .long, help: ArgumentHelp("The later state.", valueName: "path[@revision]"), completion: .file())
    var to: String

    @Option(name: .long, help: ArgumentHelp("Only keys with this prefix.", valueName: "prefix"))
    var prefix: String?

    @Flag(name: .long, help: "Print transactions that restore the keys that --to lacks.")
    var asWrites = false

    @Flag(name: .long, help: "With --as-writes: also revert changed keys, and delete new keys.")
    var undo = false

    @Flag(name: .long, help: "With --as-writes: also restore keys whose lease has expired, without a lease.")
    var endedLeases = false

    @OptionGroup var document: DocumentOptions

    @OptionGroup var keyring: IdentityOptions

    func validate() throws {
        guard self.asWrites || !(self.undo || self.endedLeases) else {
            throw ValidationError("--undo and --ended-leases require --as-writes.")
        }
    }

    func run() throws {
        let access = try self.keyring.open()
        let scratch = try ScratchDirectory.make(prefix: "quorate-diff-", for: "temporary copies")
        defer { try? RealDisk().removeTree(scratch) }
        try self.run(Output.standard(), scratch: scratch, disk: access.disk, access: access)
    }

    func run(_ output: Output, scratch: String, disk: any Disk, access: BackupAccess? = nil) throws(CommandError) {
        let keys = KeyRange(prefix: KeyText.bytes(self.prefix ?? ""))
        var (from, to) = (try Self.point(self.from), try Self.point(self.to))
        from.clusterName = try access?.ownCluster(in: [from.path])
        to.clusterName = try access?.ownCluster(in: [to.path])
        let diff = try output.run { progress throws(RecoveryError) in
            try Diff.run(
                from: from, to: to, keys: keys, scratch: scratch, disk: disk,
                progress: progress)
        }
        if self.asWrites {
            let extent: Diff.Extent =
                self.undo ? .everything : self.endedLeases ? .missingWithEndedLeases : .missing
            let notes = try output.run { _ throws(RecoveryError) in
                try diff.writes(extent) { output.write(String(decoding: $0.json(), as: UTF8.self) + "\n") }
            }
            for line in DiffView.notes(notes) { output.note("note: \(line)\n") }
        } else {
            output.print(DiffView.lines(diff, style: output.terminal.style), or: diff.node, as: self.document.format)
        }
    }

    static func point(_ text: String) throws(CommandError) -> DiffPoint {
        var point = DiffPoint(parsing: text)
        point.path = try Files.local(point.path)
        return point
    }
}
