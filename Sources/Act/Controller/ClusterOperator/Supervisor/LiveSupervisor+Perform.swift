internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import Workers

extension LiveSupervisor {
    /// How long an action waits for a cancelled build, which may be blocked on a store that the action does not need.
    private static let buildTimeout = Duration.seconds(5)

    func storeProbe(for job: Action, on cluster: EtcdCluster) -> StoreProbe? { self.stores.storeProbe(for: job, on: cluster) }

    func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws {
        guard case .removeSnapshots(let old) = job else { return }
        try await self.stores.requireLostOwners(of: old, for: cluster, in: objects)
    }

    func perform(_ action: Action, on cluster: EtcdCluster, progress: @escaping ActionProgress.Report) async throws -> Outcome {
        try cluster.mode.check(action)
        do {
            var places = ClusterPaths(cluster)
            if case .provision = action { places.cluster.restoreLabel = cluster.restoreLabel }
            let files = Self.files(of: action, places)
            guard action.jobKind != nil || files != nil else {
                return try await self.attempt(action, on: cluster, places, progress)
            }
            return try await self.workers.run(using: files) { [places] in
                try await self.attempt(action, on: cluster, places, progress)
            }
        } catch let error as RuntimeError {
            throw ActionError(action: action.description, reason: error.reason, message: error.message)
        } catch let error as EtcdError {
            throw ActionError(action: action.description, reason: error.reason, message: error.explanation)
        } catch let error as BackupError {
            throw ActionError(action: action.description, reason: error.reason, message: error.message)
        } catch let error as RecoveryError {
            let reason = error.isStoreAway ? .storeAway : error.code.reason
            throw ActionError(action: action.description, reason: reason, message: error.description)
        } catch let error as DiskError {
            throw ActionError(action: action.description, reason: BackupError(error).reason, message: error.description)
        }
    }

    /// The staged data of restores, for the actions that build or remove it.
    private static func files(of action: Action, _ paths: ClusterPaths) -> WorkerFiles? {
        switch action {
        case .resolveTarget, .restore, .discardStagedData, .deleteData, .forget:
            WorkerFiles(paths.cluster.dataDirectory, timeout: Self.buildTimeout)
        default: nil
        }
    }

    private func attempt(
        _ action: Action, on cluster: EtcdCluster, _ places: ClusterPaths, _ report: @escaping ActionProgress.Report
    ) async throws -> Outcome {
        switch action {
        case .provision(let members, let hosts, let security):
            guard places.cluster.runtime == .pods else {
                for member in members {
                    _ = try await self.runtime.provision(member, of: places.cluster, on: hosts[member], security: security)
                }
                break
            }
            try await self.provisionPods(members, security, places)
        case .takeOver(let processes):
            for (member, process) in processes.sorted(by: { $0.key < $1.key }) {
                _ = try await self.runtime.takeOver(process, as: member, of: places.cluster)
            }
        case .start(let members):
            try await self.start(members, places)
        case .stop(let members, let grace):
            try await self.stop(members, grace, places)
        case .restart(let member, _, let grace):
            // Look for the engine before the running member is stopped.
            try await self.runtime.checkEngine(of: places.cluster.running(member.engine))
            try await self.runtime.stop(member.name, of: places.cluster, grace: grace)
            try await self.start([member], places)
        case .retire(let member, let label):
            return .movedAside(path: try await self.runtime.retire(member, of: places.cluster, label: label))
        case .takeSnapshot(let name, let labels, let endpoint):
            return .snapshot(try await self.snapshots.take(name, labels, endpoint, of: cluster, report))
        case .removeSnapshots(let manifests):
            try await self.stores.removeSnapshots(manifests, of: cluster, places)
        case .clearRemoved(let data):
            try await self.runtime.clearRemoved(data.map(\.path), of: places.cluster)
        case .discardStagedData:
            try await self.restorer.discardStagedData(places)
        case .proveSnapshot(let manifest, let level, let order):
            let agreed = self.monitor.agreedHashes(in: manifest.labels.clusterID)
            return .verified(
                try await self.snapshots.verify(manifest, level, inCopy: order.copy, of: cluster, agreed: agreed, report))
        case .resolveTarget(let question):
            let (refusal, isServing) = (await self.refusal(of: question, for: cluster, places), cluster.status.leader != nil)
            let ids = Set(cluster.status.members.compactMap { UInt64($0.id, radix: 16) })
            return try await self.stores.holdingBackups(of: places, and: question.from) {
                .resolved(
                    try await self.restorer.resolve(
                        question, places, isServing: isServing, memberIDs: ids, refusal: refusal, report))
            }
        case .restore(let restoration):
            // Root gets no password that is not kept, because the spec may name another before the first login.
            let isReadable = await self.rootPassword(of: cluster) != nil
            let password = isReadable ? try await self.authorities.keepRootPassword(of: cluster) : nil
            try await self.stores.holdingBackups(of: places, and: restoration.from) {
                try await self.restorer.restore(
                    restoration, of: self.key, places, rootPassword: password, quota: cluster.spec.storage.quota, report)
            }
        case .makeAuthority(let ends, let signs):
            try await self.authorities.make(for: cluster, ends: ends, signs: signs)
        case .changeAuthority(let id):
            try await self.authorities.change(to: id, for: cluster)
        case .removeAuthority(let id):
            try await self.authorities.remove(id, of: cluster)
        case .issueCertificates(let members, let ends):
            try await self.security.issueCertificates(to: members, of: cluster, ends: ends, in: self.runtime)
        case .enableAuthentication(let via):
            try await self.security.enableAuthentication(of: cluster, via)
        case .changeRootPassword(let via):
            try await self.security.changeRootPassword(of: cluster, via)
        case .deleteData:
            try await self.stores.flushArchive(of: cluster, before: action)
            try await self.authorities.removeAll(of: cluster)
            try await self.restorer.discardStagedData(places)
            try await blocking { try places.removeSpools(on: self.stores.disk) }
            try await self.runtime.deleteData(of: places.cluster)
        case .forget:
            try await self.stores.flushArchive(of: cluster, before: action)
            try await self.stores.releaseStore(of: cluster, places, self.runtime)
            self.state.withLock { $0.isForgotten = true }
            await self.replica.remove(of: cluster, places)
            if cluster.mode.runsMembers {
                try await self.runtime.release(places.cluster)
                try? await self.restorer.discardStagedData(places)
            }
        case .defragment:
            try await self.hasher.withoutDownloads(places) { try await self.members.call(action) }
        case .addLearner, .promote, .removeMember, .updatePeerURL, .moveLeader, .compact, .disarmNoSpace,
            .enableDowngrade, .cancelDowngrade:
            try await self.members.call(action)
        }
        return .done
    }

    /// Why a restore may not read the source that it names; nil if it may.
    private func refusal(of question: TargetQuery, for cluster: EtcdCluster, _ paths: ClusterPaths) async -> SourceRefusal? {
        guard let from = question.from else { return nil }
        let isPromotion = from == paths.standbySource.map { SnapshotLocation(path: $0.path).uri }
        return await self.stores.refusal(toRead: from, as: isPromotion ? .standby : .restore, for: cluster)
    }

    /// Pods take seconds to come up: they do so side by side, each to its end.
    private func provisionPods(_ members: [String], _ security: MemberSecurity?, _ places: ClusterPaths) async throws {
        let failures = await withTaskGroup(of: RuntimeError?.self) { group in
            for member in members {
                group.addTask {
                    do throws(RuntimeError) {
                        _ = try await self.runtime.provision(member, of: places.cluster, on: nil, security: security)
                        return nil
                    } catch { return error }
                }
            }
            return await group.reduce(into: [RuntimeError]()) { if let failure = $1 { $0.append(failure) } }
        }
        if let failure = failures.min(by: { $0.message < $1.message }) { throw failure }
    }

    /// Starts members side by side: a new cluster elects its first leader only once a majority runs.
    private func start(_ members: [MemberStart], _ places: ClusterPaths) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask {
                    let cluster = places.cluster.running(member.engine)
                    _ = try await self.runtime.start(member.name, of: cluster, with: member.options)
                }
            }
            try await group.waitForAll()
        }
    }

    private func stop(_ members: [String], _ grace: Duration, _ places: ClusterPaths) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask { try await self.runtime.stop(member, of: places.cluster, grace: grace) }
            }
            try await group.waitForAll()
        }
    }
}

extension RuntimeConfiguration {
    fileprivate func running(_ engine: EngineChoice) -> RuntimeConfiguration {
        var place = self
        place.engine = engine
        if engine != self.engine { place.pods?.imageEngine = self.engine }
        return place
    }
}

extension RuntimeError {
    var reason: ActionError.Reason {
        switch self.code {
        case .engineMissing: .engineMissing
        case .noPort: .noPort
        case .startFailed: .startFailed
        case .refused: .refused
        case .disk: .diskFailed
        case .badSnapshot: .badSnapshot
        case .unreachable: .unreachable
        case .early: .tooEarly
        case .other: .other
        }
    }
}

extension RecoveryError.Code {
    var reason: ActionError.Reason {
        switch self {
        case .notFound: .snapshotNotFound
        case .damaged: .snapshotDamaged
        case .unreachable: .notReachable
        case .refused: .refused
        case .needsIdentity: .identityMissing
        case .disk: .diskFailed
        }
    }
}
