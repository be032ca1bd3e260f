internal import Backups
internal import ClusterState
internal import Platform
package import Resources
internal import StateStore

/// The result of a ``PolicyExchange`` with one store.
struct PolicyResult: Sendable {
    var policy = BackupPolicy()
    /// Whether the store has all that this host knows.
    var isAgreed = false
    var problem: BackupPolicyStatus.Problem?
    var message = ""
    var missingFiles: [String] = []
    /// How many exchanges in a row have failed.
    var failures = 0
}

extension PolicyExchange {
    /// Blocks.
    func run(in files: any BackupFiles) -> PolicyResult {
        let name = self.cluster.metadata.name
        let uri = "\(files.uri)/\(StoredPolicy.fileName(of: name))"
        var result = PolicyResult()
        do throws(BackupError) {
            let (file, unchanged) = try StoredPolicy.read(of: name, in: files)
            let decision = self.decide(file)
            result.policy = decision.learned
            try decision.file?.write(to: files, if: unchanged)
            result.policy = decision.agreed ?? decision.learned
            result.isAgreed = decision.agreed != nil
            result.problem = decision.problem
            if let origin = decision.otherOrigin {
                result.message =
                    "\(uri) is the policy of another store, \(origin), so it is neither applied nor replaced. If that store "
                    + "is lost, put the settings that you still want into the spec, and delete that file."
                return result
            }
        } catch {
            result.fail(error.message)
        }
        switch result.problem {
        case .notAuthenticated?:
            result.message =
                "This host cannot authenticate \(uri), so it neither receives nor shares edits. If the service account "
                + "signing key is being rotated, finish that on every host. Otherwise, add the identity that the "
                + "other hosts use to the file in spec.backup.encryption.identityFile. If no host can authenticate the "
                + "policy, check who can write to the store, and delete that file."
        case .notFromSpecFile?:
            result.message =
                "The recipients, copies or host files in \(uri) differ from this host's. They are shared only while the "
                + "cluster matches a valid spec file: correct the file, or give one to quorate run."
        case .notStored?, nil: break
        }
        return result
    }
}

extension PolicyResult {
    fileprivate mutating func fail(_ cause: String) {
        self.problem = .notStored
        self.message =
            "The policy cannot be read or written: \(cause). This host uses the last one that it knows, and shares its edits "
            + "when the store is repaired."
    }
}

extension ExternalTasks {
    /// Records the edits of a stored cluster's spec, and exchanges the policy with its stores when that is due.
    /// - Returns: The next value of `status.backup.policy`.
    package func sharePolicy(of stored: EtcdCluster) async -> BackupPolicyStatus? {
        guard stored.sharesPolicy, stored.metadata.deletionTimestamp == nil else { return stored.status.backup.policy }
        var status = stored.status.backup.policy ?? BackupPolicyStatus()
        if stored.status.backup.policy == nil { status.isMigrating = stored.status.backup.writer != nil }
        status.recordEdits(
            of: stored.spec, isFromFile: stored.hasRestrictedFieldsFromFile, host: self.host, at: self.stores.clock.now())
        guard stored.status.backup.writer != nil, self.isWriterOrPassive(stored) else { return status }
        var cluster = stored
        cluster.status.backup.policy = status
        guard let first = await self.exchange(cluster, with: [ClusterPaths(cluster).backups], self.policies, .seconds(10))
        else { return status }
        status.merge(first.policy)
        status.missingFiles = first.missingFiles
        if first.isAgreed { status.isMigrating = false }
        var results = [first]
        cluster.status.backup.policy = status
        // A copy has snapshots only after this cluster has claimed it.
        let claimed = cluster.status.backup.copies.filter { $0.lastSnapshotTime != nil }.map(\.name)
        let copies = ClusterPaths(cluster.effective).copies.filter { claimed.contains($0.name) }.map(\.store)
        if !copies.isEmpty, !status.shared.id.isEmpty, !cluster.status.isPassive,
            let result = await self.exchange(cluster, with: copies, self.copiedPolicies, .seconds(60))
        {
            status.merge(result.policy)
            results.append(result)
        }
        // A write fails whenever another host's write comes first.
        let reported = results.first { $0.problem == .notStored ? $0.failures >= 3 : $0.problem != nil }
        status.problem = reported?.problem
        status.message = reported?.message ?? ""
        return status
    }

    /// Only the election shows that the store is this cluster's. Another cluster with the same key, such as a restored copy,
    /// must not change the policy.
    private func isWriterOrPassive(_ cluster: EtcdCluster) -> Bool {
        guard let state = self.elections.output, state.store == ClusterPaths(cluster).backups
        else { return false }
        return state.election.servesCurrentCluster
    }

    private func exchange(
        _ cluster: EtcdCluster, with stores: [BackupLocation], _ task: PeriodicTask<[String], PolicyResult>,
        _ interval: Duration
    ) async -> PolicyResult? {
        let input = stores.map(\.path) + [cluster.status.backup.policy?.shared.text ?? "", "\(cluster.metadata.generation)"]
        await task.startIfDue(for: input, waitingAtMost: task.turnTimeout) { last in
            var result = (try? await blocking { self.exchange(cluster, with: stores) }) ?? last ?? PolicyResult()
            result.failures = result.problem == .notStored ? (last?.failures ?? 0) + 1 : 0
            return (result, .every(result.failures == 0 ? interval : .seconds(5)))
        }
        return task.output
    }

    /// Blocks.
    private func exchange(_ cluster: EtcdCluster, with stores: [BackupLocation]) -> PolicyResult {
        let paths = ClusterPaths(cluster)
        let identities = paths.identity?.readIfAvailable(self.stores.disk, self.stores.buckets) ?? []
        let key = PolicyKey.read(among: cluster.declared.spec.external?.hostFiles ?? [], on: self.stores.disk)
        let exchange = PolicyExchange(
            cluster: cluster, identities: identities, key: key, host: self.host, now: self.stores.clock.now())
        let results = stores.map { store -> PolicyResult in
            do throws(BackupError) {
                let files = try self.stores.files(of: store)
                let owner = paths.copies.first { $0.store == store }.map(paths.snapshotOwner(in:)) ?? paths.snapshotOwner
                return exchange.run(in: FencedFiles(files: files, writer: owner.boundWriter, isClaimRequired: true))
            } catch {
                var result = PolicyResult()
                result.fail(error.message)
                return result
            }
        }
        var result = results.first { $0.problem != nil } ?? results.first ?? PolicyResult()
        result.policy = results.reduce(BackupPolicy()) { $0.merging($1.policy) }
        var status = cluster.status.backup.policy ?? BackupPolicyStatus()
        status.merge(result.policy)
        let inherited = Set(status.applied(to: cluster.spec).policyFiles).subtracting(cluster.spec.policyFiles)
        result.missingFiles = inherited.filter { $0.hasPrefix("/") && (try? self.stores.disk.stat($0)) == nil }.sorted()
        return result
    }
}
