internal import EtcdWire
internal import Platform
internal import Resources

/// What the outcome of an action depends on. While none of it changes, repeating the action is expected to give the same
/// result. A value that is unknown, or that does not matter to the action, is left out and never counts as a change.
package struct Circumstances: Sendable, Hashable {
    enum Fact: Sendable, Hashable {
        case specGeneration, isDeleted, restartRequest, timeline, voters, leader, isStoreAvailable, requestedSnapshots
        case maintenanceRequest, pendingPods
        case quota(member: String)
    }

    enum Size: Sendable, Hashable {
        case file(member: String)
        case inUse(member: String)
    }

    /// The share by which a size must change to count. A few pages come and go with every write.
    package static let sizeTolerance = 0.02

    var facts: [Fact: String] = [:]
    /// In bytes.
    var sizes: [Size: Int64] = [:]

    func differ(from other: Circumstances) -> Bool {
        if self.facts.contains(where: { other.facts[$0.key] ?? $0.value != $0.value }) { return true }
        return self.sizes.contains { key, bytes in
            abs(Double(other.sizes[key] ?? bytes) - Double(bytes)) > Self.sizeTolerance * abs(Double(bytes))
        }
    }

    /// The same, with the values that were unknown taken from a later observation.
    func completed(with later: Circumstances) -> Circumstances {
        Circumstances(
            facts: self.facts.merging(later.facts) { first, _ in first },
            sizes: self.sizes.merging(later.sizes) { first, _ in first })
    }
}

extension RuleContext {
    /// The present circumstances of an action that was attempted.
    func circumstances(of entry: ActionHistory.Entry) -> Circumstances {
        var result = Circumstances()
        let metadata = self.cluster.metadata
        result.facts[.specGeneration] = String(metadata.generation)
        result.facts[.isDeleted] = String(metadata.deletionTimestamp != nil)
        result.facts[.restartRequest] = metadata.annotations[RestartRequest.annotation] ?? ""
        result.facts[.maintenanceRequest] = metadata.annotations[MaintenanceRequest.annotation] ?? ""
        result.facts[.timeline] = self.status.currentTimeline
        if self.view.membershipKnown { result.facts[.voters] = "\(self.view.voters.compactMap(\.id).sorted())" }
        switch entry.action {
        case .provision, .start:
            if entry.failure != nil { result.facts[.pendingPods] = "\(self.pendingPods(of: entry.action))" }
        case .moveLeader:
            result.facts[.leader] = self.view.leader
        case .takeSnapshot, .resolveTarget:
            let requested = self.input.requests.snapshots.filter { $0.metadata.labels[EtcdSnapshot.scheduleLabel] == nil }
            result.facts[.requestedSnapshots] = "\(requested.map(\.metadata.name).sorted())"
            result.facts[.isStoreAvailable] = String(self.input.observed.storeTrouble == nil)
        // Sizes change all the time under load, which must not shorten the delay after a failure.
        case .defragment(let name, _) where entry.failure == nil:
            self.addSizes(of: self.view.members.filter { $0.name == name }, to: &result)
        case .disarmNoSpace where entry.failure == nil:
            self.addSizes(of: self.view.members, to: &result)
            for member in self.view.members {
                result.facts[.quota(member: member.name)] = self.runningQuota(of: member).map { String($0) }
            }
        default: break
        }
        return result
    }

    private func addSizes(of members: [MemberView], to circumstances: inout Circumstances) {
        for member in members {
            circumstances.sizes[.file(member: member.name)] = member.response?.dbSize
            circumstances.sizes[.inUse(member: member.name)] = member.response?.dbSizeInUse
        }
    }
}
