internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// What there is to say of members' claims and their storage classes, in pods.

extension Conditions {
    /// There only while a storage class is such that people regret it. The cluster is well all the same, so it is True.
    func storageAdvised() -> Condition? {
        guard self.builder.knowsStorageClasses else {
            // A class treats volumes alike for as long as it is there.
            return self.builder.runtime.usesVolumeClaims ? self.builder.knownStorageAdvice : nil
        }
        return self.builder.storageAdvice.map { self.make(.storageAdvised, .true, $0.reason, $0.message) }
    }
}

extension MembershipRules {
    /// Tells of claims that do not become what the spec asks for, and once of storage classes that people regret.
    mutating func reportVolumes() {
        if let failure = self.input.observed.volumes?.clientServiceFailure {
            self.block("Update the client Service", failure, until: "Kubernetes accepts spec.runtime.kubernetes.clientService")
        }
        if let failure = self.input.observed.volumes?.metadataFailure {
            self.block(
                "Update labels and annotations", failure, until: "Kubernetes accepts spec.runtime.kubernetes.additionalMetadata"
            )
        }
        self.reportPendingContainers()
        for request in WaitingClaim.Request.allCases {
            guard let refusal = self.refusal(of: request) else { continue }
            if !self.cluster.status.blocked.contains(where: { $0.action == request.rawValue && !$0.goesOnByItself }) {
                self.event("ClaimRefused", "\(refusal.reason). It continues when: \(refusal.until)", .warning)
            }
            self.block(request.rawValue, refusal.reason, until: refusal.until)
        }
        if self.sizeRefusal == nil, let claim = self.input.observed.volumes?.resizing.first {
            self.block(claim.wish.rawValue, claim.reason, until: claim.remedy, isTransient: true)
        }
        if self.knowsStorageClasses, self.knownStorageAdvice == nil, let advice = self.storageAdvice {
            self.event(advice.reason.rawValue, advice.message, .warning)
        }
    }
}

extension RuleContext {
    fileprivate var knowsStorageClasses: Bool { self.input.observed.volumes?.classes != nil }

    fileprivate var knownStorageAdvice: Condition? {
        self.cluster.status.conditions[.storageAdvised]
    }

    /// Why claims do not have the size that the spec wants.
    var sizeRefusal: (reason: String, until: String)? { self.refusal(of: .size) }

    /// What the first claim waits for, and which others do.
    private func refusal(of request: WaitingClaim.Request) -> (reason: String, until: String)? {
        let claims = (self.input.observed.volumes?.waiting ?? []).filter { $0.wish == request }
        guard let first = claims.first else { return nil }
        let others = claims.dropFirst().map(\.name).joined(separator: ", ")
        return (others.isEmpty ? first.reason : "\(first.reason) (also \(others))", first.remedy)
    }

    /// What is to be said of the claims' storage classes; nil where there is nothing.
    fileprivate var storageAdvice: (reason: ConditionReason, message: String)? {
        let classes = self.input.observed.volumes?.classes ?? []
        if self.spec.deletionPolicy == .retain, let found = classes.first(where: \.deletesVolumes) {
            return (
                "VolumesGoWithClaims",
                "deletionPolicy Retain keeps the PVCs when the cluster is deleted. But deleting a PVC or the "
                    + "namespace deletes the data, because the storage class \(found.name) has reclaimPolicy Delete. To "
                    + "keep the volumes even then: kubectl patch pv NAME -p "
                    + "'{\"spec\":{\"persistentVolumeReclaimPolicy\":\"Retain\"}}'"
            )
        }
        if self.spec.replicas > 1, let found = classes.first(where: \.ignoresZones) {
            return (
                "VolumesIgnoreZones",
                "The storage class \(found.name) has volumeBindingMode Immediate: volumes are provisioned before "
                    + "pods are scheduled, so members may share a zone or be unschedulable. Set a class with "
                    + "WaitForFirstConsumer in spec.runtime.kubernetes.storage.class. The members are then replaced."
            )
        }
        return nil
    }
}
