internal import Client
internal import Platform
internal import Resources

/// Applies the objects of spec files, for `quorate apply` and, as a dry run, for `quorate plan`.
struct ManifestApplier {
    /// How often a change is tried, if others change the object at the same time.
    private static let attempts = 5

    let isDryRun: Bool
    /// How long to wait for the deletion of an object with the same name.
    var timeout = Timeout(seconds: 600)
    /// Whether an object that is being deleted counts as created, although a dry run cannot check it.
    var assumesDeletions = false

    /// Applies every object, and reports those that fail on standard error.
    /// - Returns: The status of the worst failure.
    func apply(_ objects: [any NamedObject], in context: Context, onResult: (ObjectDiff) -> Void) async throws -> CommandStatus
    {
        var worst = CommandStatus.done
        // The clusters, as `NAMESPACE/NAME`, that a dry run has left in a state in which they refuse requests.
        var unapplied: Set<String> = []
        // A request is refused while its cluster does not exist, whatever their order in the files.
        for object in objects.filter({ $0 is EtcdCluster }) + objects.filter({ !($0 is EtcdCluster) }) {
            var context = context
            context.client.namespace = object.metadata.namespace
            context.client.isDryRun = self.isDryRun
            do {
                let diff = try await self.apply(object, after: unapplied, in: context)
                let isResumed = diff.fields.contains { $0.path == "spec.paused" && $0.old?.bool == true }
                if self.isDryRun, object is EtcdCluster, diff.outcome == .created || isResumed {
                    unapplied.insert("\(diff.namespace)/\(diff.name)")
                }
                onResult(diff)
            } catch let error as RefusedRequest {
                context.note("error: \(object.reference): \(error.message)\n")
                if worst != .usage { worst = error.commandError.status }
            } catch let error as PendingDeletion {
                context.note("error: \(object.reference) \(error.message)\n")
                if worst != .usage { worst = .failed }
            }
        }
        return worst
    }

    private func apply<Object: NamedObject>(
        _ object: Object, after unapplied: Set<String>, in context: Context
    ) async throws -> ObjectDiff {
        let created = ObjectDiff(from: nil, to: object)
        guard let cluster = created.cluster, unapplied.contains("\(created.namespace)/\(cluster)"), !(object is EtcdCluster),
            try await context.client.find(Object.self, object.metadata.name) == nil
        else { return try await self.apply(object, in: context) }
        return created
    }

    /// Why an object was not applied while an older one is being deleted.
    private struct PendingDeletion: Error {
        var message: String
    }

    /// Creates the object, or replaces the spec, labels and annotations of the stored one.
    private func apply<Object: NamedObject>(_ object: Object, in context: Context) async throws -> ObjectDiff {
        let client = context.client
        var attempt = 1
        while true {
            do {
                let old = try await client.get(Object.self, object.metadata.name)
                guard old.metadata.deletionTimestamp == nil else {
                    if client.isDryRun, self.assumesDeletions { return ObjectDiff(from: nil, to: object) }
                    if client.isDryRun { throw PendingDeletion(message: "is being deleted, so a dry run cannot check it") }
                    try await self.changeDeletion(of: old, by: object, in: context)
                    try await self.awaitEnd(of: old, in: context)
                    continue
                }
                var new = object
                new.metadata.resourceVersion = old.metadata.resourceVersion
                return ObjectDiff(from: old, to: try await client.replace(new))
            } catch let error as RefusedRequest where error.code == 409 && attempt < Self.attempts {
                attempt += 1
            } catch let error as RefusedRequest where error.code == 404 {
                do {
                    return ObjectDiff(from: nil, to: try await client.create(object))
                } catch let error as RefusedRequest where error.code == 409 && attempt < Self.attempts {
                    // Someone else created it in between.
                    attempt += 1
                }
            }
        }
    }

    // MARK: Objects that are being deleted

    /// Waits until an object is gone. An object of the same name is then another one.
    private func awaitEnd<Object: NamedObject>(of old: Object, in context: Context) async throws {
        let deadline = context.clock.uptime() + self.timeout.duration
        var (seen, reported) = (old, "")
        while true {
            let obstacle = (seen as? EtcdCluster)?.deletionObstacle.map {
                ". The deletion is blocked: \($0.reason); until \($0.unblockedWhen)"
            }
            let text = "\(old.reference) is being deleted; the new one will be created afterwards\(obstacle ?? "")\n"
            if text != reported { context.note(text) }
            reported = text
            guard context.clock.uptime() < deadline else {
                throw PendingDeletion(message: "is still being deleted, and was not applied: apply it again after the deletion")
            }
            try await context.clock.sleep(for: .milliseconds(500))
            guard let current = try await context.client.current(old) else { return }
            seen = current
        }
    }

    /// A deletion that can take no last snapshot waits for another `deletionPolicy`. A spec that sets one is meant for the old
    /// cluster, and creates no new one.
    private func changeDeletion<Object: NamedObject>(of old: Object, by object: Object, in context: Context) async throws {
        guard var cluster = old as? EtcdCluster, let policy = (object as? EtcdCluster)?.spec.deletionPolicy,
            cluster.spec.deletionPolicy == .snapshotThenDelete, policy != .snapshotThenDelete, cluster.deletionObstacle != nil
        else { return }
        cluster.spec.deletionPolicy = policy
        // The status is written all the time; the uid identifies the object.
        cluster.metadata.resourceVersion = ""
        _ = try await context.client.replace(cluster)
        context.print("\(old.reference) configured")
        throw PendingDeletion(
            message: "is being deleted, now with deletionPolicy \(policy.rawValue): to create a new one, apply the file again")
    }
}
