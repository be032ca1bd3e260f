internal import Backups
internal import ClusterAPI
internal import Platform
internal import Reconcile
internal import Synchronization

extension ClusterReconciler {
    /// Carries an action out. During a long one, the objects that asked for it show its progress.
    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        guard action.isLong else { return try await self.hands.perform(action, on: cluster) }
        let (texts, sink) = AsyncStream.makeStream(of: String.self, bufferingPolicy: .bufferingNewest(1))
        let meter = SharedMeter(start: self.clock.uptime())
        let clock = self.clock
        async let shown: Void = self.show(texts, of: action, on: cluster)
        let result: Result<Outcome, any Error>
        do {
            result = .success(
                try await self.hands.perform(action, on: cluster) { progress in
                    if let text = meter.report(progress, at: clock.uptime()) { sink.yield(text) }
                })
        } catch {
            result = .failure(error)
        }
        sink.finish()
        await shown
        return try result.get()
    }

    /// Progress that cannot be stored is dropped: no work waits for it.
    private func show(_ texts: AsyncStream<String>, of action: Action, on cluster: EtcdCluster) async {
        for await text in texts where self.mayAct() {
            if cluster.status.operation != nil {
                await self.change(EtcdCluster.self, cluster.metadata.name, cluster) {
                    $0.status.operation?.details[progressDetail] = text
                }
            }
            switch action {
            case .takeSnapshot(let name, let labels, _):
                await self.change(EtcdSnapshot.self, name, cluster) { $0.status.message = "\(text), from \(labels.member)" }
            case .resolveTarget, .restore:
                let waiting = try? await self.requests(cluster).restores.first { $0.isServed(by: action, cluster) }
                guard let name = waiting?.metadata.name else { continue }
                // Somebody may have withdrawn it meanwhile.
                await self.change(EtcdRestore.self, name, cluster) { if !$0.isOver { $0.status.message = text } }
            default: break
            }
        }
    }

    private func change<Object: Resource & StoredObject>(
        _ type: Object.Type, _ name: String, _ cluster: EtcdCluster, _ body: (inout Object) -> Void
    ) async {
        let key = ObjectKey.key(plural: Object.plural, namespace: cluster.metadata.namespace, name: name)
        guard var object = try? await self.objects.get(type, key: key) else { return }
        body(&object)
        _ = try? await self.objects.update(object)
    }
}

extension Action {
    /// Whether it may take so long that people want to see its progress.
    var isLong: Bool {
        switch self {
        case .takeSnapshot, .resolveTarget, .restore: true
        default: false
        }
    }
}

extension EtcdRestore {
    fileprivate func isServed(by action: Action, _ cluster: EtcdCluster) -> Bool {
        if case .resolveTarget(let question) = action { return self.metadata.name == question.asker }
        guard case .restore(let restoration)? = cluster.status.operation.flatMap({ Operation($0) })?.change else {
            return false
        }
        return self.metadata.name == restoration.request
    }
}

/// A meter that an action reports to from any thread.
private final class SharedMeter: Sendable {
    private let meter: Mutex<ProgressMeter>

    init(start now: Duration) {
        self.meter = Mutex(ProgressMeter(start: now))
    }

    func report(_ progress: ActionProgress, at now: Duration) -> String? {
        self.meter.withLock { $0.report(progress, at: now) }
    }
}
