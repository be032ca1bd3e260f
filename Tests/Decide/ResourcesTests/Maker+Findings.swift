import Resources

extension Maker {
    mutating func finding() -> BackupFinding {
        var finding = BackupFinding(self.pick(BackupFinding.Severity.allCases), self.text(), self.text())
        finding.condition = self.maybe { $0.text() }
        finding.copy = self.maybe { $0.text() }
        finding.preventsRestore = self.pick([false, true])
        return finding
    }
}
