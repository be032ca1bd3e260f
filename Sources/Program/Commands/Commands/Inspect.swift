internal import ArgumentParser
internal import Client
internal import Platform
internal import Recovery

struct InspectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inspect",
        abstract: "Show the contents of a snapshot or a data directory.",
        discussion: """
            Reads etcd's files without a running etcd, and changes nothing. Shows members, revisions, indexes and terms, \
            leases, sizes by prefix, WAL segments, and any damage with its location. With --entries, it lists the WAL entries; \
            with --entries --json, one JSON object per line.

            Examples:
              quorate inspect ./data/orders-1
              quorate inspect snapshot.db --prefix-depth 3
              quorate inspect ./data/orders-1 --entries --prefix /registry/pods/
              quorate inspect ./data/orders-1 --entries --index 4000:4100 -o json
            """)

    @Argument(
        help: "A snapshot, a database, a data directory or a directory of *.wal files, as a path or a file:// or s3:// URI.",
        completion: .file(), transform: { try Files.local($0) })
    var path: String

    @Option(name: .long, help: ArgumentHelp("Group sizes by this many path segments of the keys.", valueName: "parts"))
    var prefixDepth = 2

    @Flag(name: .long, help: "List the WAL entries.")
    var entries = false

    @Option(name: .long, help: ArgumentHelp("With --entries: only those that touch this key.", valueName: "key"))
    var key: String?

    @Option(
        name: .long, help: ArgumentHelp("With --entries: only those that touch keys with this prefix.", valueName: "prefix"))
    var prefix: String?

    @Option(name: .long, help: ArgumentHelp("With --entries: only this range of indexes, inclusive.", valueName: "a:b"))
    var index: IndexRange?

    @OptionGroup var document: DocumentOptions

    /// The same as `-o json`.
    @Flag(name: .long, help: .private)
    var json = false

    private var format: DocumentFormat? { self.json ? .json : self.document.format }

    @OptionGroup var keyring: IdentityOptions

    func validate() throws {
        guard self.prefixDepth > 0 else { throw ValidationError("--prefix-depth must be at least 1.") }
        guard self.entries || (self.key == nil && self.prefix == nil && self.index == nil) else {
            throw ValidationError("--key, --prefix and --index require --entries.")
        }
        guard self.key == nil || self.prefix == nil else { throw ValidationError("Give --key or --prefix, not both.") }
    }

    func run() throws {
        try self.run(Output.standard(), disk: try self.keyring.open().disk)
    }

    func run(_ output: Output, disk: any Disk) throws(CommandError) {
        if self.entries { return try self.showEntries(output, disk) }
        let options = Inspect.Options(prefixDepth: self.prefixDepth)
        let inspection = try output.run { progress throws(RecoveryError) in
            try Inspect.run(self.path, options: options, disk: disk, progress: progress)
        }
        output.print(InspectView.lines(inspection, style: output.terminal.style), or: inspection.node, as: self.format)
        if !inspection.isSound { throw .quietly(.failed) }
    }

    private func showEntries(_ output: Output, _ disk: any Disk) throws(CommandError) {
        var filter = EntryFilter(indexes: self.index?.range ?? 0...UInt64.max)
        if let key { filter.keys = KeyRange(key: KeyText.bytes(key)) }
        if let prefix { filter.keys = KeyRange(prefix: KeyText.bytes(prefix)) }
        // Entries are written as they come: a log may have millions.
        try output.run { _ throws(RecoveryError) in
            try Inspect.entries(self.path, filter, disk: disk) { entry in
                if self.format == .json {
                    output.write(String(decoding: entry.node.json(), as: UTF8.self) + "\n")
                } else if self.format == .yaml {
                    output.write("---\n\(entry.node.yaml())")
                } else {
                    output.print(InspectView.lines(entry))
                }
                return true
            }
        }
    }
}

/// `A:B`, `A:`, `:B` or `A`, both ends included.
struct IndexRange: ExpressibleByArgument, Hashable {
    var range: ClosedRange<UInt64>

    init?(argument: String) {
        let parts = argument.split(separator: ":", omittingEmptySubsequences: false)
        guard (1...2).contains(parts.count) else { return nil }
        let low = parts[0].isEmpty ? 0 : UInt64(parts[0])
        let high = parts.count == 1 ? low : parts[1].isEmpty ? .max : UInt64(parts[1])
        guard let low, let high, low <= high, argument != ":" else { return nil }
        self.range = low...high
    }
}
