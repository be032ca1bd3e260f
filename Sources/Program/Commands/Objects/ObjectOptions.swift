internal import ArgumentParser
internal import Client
internal import KubernetesStorage
internal import ObjectRecovery
internal import Platform

/// The options of every `objects` subcommand. `-n` is the objects' namespace, so that of the cluster is part of `--cluster`.
struct ObjectOptions: ParsableArguments {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case json, yaml, patch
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

    @Option(name: .shortAndLong, help: ArgumentHelp("The output format. Only undo and revert have patch.", valueName: "format"))
    var output: Format?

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

    /// - Parameter words: One or more `TYPE/NAME`, or `TYPE` and one or more names.
    func request(_ verb: ObjectRequest.Verb, object words: [String] = []) -> ObjectRequest {
        var request = ObjectRequest(verb)
        request.etcdPrefix = self.etcdPrefix
        request.namespace = self.namespace
        if self.output == .patch { request.showsPatches = true }
        var pairs = words.map { $0.split(separator: "/", omittingEmptySubsequences: false).map(String.init) }
        if pairs.allSatisfy({ $0.count == 1 }) { pairs = words.dropFirst().map { [words[0], $0] } }
        guard let first = pairs.first, pairs.allSatisfy({ $0.count == 2 }) else { return request }
        request.resource = first[0]
        request.name = first[1]
        if pairs.count > 1 { request.moreObjects = pairs.dropFirst().map { .init(resource: $0[0], name: $0[1]) } }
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

    func validate() throws {
        if self.timeline != nil, self.from.isEmpty { throw ValidationError("--timeline requires --from with a backup store.") }
    }
}

/// The period to read.
struct ObjectPeriodOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The start: 2026-11-22T14:03:22Z, or 2h for two hours ago.",
            discussion: "The default is 1h before the end for changes, and 1d for history.", valueName: "time"),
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

/// The earlier state that is written.
struct ObjectTargetOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("Recover the state at this revision.", valueName: "n"))
    var toRevision: Int64?

    @Option(
        name: .long,
        help: ArgumentHelp("Recover the state at this time: 2026-11-22T14:03:22Z, or 2h for two hours ago.", valueName: "time"),
        transform: ObjectsCommand.time)
    var toTime: Timestamp?

    func apply(to request: inout ObjectRequest) {
        request.revision = self.toRevision
        request.time = self.toTime
    }
}

/// The options of the subcommands that write.
struct ObjectWriteOptions: ParsableArguments {
    @Flag(name: .approveOrYes, help: "Write. Without it, the command only shows a preview, and exits with 3.")
    var approve = false

    @Option(name: .long, help: ArgumentHelp("With --approve: write only if this is still the plan.", valueName: "id"))
    var plan: String?

    @Option(name: .long, help: ArgumentHelp("How long the result must last to count as a success.", valueName: "duration"))
    var settle = Timeout(seconds: 30)

    @Flag(name: .long, help: "Write encrypted objects although no current object uses their encryption key.")
    var allowUnusedKey = false

    func apply(to request: inout ObjectRequest) {
        request.isApproved = self.approve
        request.plan = self.plan
        request.settleSeconds = Int(self.settle.duration.components.seconds)
        request.allowsUnusedKey = self.allowUnusedKey
    }
}

/// The state that is read.
struct ObjectPointOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("The state at this revision.", valueName: "n")) var atRevision: Int64?
    @Option(
        name: .long,
        help: ArgumentHelp("The state at this time: 2026-11-22T14:03:22Z, or 2h for two hours ago.", valueName: "time"),
        transform: ObjectsCommand.time)
    var atTime: Timestamp?
    @Flag(name: .long, help: "The state before the last deletion of the object, or of the namespace that is listed.")
    var beforeDelete = false
    @Option(name: .long, help: ObjectsCommand.searchHelp, transform: ObjectsCommand.time) var since: Timestamp?

    func apply(to request: inout ObjectRequest) {
        request.revision = self.atRevision
        request.time = self.atTime
        request.isBeforeDelete = self.beforeDelete
        if self.beforeDelete { request.since = self.since ?? ObjectsCommand.time(ObjectsCommand.day, before: nil) }
    }
}

/// How objects are printed.
struct ObjectPrintOptions: ParsableArguments {
    @Flag(name: .long, help: "Leave out the status and other fields that Kubernetes sets.") var forApply = false
    @Flag(name: .long, help: "Keep metadata.managedFields.") var showManagedFields = false
    @Flag(name: .long, help: "Show the data of a Secret.") var showSecrets = false

    func apply(to request: inout ObjectRequest) {
        request.isForApply = self.forApply
        request.showsManagedFields = self.showManagedFields
        request.showsSecrets = self.showSecrets
    }
}

/// Narrows the objects that a subcommand works on.
struct ObjectFilterOptions: ParsableArguments {
    @Argument(help: "Only objects of these types, such as deployments,services.") var type: String?
    @Option(
        name: [.customShort("l"), .long],
        help: ArgumentHelp("Only objects with these labels, such as app=web,tier!=test.", valueName: "labels"))
    var selector: String?
    @Option(
        name: .long,
        help: ArgumentHelp("Only the objects of this Helm release. -n is then the release's namespace.", valueName: "name"))
    var release: String?
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Leave out TYPE, TYPE/NAME or NAMESPACE/TYPE/NAME. ns/NAME leaves out a whole namespace. Can be repeated.",
            valueName: "objects"))
    var exclude: [String] = []

    func apply(to request: inout ObjectRequest) {
        request.resource = self.type
        request.selector = self.selector
        request.release = self.release
        request.excluded = self.exclude
    }
}
