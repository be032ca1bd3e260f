internal import ClusterState
internal import Resources

// A member that refuses the controller is running, and the fault may be the controller's. So it is neither restarted nor
// replaced, and its cluster is not restored. Only a voter that cannot check any login counts as unhealthy: see `Absences`.

extension SecurityRules {
    /// Keeps a cluster that runs from being taken for a lost one, because it does not let the controller in.
    mutating func waitForAccess() -> RuleResult? {
        guard !self.view.isQuorate else { return nil }
        let serving = self.view.voters.first { $0.reachesQuorum && $0.refusal != nil }.flatMap { member in
            member.refusal.map { (member: member.name, refusal: $0) }
        }
        guard let (member, refusal) = serving ?? self.withheld else { return nil }
        self.block("Everything but starting members", "\(member): \(refusal.message)", until: self.remedy(for: refusal))
        return self.wait("\(member) responds, but the controller cannot read its status: \(refusal.message).", for: .seconds(1))
    }

    private func remedy(for refusal: MemberRefusal) -> String {
        switch refusal {
        case .certificates:
            self.certificateProblem?.message ?? "both sides accept each other's certificates from spec.tls"
        case .user where self.userRefusal == nil: "the members have a quorum: check the network between their peer URLs"
        case .user: self.userRemedy
        case .stranger: "no other program listens on that port"
        }
    }
}

extension RuleContext {
    /// What etcd says to a controller that is none of its users; nil where it has no users, or nobody could be asked.
    var userRefusal: String? {
        self.input.observed.userRefusal ?? self.input.observed.probes.first(where: \.rejectsCredentials)?.failure
    }

    /// Why it cannot be seen whether there is a quorum: so many members refuse the controller that there may well be one.
    var withheld: (member: String, refusal: MemberRefusal)? {
        if !self.view.isQuorate, let leader = self.view.leader, let message = self.input.observed.userRefusal {
            return (leader, .user(message))
        }
        guard !self.view.isServing, let member = self.view.voters.first(where: { $0.refusal != nil }),
            let refusal = member.refusal
        else { return nil }
        let following = self.view.voters.count(where: \.mayFollow)
        return following >= ClusterView.quorum(of: self.view.voters.count) ? (member.name, refusal) : nil
    }

    /// The certificate that the controller issues to itself is root's, who may do everything.
    var userRemedy: String {
        guard self.mode.runsMembers else {
            return "the user and password, or the certificate, are correct and have the root role"
        }
        if let auth = self.spec.auth { return "\(auth.place) holds the root password" }
        guard let tls = self.spec.tls else { return "spec.auth provides the root password" }
        guard let files = tls.client else {
            return "every member uses TLS, so that the controller can authenticate as root with its certificate"
        }
        return "the user in the common name of \(files.certFile) has the root role"
    }
}
