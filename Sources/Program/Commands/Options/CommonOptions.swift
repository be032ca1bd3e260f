internal import ArgumentParser
internal import Client
internal import Platform

// What commands have in common. `CommandRulesTests` checks that they use it.

/// Reads `NAME` or `ec/NAME`.
@Sendable func clusterName(_ word: String) throws -> String {
    guard word.contains("/") else { return word }
    let object = try ObjectName(word, nil)
    guard object.kind == .cluster else { throw ValidationError("expected a cluster, as NAME or ec/NAME") }
    return object.name
}

/// An argument that names a cluster or a backup store.
enum ClusterOrStore: Sendable, Hashable {
    case cluster(String)
    case store(String)

    /// A word is a cluster and a path is a store. Of what could be both, such as `ec/orders`, an existing file comes first.
    /// - Parameter prefersFile: Whether that holds for a word without a slash too.
    init(_ word: String, prefersFile: Bool = false) throws(CommandError) {
        let mayBeFile = prefersFile || word.contains("/") || word.hasPrefix(".")
        if !mayBeFile || (try? RealDisk().stat(word)) == nil, let name = try? clusterName(word) {
            self = .cluster(name)
        } else {
            self = .store(try Files.local(word))
        }
    }
}

/// `-o`, for the commands that print one document.
struct DocumentOptions: ParsableArguments {
    @Option(name: [.customShort("o"), .customLong("output")], help: .format)
    var format: DocumentFormat?
}

/// `--wait` and `--no-wait`. An inverted Boolean flag would give both the same text in man pages and completions.
enum WaitFlag: EnumerableFlag {
    case wait, noWait

    /// Each command describes `--wait` itself.
    static func help(for value: Self) -> ArgumentHelp? {
        value == .noWait ? "Return once the request is accepted. The work continues in the background." : nil
    }
}

extension NameSpecification {
    /// The names of the approval flag, which are the same on every command.
    static var approveOrYes: Self { [.customLong("approve"), .customShort("y"), .customLong("yes")] }
}

/// The option of every command that reads directories of specs.
struct SpecDirectoryOptions: ParsableArguments {
    @Flag(name: [.customShort("R"), .customLong("recursive")], help: "Also read the specs in subdirectories.")
    var isRecursive = false
}

extension ArgumentHelp {
    static var cluster: Self { "The cluster, as NAME or ec/NAME." }
    static var format: Self { Self("Print a document instead of text.", valueName: "format") }
    static var viewFormat: Self { Self("Print a document instead of text, or with wide, every detail.", valueName: "format") }
    static var skipsConfirmation: Self { "Do not ask for confirmation." }
    static var waitTimeout: Self {
        Self("How long to wait, such as 90s or 10m. The work goes on afterwards. The default is no limit.", valueName: "time")
    }
}
