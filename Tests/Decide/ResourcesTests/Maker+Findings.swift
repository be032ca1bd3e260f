import Resources

extension Maker {
    mutating func finding() -> BackupFinding {
        var finding = BackupFinding(self.pick(Severity.allCases), ConditionReason(self.text()), self.text())
        finding.condition = self.maybe { $0.text() }
        finding.copy = self.maybe { $0.text() }
        finding.preventsRestore = self.pick([false, true])
        return finding
    }
}
