import Platform
import Resources

extension Maker {
    mutating func backupPolicy() -> BackupPolicyStatus {
        var policy = BackupPolicyStatus()
        policy.shared.id = self.text()
        policy.shared.origin = self.text()
        policy.shared.settings = [.init(field: self.text(), value: self.text(), revision: self.int(), host: self.text())]
        policy.declared = ["backup.schedule": self.text()]
        policy.isMigrating = self.pick([true, false])
        policy.retiredRecipients = [self.text()]
        policy.missingFiles = [self.text()]
        policy.problem = self.maybe { $0.pick(BackupPolicyStatus.Problem.allCases) }
        policy.message = self.text()
        return policy
    }

    mutating func pendingRemoval() -> PendingRemoval {
        var removal = PendingRemoval(copy: self.maybe { $0.text() }, cause: self.text())
        removal.id = self.maybe { $0.text() }
        removal.deadline = self.maybe { $0.time() }
        removal.snapshotCount = self.int()
        removal.walBefore = self.maybe { $0.time() }
        return removal
    }
}
