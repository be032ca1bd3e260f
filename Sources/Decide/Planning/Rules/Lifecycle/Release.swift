internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Ends the care for a cluster whose owner ordered that. Nothing is stopped, and all data stays: `deletionPolicy` is for
    /// clusters that are deleted.
    mutating func letGo() -> RuleResult? {
        guard self.cluster.metadata.deletionTimestamp == nil, ReleaseRequest.isGiven(to: self.cluster.metadata) else {
            return nil
        }
        if !self.runtime.allowsUnmanagedMembers {
            self.block(.release, "members in pods cannot start without the operator", until: "the request is withdrawn")
            return nil
        }
        // What has begun would stay half done: it goes on to its end first.
        if let operation = self.operation {
            self.block(
                .release, "\(operation.type.rawValue) is in progress: \(operation.intent)", until: "it completes",
                isTransient: true)
            return nil
        }
        if self.isAdopting {
            self.block(.release, "it is still being adopted", until: "its old members have been removed or adopted")
            return nil
        }
        if let failure = self.input.observed.runtimeFailure {
            self.block(.release, failure, until: "the host's processes can be listed")
            return nil
        }
        if self.issuesCertificates, self.input.observed.authorities == nil {
            self.block(.release, "its CAs cannot be read to renew the members' certificates", until: "they can be read")
            return nil
        }
        if let action = self.lastingCertificates {
            return self.act(action, why: "Nobody renews the members' certificates after the release.")
        }
        return self.act(.forget, why: "The cluster was released. Its members keep running.")
    }

    /// Makes the members' issued certificates last as long as their CA, whose key stays with the controller. Nil if they do.
    private var lastingCertificates: Action? {
        guard self.issuesCertificates,
            let signer = self.input.observed.authorities?.last(where: { $0.signsSince != nil && $0.ends > self.now })
        else { return nil }
        let members = self.places.filter { member in
            !member.isUnreachable && member.process?.certificates.map { $0.ends.seconds < signer.ends.seconds } == true
        }
        return members.isEmpty ? nil : .issueCertificates(members: members.map(\.name), ends: signer.ends)
    }
}
