internal import Platform
internal import Resources
internal import StateStore

extension ObjectReader {
    /// Refuses a snapshot, a restore or a drill that could not be carried out now, so that whoever asks hears why. It would
    /// else wait, and be carried out when nobody expects it. Orders in spec files do not come here: they may stand before
    /// their cluster, and wait for it until they expire.
    /// - Returns: The object to store. An approved plan has its full time again.
    func admitRequest<Object: AdmittedResource>(_ new: Object, was old: Object?, now: Timestamp) async throws -> Object {
        switch new {
        case let snapshot as EtcdSnapshot where old == nil:
            try Self.checkEnd(snapshot, now)
            try await self.checkCluster(snapshot.spec.clusterRef, of: snapshot, for: "a snapshot", again: "quorate snapshot")
            return new
        case var restore as EtcdRestore:
            let before = old as? EtcdRestore
            guard before == nil || restore.spec.approved && before?.spec.approved == false else { return new }
            try Self.checkEnd(restore, now)
            if restore.isOver {
                throw StatusError.refused(
                    "\(restore.metadata.name) has finished: \(restore.status.message) It can no longer be approved.")
            }
            try await self.checkCluster(restore.spec.clusterRef, of: restore, for: "a restore", again: "quorate restore")
            if before != nil { restore.status.expires = now + OneTimeRequests.timeout }
            return restore as? Object ?? new
        case let drill as EtcdDrill where (old as? EtcdDrill)?.spec.clusterRef != drill.spec.clusterRef:
            _ = try await self.cluster(drill.spec.clusterRef, of: drill)
            return new
        default: return new
        }
    }

    private static func checkEnd(_ order: some OneTimeRequest, _ now: Timestamp) throws {
        guard let end = order.end, end <= now else { return }
        throw StatusError.refused("\(order.metadata.name) expired at \(end), and will not run: create a new request.")
    }

    private func cluster(_ name: String, of object: some Resource) async throws -> EtcdCluster {
        let namespace = object.metadata.namespace
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: namespace, name: name)
        if let cluster = try await self.get(EtcdCluster.self, key: key) { return cluster }
        let prefix = ObjectKey.prefix(plural: EtcdCluster.plural, namespace: namespace)
        let names = try await self.list(EtcdCluster.self, prefix: prefix).items.map(\.metadata.name)
        let unknown = OneTimeRequests.unknownCluster(name, near: OneTimeRequests.nearest(name, in: names))
        throw AdmissionError.invalid(SpecErrors(errors: [SpecError("spec.clusterRef", unknown)]))
    }

    private func checkCluster(_ name: String, of order: some OneTimeRequest, for what: String, again: String) async throws {
        let cluster = try await self.cluster(name, of: order)
        if cluster.metadata.deletionTimestamp != nil {
            throw StatusError.refused("\(name) is being deleted: it is too late for \(what).")
        }
        guard cluster.spec.paused else { return }
        throw StatusError.refused(
            "\(name) is paused, so nothing is done to it. If \(what) were queued, it would run unexpectedly later. "
                + "First run quorate resume \(name), then \(again) \(name).")
    }
}

extension StatusError {
    /// It would be unsafe.
    fileprivate static func refused(_ message: String) -> StatusError { StatusError(403, "Forbidden", message) }
}
