internal import ClusterState
internal import Resources

extension Conditions {
    /// The value of a condition where it differs because the controller is only a client of the cluster; otherwise nil.
    func seenAsClient(_ kind: ConditionKind) -> Condition? {
        switch kind {
        case .available: self.withoutQuorum(.available)
        case .progressing:
            self.make(.progressing, .false, .asSpecified, "Quorate does not change the members of an external cluster.")
        case .degraded: self.withoutMembers() ?? self.withHiddenMembers(.degraded)
        case .allMembersReady: self.withHiddenMembers(.allMembersReady)
        case .quorate: self.withoutQuorum(.quorate) ?? self.withHiddenQuorum()
        case .authenticationRequired: self.refusedUser()
        case .clusterIDMismatch: self.builder.clusterMismatch.map { self.make(.clusterIDMismatch, .true, "AnotherCluster", $0) }
        default: nil
        }
    }

    /// Unknown while all members that can be observed are ready, and others cannot be observed.
    private func withHiddenMembers(_ type: ConditionKind) -> Condition? {
        guard let notice = self.status.hiddenMembersNotice(self.builder.input.observed),
            self.status.members.allSatisfy({ [.ready, .unknown].contains($0.state) })
        else { return nil }
        return self.make(type, .unknown, "MembersNotObserved", notice)
    }

    /// Counting the members that can be observed would read like a lost quorum.
    private func withHiddenQuorum() -> Condition? {
        guard self.status.hiddenMembersNotice(self.builder.input.observed) != nil else { return nil }
        return self.make(.quorate, .true, "Quorate", "A linearizable read succeeded. Not every member can be observed.")
    }

    /// False only if the members say so. A cluster that the controller cannot reach may well serve its clients.
    private func withoutQuorum(_ type: ConditionKind) -> Condition? {
        guard !self.view.isServing, self.builder.memberHoldingUpQuorum == nil else { return nil }
        if let kept = self.kept(type) { return kept }
        let message = self.builder.externalFailure
        return self.builder.isExternalQuorumLost
            ? self.make(type, .false, .quorumLost, message) : self.make(type, .unknown, .unreachable, message)
    }

    private func withoutMembers() -> Condition? {
        self.view.members.contains { $0.response != nil }
            ? nil : self.make(.degraded, .unknown, .unreachable, self.builder.externalFailure)
    }

    private func refusedUser() -> Condition? {
        self.builder.userRefusal == nil
            ? nil : self.make(.authenticationRequired, .true, "ControllerRefused", self.builder.externalFailure)
    }

    func standby() -> Condition? {
        guard self.status.isPassive else { return nil }
        let (type, writer) = (ConditionKind.standby, self.builder.writerName)
        let lease = self.builder.input.observed.external?.election?.lease
        if let message = self.builder.exclusionMessage { return self.make(type, .false, Problem.storeNotOwned.reason, message) }
        if lease?.supportsFailover == false {
            return self.make(
                type, .true, "NoConditionalWrites",
                "\(writer) writes the backups. The store has no conditional writes, so there is no automatic failover.")
        }
        guard lease?.liveness == .renewing else {
            return self.make(
                type, .true, .writerNotSeen,
                "\(writer) has the lease. This one waits until that is renewed or expires.")
        }
        return self.make(
            type, .true, "WriterActive", "\(writer) writes the backups. This one takes over if it stops.")
    }
}

extension EtcdClusterStatus {
    /// Says which members cannot be observed by design; nil if all can.
    func hiddenMembersNotice(_ observed: ObservedCluster) -> String? {
        let remedy = "Add an endpoint for each member to observe all of them."
        if observed.external?.isProxied == true { return "The endpoint is a proxy, which hides the members. \(remedy)" }
        let names = self.members.filter { $0.state == .unknown }.map(\.name)
        guard !names.isEmpty else { return nil }
        return
            "No client URL leads from here to \(MetricText.list(names)), as behind a load balancer or with loopback listeners. "
            + remedy
    }
}
