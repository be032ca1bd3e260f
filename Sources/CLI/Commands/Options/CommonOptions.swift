internal import Rendering
internal import APIClient
internal import ArgumentParser
internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Resources
internal import YAML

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

extension IdentityOptions {
    /// Opens a path or URI, the store of `--spec`, or the store of a cluster that the controller has.
    /// - Returns: Also the cluster's name, if the argument is one.
    func open(
        _ argument: String?, server: ServerOptions
    ) async throws -> (access: BackupAccess, path: String, cluster: String?) {
        // Beside a spec, a word is the name of a snapshot.
        guard self.spec == nil, case .cluster(let name) = try ClusterOrStore(argument ?? "", prefersFile: true) else {
            let access = try self.open()
            return (access, try argument.map { access.path(of: try Files.local($0)) } ?? access.store ?? "", nil)
        }
        let cluster: EtcdCluster
        do {
            cluster = try await ControllerClient.with(server.address()) { try await $0.get(EtcdCluster.self, name) }
        } catch let error where !(error is CancellationError) {
            throw CommandError(.failed, "\(argument ?? ""): no such file or directory, and not a known cluster: \(error)")
        }
        guard cluster.spec.backup != nil else { throw CommandError(.failed, "\(name) has no spec.backup") }
        let paths = ClusterPaths(cluster)
        // A directory of the same name on this host would be other backups.
        guard paths.backups.isInBucket || (try? server.address())?.isLocal == true else {
            throw CommandError(
                .failed, "the backups of \(name) are on its controller's host: there, give this command \(paths.backups.path)")
        }
        let access = try self.open(fallback: paths)
        return (access, access.store ?? "", name)
    }
}

/// The value of `-o` for a command that prints a report.
enum DocumentFormat: String, CaseIterable, Decodable, ExpressibleByArgument {
    case json, yaml

    func text(of document: Node) -> String {
        self == .json ? String(decoding: document.json(isPretty: true), as: UTF8.self) : document.yaml()
    }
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
    static var skipsConfirmation: Self { "Do not ask for confirmation." }
    static var waitTimeout: Self {
        Self("How long to wait, such as 90s or 10m. The work goes on afterwards. The default is no limit.", valueName: "time")
    }
}

extension Context {
    /// Prints a report as text, or as a document if `-o` was given.
    func print(_ lines: @autoclosure () -> [String], or document: @autoclosure () -> Node, as format: DocumentFormat?) {
        if let format { self.write(format.text(of: document())) } else { self.print(lines()) }
    }

    /// Returns if the user approves, with the flag or at the prompt.
    /// - Parameter refusal: As in `nothing was removed`.
    func confirm(_ question: String, isApproved: Bool, refusal: String) throws(CommandError) {
        if isApproved { return }
        guard let ask else { throw CommandError(.unsafe, "\(refusal). There is no terminal for a confirmation: add --approve") }
        guard ["y", "yes"].contains((ask("\(question) [y/N] ") ?? "").lowercased()) else {
            throw CommandError(.unsafe, refusal)
        }
    }

    /// Shows a cluster's progress until `state` returns nil.
    /// - Parameter activity: As in `Scaling`.
    @discardableResult
    func wait(
        for start: EtcdCluster, _ activity: String, timeout: Timeout?, state: (EtcdCluster) throws -> String?
    ) async throws -> EtcdCluster {
        let began = self.clock.uptime()
        var progress = Progress(context: self, title: start.reference)
        var cluster = start
        while let text = try state(cluster) {
            let blocked = cluster.status.blocked.first { !$0.goesOnByItself || self.now - $0.since >= .seconds(3) }
            let obstacle = blocked.flatMap { text.contains($0.reason) ? nil : "\($0.action) is blocked: \($0.reason)" }
            let text = text + (obstacle.map { "\(text.hasSuffix(".") ? "" : ";") \($0)" } ?? "")
            progress.show(activity, text)
            if let timeout, self.clock.uptime() - began >= timeout.duration {
                throw CommandError(
                    .failed,
                    "after \(Human.age(timeout.duration)), \(start.reference) is still \(activity.lowercased()): \(text)")
            }
            try await self.clock.sleep(for: Progress.interval)
            cluster = try await self.client.get(EtcdCluster.self, start.metadata.name)
        }
        return cluster
    }

    /// Waits until a cluster is `Ready` for its latest spec.
    func waitUntilReady(_ name: String, timeout: Timeout?) async throws {
        let start = try await self.client.get(EtcdCluster.self, name)
        let end = try await self.wait(for: start, "Reconciling", timeout: timeout) { cluster in
            guard Wait.state(of: "Ready", "True", in: cluster) != nil else { return nil }
            let ready = cluster.condition("Ready").flatMap { $0.status == .true ? nil : $0.message }
            return ready ?? "The controller has not seen this spec yet."
        }
        if end.status.lastRestore != start.status.lastRestore {
            let events = try await self.client.events(kind: EtcdCluster.kind, name: name)
            let details = events.last { $0.reason == "RecoverySucceeded" }?.message ?? "For details:  quorate describe \(name)"
            self.print("\(start.reference) was restored from its backups. \(details)")
        }
        self.print("\(start.reference) is ready")
    }
}

extension Output {
    func print(_ lines: @autoclosure () -> [String], or document: @autoclosure () -> Node, as format: DocumentFormat?) {
        if let format { self.write(format.text(of: document())) } else { self.print(lines()) }
    }
}
