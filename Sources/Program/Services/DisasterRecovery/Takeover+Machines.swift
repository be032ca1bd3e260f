internal import Agents
internal import Network
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

extension Takeover {
    /// Has the controller know the machines that a cluster's members are on: without them it would look as if all data were
    /// lost. Agents let it in where it has the authority that they know, and else once they joined anew.
    /// - Returns: Why the cluster cannot be taken over; nil where it can.
    func enterMachines(of lost: LostCluster, into objects: ObjectStore) async throws -> String? {
        let machines = lost.record.machines
        if let machines, try await self.takeAuthority(machines, into: objects) {
            try await objects.enter(machines)
            return nil
        }
        let joined = Set(try await objects.list(EtcdHost.self).items.map(\.metadata.name))
        let missing = lost.machines.filter { !joined.contains($0) }
        guard !missing.isEmpty else { return nil }
        // One that is lost for good never joins. Its member is replaced, like that of any machine that does not answer.
        if let machines, missing.count * 2 <= lost.machines.count {
            try await objects.enter(machines, named: Set(missing))
            return nil
        }
        return
            "its members are on \(missing.joined(separator: ", ")), which must first join this controller again: run it with "
            + "--join-listen and without --recover, and see quorate host token"
    }

    /// Goes on with the authority of the machines, unless others have joined by another one.
    /// - Returns: Whether this controller has that authority now.
    private func takeAuthority(_ machines: MachinesRecord, into objects: ObjectStore) async throws -> Bool {
        var authority = try AuthorityRecord(stored: Array(machines.authority.utf8), modRevision: 0)
        guard authority.cluster == HostAuthority.context, let entry = authority.authorities.last else { return false }
        let known = try await objects.get(AuthorityRecord.self, key: authority.storeKey)
        let isSame = known?.authorities.last?.certificate == entry.certificate
        // Another cluster on the same machines was taken over before. Where another controller has had them since, agents know
        // its term.
        if isSame, authority.earlierTerm ?? 0 <= known?.earlierTerm ?? 0 { return true }
        let others = try await isSame ? [] : objects.list(EtcdHost.self).items
        guard others.isEmpty,
            let box = try? SecretBox(file: self.keyFile, disk: self.disk, isMade: false),
            (try? box.open(entry.key, for: authority.cluster)) != nil
        else { return false }
        // Agents refuse terms below the highest that they heard. The former controller's were revisions of its store, counted
        // from its own earlier term: fewer than this.
        let past = authority.earlierTerm.map { min($0, 1 << 60) + (1 << 32) } ?? 0
        authority.earlierTerm = max(self.clock.now().nanoseconds / 1000, past)
        authority.modRevision = known?.modRevision ?? 0
        if authority.modRevision == 0 {
            _ = try await objects.create(authority)
        } else {
            _ = try await objects.update(authority)
        }
        return true
    }
}
