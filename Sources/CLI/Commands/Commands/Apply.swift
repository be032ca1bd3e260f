internal import APIClient
internal import ArgumentParser
internal import Domain
internal import Platform
internal import Resources
internal import YAML

struct Apply: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Create or update objects from spec files.",
        discussion: """
            All files are validated first. A file with an error is skipped entirely, and the others are applied.

            If an object of the same name is still being deleted, the command waits for the deletion, and then creates the new \
            object.

            Examples:
              quorate apply -f orders.yaml --wait
              quorate apply -f specs/ -f extra.yaml
              quorate apply -R -f clusters/
              quorate apply -f orders.yaml --dry-run
            """)

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("A spec file, a directory of spec files, or - for standard input.", valueName: "file"),
        completion: .file())
    var files: [String]

    @OptionGroup var directories: SpecDirectoryOptions

    @Option(
        name: .long,
        help: ArgumentHelp(
            "How long to wait for each cluster, and for the deletion of an object with the same name.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @Flag(exclusivity: .chooseLast, help: "Wait until each cluster is ready.")
    var waiting = WaitFlag.noWait

    enum DryRun: String, CaseIterable, ExpressibleByArgument {
        case none, client, server
    }

    @Option(name: .long, help: "Have the controller check the objects, and store nothing. Without a value it means server.")
    var dryRun = DryRun.none

    @OptionGroup var server: ServerOptions

    /// How often a change is tried, if others change the object at the same time.
    private static let attempts = 5

    func run(in context: Context) async throws {
        let read = ManifestFiles.read(self.files, isRecursive: self.directories.isRecursive).checkingNativeFlags()
        context.note((read.errors + read.warnings.map { "warning: \($0)" }).map { "\($0)\n" }.joined())
        var worst: CommandStatus = read.errors.isEmpty ? .done : .usage
        // An order is refused while its cluster does not exist, wherever the two stand.
        let objects = read.objects(in: context.client.namespace)
        for object in objects.filter({ $0 is EtcdCluster }) + objects.filter({ !($0 is EtcdCluster) }) {
            var context = context
            context.client.namespace = object.metadata.namespace
            context.client.isDryRun = self.dryRun != .none
            do {
                let outcome = try await self.apply(object, in: context)
                context.print("\(object.reference) \(outcome.rawValue)\(self.dryRun == .none ? "" : " (dry run)")")
            } catch let error as RefusedRequest {
                context.note("error: \(object.reference): \(error.message)\n")
                if worst != .usage { worst = error.commandError.status }
            } catch let error as StillThere {
                context.note("error: \(object.reference) \(error.message)\n")
                if worst != .usage { worst = .failed }
            }
        }
        if worst != .done { throw CommandError.quietly(worst) }
        guard self.waiting == .wait, self.dryRun == .none else { return }
        for cluster in objects where cluster is EtcdCluster {
            var context = context
            context.client.namespace = cluster.metadata.namespace
            try await context.waitUntilReady(cluster.metadata.name, timeout: self.timeout)
        }
    }

    /// Why an object was not applied while an older one is being deleted.
    private struct StillThere: Error {
        var message: String
    }

    enum Outcome: String {
        case created, configured, unchanged
    }

    /// Creates the object, or puts its spec, labels and annotations in the place of those of the one that is there.
    private func apply<Object: NamedObject>(_ object: Object, in context: Context) async throws -> Outcome {
        let client = context.client
        var attempt = 1
        while true {
            do {
                let old = try await client.get(Object.self, object.metadata.name)
                guard old.metadata.deletionTimestamp == nil else {
                    if client.isDryRun { throw StillThere(message: "is being deleted, so a dry run cannot check it") }
                    try await self.changeDeletion(of: old, by: object, in: context)
                    try await self.awaitEnd(of: old, in: context)
                    continue
                }
                var new = object
                new.metadata.resourceVersion = old.metadata.resourceVersion
                let stored = try await client.replace(new)
                let isSame = ["spec", "metadata"].allSatisfy { stored.document[$0] == old.document[$0] }
                return isSame ? .unchanged : .configured
            } catch let error as RefusedRequest where error.code == 409 && attempt < Self.attempts {
                attempt += 1
            } catch let error as RefusedRequest where error.code == 404 {
                do {
                    _ = try await client.create(object)
                    return .created
                } catch let error as RefusedRequest where error.code == 409 && attempt < Self.attempts {
                    // Someone else created it in between.
                    attempt += 1
                }
            }
        }
    }

    // MARK: What is being deleted

    /// Waits until an object is gone. What has its name then is another one.
    private func awaitEnd<Object: NamedObject>(of old: Object, in context: Context) async throws {
        let deadline = context.clock.uptime() + self.timeout.duration
        var (seen, said) = (old, "")
        while true {
            let obstacle = (seen as? EtcdCluster)?.deletionObstacle.map {
                ". The deletion is blocked: \($0.reason); until \($0.unblockedWhen)"
            }
            let text = "\(old.reference) is being deleted; the new one will be created afterwards\(obstacle ?? "")\n"
            if text != said { context.note(text) }
            said = text
            guard context.clock.uptime() < deadline else {
                throw StillThere(message: "is still being deleted, and was not applied: apply it again after the deletion")
            }
            try await context.clock.sleep(for: .milliseconds(500))
            guard let current = try await context.client.current(old) else { return }
            seen = current
        }
    }

    /// A deletion that can take no last snapshot waits for another `deletionPolicy`. Where a spec answers that, it is about the
    /// old cluster, and asks for no new one.
    private func changeDeletion<Object: NamedObject>(of old: Object, by object: Object, in context: Context) async throws {
        guard var cluster = old as? EtcdCluster, let policy = (object as? EtcdCluster)?.spec.deletionPolicy,
            cluster.spec.deletionPolicy == .snapshotThenDelete, policy != .snapshotThenDelete, cluster.deletionObstacle != nil
        else { return }
        cluster.spec.deletionPolicy = policy
        // The status is written all the time; the uid says which object is meant.
        cluster.metadata.resourceVersion = ""
        _ = try await context.client.replace(cluster)
        context.print("\(old.reference) configured")
        throw StillThere(
            message: "is being deleted, now with deletionPolicy \(policy.rawValue): to create a new one, apply the file again")
    }
}
