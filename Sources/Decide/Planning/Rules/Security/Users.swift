internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// etcd's users, where the spec has `auth`. Without it they are left to people.

extension SecurityRules {
    /// Has etcd ask everybody for a user, and gives root the password that the spec names.
    mutating func keepUsers() -> RuleResult? {
        guard let auth = self.spec.auth, self.view.isQuorate, let root = self.input.observed.root else { return nil }
        if let failure = root.failure {
            self.block("Set the root password", failure, until: "\(auth.place) can be read and holds a password")
            return nil
        }
        switch (self.input.observed.isAuthEnabled, root.login) {
        case (false?, _): return self.enableAuthentication(auth)
        case (true?, .otherwise):
            return self.act(
                .changeRootPassword(via: self.view.endpoints),
                why: "The root password in etcd differs from the one in \(auth.place).",
                yielding: true)
        default: return nil
        }
    }

    /// Does not create a cluster that could not be given its root password: it would be open to everybody.
    mutating func waitForRootPassword() -> RuleResult? {
        guard let auth = self.spec.auth, let failure = self.input.observed.root?.failure else { return nil }
        self.block(.bootstrap, failure, until: "\(auth.place) can be read and holds a password")
        return self.wait("The cluster cannot be created without the root password: \(failure).", for: .seconds(1))
    }

    private mutating func enableAuthentication(_ auth: AuthSpec) -> RuleResult? {
        let what = "Enable authentication"
        // The members of a cluster that is to speak TLS get the password over that.
        if self.spec.tls != nil, self.view.endpoints.contains(where: { !$0.hasPrefix("https://") }) {
            self.block(what, "some members still use plaintext", until: "every member uses TLS", isTransient: true)
            return nil
        }
        // Before there were users, native members ended when authentication was enabled.
        let old = self.view.members.filter { $0.process?.engine == .native && self.runsOldProgram($0) == true }
        guard old.isEmpty else {
            self.block(
                what, "\(old.map(\.name).joined(separator: ", ")) run an older binary, which may not support authentication",
                until: "they are restarted: \(self.cluster.howTo(.restart))")
            return nil
        }
        return self.act(
            .enableAuthentication(via: self.view.endpoints),
            why: "spec.auth is set, and anyone can read and write until authentication is enabled. The root "
                + "password comes from \(auth.place).", yielding: true)
    }
}

extension RuleContext {
    /// Whether the cluster must not be reported as available, because it is to have users and is open to everybody. One that was
    /// available before it got `spec.auth` stays so.
    var awaitsAuthentication: Bool {
        self.spec.auth != nil && !self.isAdopting && self.input.observed.isAuthEnabled != true
            && !self.cluster.status.conditions.has(.available, .true)
    }

    /// What a restore means for those who log in afterwards: a sentence after a space, or nothing.
    func usersNote(of choice: RestoreChoice) -> String {
        guard choice.resolved.isAuthEnabled else { return "" }
        let isRoot = self.spec.auth != nil || self.spec.tls != nil
        return " Authentication is enabled in this data: users and passwords revert to what they were"
            + (self.spec.auth.map { ", except that root gets the password in \($0.place)" } ?? "")
            + (isRoot ? "." : ", and the restore does not finish until spec.auth provides the root password.")
    }
}
