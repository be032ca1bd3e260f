internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    // MARK: Deletion

    /// Stops the members of a cluster whose object was deleted. Data stays unless the policy says otherwise.
    mutating func delete() -> RuleResult? {
        guard self.cluster.metadata.deletionTimestamp != nil else { return nil }
        self.state.phase = .deleting
        if self.operation?.type != .delete {
            self.begin(
                .delete, step: self.abortsAdoption ? .removeMember : .stop,
                intent: "Delete the cluster, with deletionPolicy \(self.spec.deletionPolicy.rawValue).")
        }
        if let failure = self.input.observed.runtimeFailure {
            // Each of these is stored before the first member is made.
            if self.status.token == nil, self.status.clusterID == nil, self.status.adoption == nil, self.status.members.isEmpty
            {
                self.state.operation?.step = .forget
                return self.act(.forget, why: "The cluster never had a member.")
            }
            self.block(
                .delete, failure,
                until: self.runtime.choosesNodes ? Self.podsObservable : "the host's processes can be listed")
            return self.wait(failure, for: .seconds(1))
        }
        // First of all, and whatever the cascade or the policy: in a namespace that is being deleted, time is short.
        if let turn = self.leaveAdopted() { return turn }
        // Kubernetes first takes the owner off the pods, and then removes its finalizer.
        if self.runtime.collectsGarbage, self.cluster.metadata.finalizers.contains("orphan") {
            return self.wait("Waiting for Kubernetes to orphan the pods.")
        }
        if !self.abortsAdoption, self.view.members.contains(where: { $0.process?.isOrphaned == true }) {
            self.state.operation?.step = .forget
            return self.act(.forget, why: "The cluster was deleted with --cascade=orphan: its members keep running.")
        }
        let unsaved = self.whyFinalSnapshotIsSkipped
        if self.spec.deletionPolicy == .snapshotThenDelete, self.lacksFinalSnapshot, unsaved == nil {
            return self.takeFinalSnapshot()
        }
        let kept = self.halfTakenOver
        let running = self.view.members.filter { $0.isRunning && !kept.contains($0.name) }.map(\.name)
        if !running.isEmpty {
            self.state.operation?.step = .stop
            return self.act(.stop(members: running, grace: .seconds(10)), why: "The cluster was deleted.")
        }
        if self.spec.deletionPolicy == .retain || unsaved != nil, let turn = self.retireLeftMember() { return turn }
        if let unsaved {
            let data = self.runtime.usesVolumeClaims ? "PVCs" : "directories"
            self.event(
                "ClaimsKept", "There is no durable final snapshot, so the members' \(data) are not deleted: \(unsaved).",
                .warning
            )
        } else if self.spec.deletionPolicy != .retain, kept.isEmpty, self.view.members.contains(where: { $0.process != nil }) {
            self.state.operation?.step = .deleteData
            return self.act(.deleteData, why: "deletionPolicy is \(self.spec.deletionPolicy.rawValue).")
        }
        self.state.operation?.step = .forget
        let why =
            kept.isEmpty
            ? "No member of the cluster is running."
            : "The cluster was deleted before the adoption was complete. Still running: "
                + "\(kept.joined(separator: ", "))."
        return self.act(.forget, why: why)
    }

    private var lacksFinalSnapshot: Bool {
        guard self.view.members.contains(where: { $0.process != nil }) else { return false }
        let snapshots = self.input.observed.snapshots?.snapshots ?? []
        return !snapshots.contains { $0.name == self.finalSnapshotName(at: $0.labels.takenAt) }
    }

    /// How long a deleted cluster in pods waits for quorum, or for a missing backup store.
    private static let finalSnapshotTimeout: Duration = .seconds(300)

    /// Why `SnapshotThenDelete` keeps the claims instead. A deletion in Kubernetes must end: it holds up its whole namespace.
    private var whyFinalSnapshotIsSkipped: String? {
        if self.status.isDormant, self.spec.deletionPolicy == .snapshotThenDelete, self.lacksFinalSnapshot {
            return "a hibernated or standby cluster is not started to take one"
        }
        guard self.runtime.collectsGarbage, self.spec.deletionPolicy == .snapshotThenDelete else { return nil }
        if let problem = self.ephemeralStore { return problem }
        guard self.lacksFinalSnapshot else { return nil }
        let isOver = self.operation.map { self.now - $0.startedAt > Self.finalSnapshotTimeout } ?? false
        if isOver, self.input.observed.snapshots?.conflict == .missing { return "its backup store is missing" }
        guard !self.view.isQuorate else { return nil }
        if self.view.members.allSatisfy({ $0.process?.data != .present }) { return "no member has data" }
        // Its members may be starting, and a snapshot that has begun may only have made them slow.
        let loadingEnd = self.operation.map { $0.startedAt + Self.finalSnapshotTimeout + self.cluster.status.allowance.start }
        guard isOver, loadingEnd.map({ $0 < self.now }) == true, self.jobs[.snapshot] == nil else { return nil }
        return "the cluster had no quorum for five minutes"
    }

    private mutating func takeFinalSnapshot() -> RuleResult? {
        self.state.operation?.step = .snapshot
        if let refusal = self.spec.encryptionRefusal(self.status) {
            self.block(.delete, refusal, until: "spec.backup allows the final snapshot, or deletionPolicy is Retain or Delete")
            return self.wait("The final snapshot would be in plaintext.", for: Self.steadyInterval)
        }
        guard self.view.isQuorate else {
            self.block(
                .delete, "\(self.userRefusal ?? "no quorum"), so no final snapshot can be taken",
                until: "quorum is back, or deletionPolicy is Retain or Delete")
            return self.startMembers() ?? self.wait("Waiting for quorum to take the final snapshot.", for: .seconds(1))
        }
        // The members' data is deleted afterwards, so this must not come from one whose data differs.
        let differing = self.differing
        let sources = self.view.voters.filter { $0.isHealthy && !differing.contains($0) }
        guard let source = sources.first(where: { $0.name == self.view.leader }) ?? sources.first,
            let endpoint = source.endpoint, self.input.observed.holdsKubernetesData != nil
        else { return self.wait("No healthy member has the majority's data.") }
        let next = Action.takeSnapshot(
            name: self.finalSnapshotName(at: self.now), labels: self.snapshotLabels(member: source.name), endpoint: endpoint)
        return self.act(self.jobs[.snapshot]?.action ?? next, why: "deletionPolicy is SnapshotThenDelete.")
    }

    // MARK: When nothing is done

    mutating func pause() -> RuleResult? {
        guard self.spec.paused else {
            if self.status.phase == .paused { self.state.phase = .running }
            return nil
        }
        self.state.phase = .paused
        self.acceptMemberList()
        self.block(
            .everything, "spec.paused is true",
            until: self.cluster.isOperatedWithKubectl ? "it is false" : self.cluster.howTo(.resume))
        return self.wait("The cluster is paused.", for: Self.steadyInterval)
    }

    private static let podsObservable = "Kubernetes lists the pods and PVCs"

    /// Waits while the machine cannot be read: an empty answer proves nothing.
    mutating func waitForObservation() -> RuleResult? {
        guard let failure = self.input.observed.runtimeFailure else { return nil }
        self.block(
            .everything, failure,
            until: self.runtime.choosesNodes ? Self.podsObservable : "the host's processes and directories can be read")
        return self.wait(failure, for: .seconds(1))
    }
}

extension RuleContext {
    /// The name of a final snapshot that begins at this time. It changes every minute: an interrupted upload keeps its name
    /// reserved in a bucket for a day, because its last request may still arrive.
    func finalSnapshotName(at time: Timestamp) -> String {
        let deletedAt = self.cluster.metadata.deletionTimestamp ?? time
        let minutes = max(0, (time - deletedAt).components.seconds / 60)
        return DerivedName.name(self.name, "final-\((deletedAt + .seconds(minutes * 60)).namePart)")
    }
}
