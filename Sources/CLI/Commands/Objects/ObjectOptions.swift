internal import ArgumentParser
internal import KubernetesStorage
internal import ObjectRecovery
internal import Platform

/// The options of every `objects` subcommand. `-n` is the objects' namespace, so that of the cluster is part of `--cluster`.
struct ObjectOptions: ParsableArguments {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case json, yaml
    }

    @Option(name: [.short, .long], help: ArgumentHelp("The namespace of the objects.", valueName: "name"))
    var namespace: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The EtcdCluster that stores the objects. The default is the only one in the default namespace.",
            valueName: "[namespace/]name"))
    var cluster: String?

    @Option(name: .long, help: ArgumentHelp("kube-apiserver's --etcd-prefix.", valueName: "prefix"))
    var etcdPrefix = KeyLayout.defaultPrefix

    @Option(name: .shortAndLong, help: ArgumentHelp("The output format.", valueName: "format"))
    var output: Format?

    @OptionGroup(title: "Controller") var connection: ConnectionOptions

    var clusterName: String? { self.clusterParts.last }
    var clusterNamespace: String? { self.clusterParts.dropLast().last }
    private var clusterParts: [String] {
        self.cluster?.split(separator: "/", omittingEmptySubsequences: false).map(String.init) ?? []
    }

    func validate() throws {
        guard self.clusterParts.count <= 2, !self.clusterParts.contains("") else {
            throw ValidationError("--cluster must be NAME or NAMESPACE/NAME.")
        }
    }

    /// - Parameter words: `TYPE/NAME`, or `TYPE` and `NAME`.
    func request(_ verb: ObjectRequest.Verb, object words: [String] = []) -> ObjectRequest {
        var request = ObjectRequest(verb)
        request.etcdPrefix = self.etcdPrefix
        request.namespace = self.namespace
        let parts = words.flatMap { $0.split(separator: "/", omittingEmptySubsequences: false) }.map(String.init)
        if parts.count == 2 {
            request.resource = parts[0]
            request.name = parts[1]
        }
        return request
    }
}

/// Reads files instead of asking a controller.
struct ObjectFileOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Read a snapshot, data directory or backup store: a path, or a file:// or s3:// URI.", valueName: "path"),
        completion: .file(), transform: { try Files.local($0) })
    var from: [String] = []

    @Option(name: .long, help: ArgumentHelp("With --from: read only this timeline of the backup store.", valueName: "id"))
    var timeline: String?

    @OptionGroup var keyring: IdentityOptions

    func validate() throws {
        if self.timeline != nil, self.from.isEmpty { throw ValidationError("--timeline requires --from with a backup store.") }
    }
}

/// The period to read.
struct ObjectPeriodOptions: ParsableArguments {
    @Option(
        name: .long, help: ArgumentHelp("The start: 2026-11-22T14:03:22Z, or 2h for two hours ago.", valueName: "time"),
        transform: ObjectsCommand.time)
    var since: Timestamp?

    @Option(name: .long, help: ArgumentHelp("The end. The default is now.", valueName: "time"), transform: ObjectsCommand.time)
    var until: Timestamp?

    @Option(name: .long, help: ArgumentHelp("How many rows to show.", valueName: "n"))
    var limit = 50

    /// - Parameter length: Of the period, unless `--since` is given.
    func apply(to request: inout ObjectRequest, length: Duration) {
        request.since = self.since ?? ObjectsCommand.time(length, before: self.until)
        request.until = self.until
        request.limit = self.limit
    }
}

/// The options of the subcommands that write.
struct ObjectWriteOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("Recover the state at this revision.", valueName: "n"))
    var toRevision: Int64?

    @Option(
        name: .long,
        help: ArgumentHelp("Recover the state at this time: 2026-11-22T14:03:22Z, or 2h for two hours ago.", valueName: "time"),
        transform: ObjectsCommand.time)
    var toTime: Timestamp?

    @Flag(name: .long, help: "Write. Without it, the command only shows a preview, and exits with 3.")
    var approve = false

    @Option(name: .long, help: ArgumentHelp("With --approve: write only if this is still the plan.", valueName: "id"))
    var plan: String?

    @Option(name: .long, help: ArgumentHelp("How long the result must last to count as a success.", valueName: "duration"))
    var settle = Timeout(seconds: 30)

    @Flag(name: .long, help: "Write encrypted objects although no current object uses their encryption key.")
    var allowUnusedKey = false

    func apply(to request: inout ObjectRequest) {
        request.revision = self.toRevision
        request.time = self.toTime
        request.isApproved = self.approve
        request.plan = self.plan
        request.settleSeconds = Int(self.settle.duration.components.seconds)
        request.allowsUnusedKey = self.allowUnusedKey
    }
}
