/// Lets a restore continue without the part of a surviving member's data that has made it fail, and records what was left out.
struct SurvivorFallback {
    private var skipped: [SkippedSurvivor] = []
    private var notes: [String] = []
    /// The survivors whose database is no longer among the sources.
    private var logOnly: [HistorySource: String] = [:]

    /// - Returns: False if no survivor has caused the error, or the restore cannot do without it.
    mutating func reduce(_ input: inout HistoryInput, after error: RecoveryError) -> Bool {
        for (place, source) in input.sources.enumerated() {
            guard case .survivor(let path, let isRequired) = source else { continue }
            if error.code == .disk, !isRequired, error.isAbout(self.logOnly[source] ?? path) {
                guard input.paths.count > 1 || input.backups?.snapshots.isEmpty == false else { return false }
                input.sources.remove(at: place)
                self.skipped.append(SkippedSurvivor(path: self.logOnly[source] ?? path, cause: "\(error)"))
                return true
            }
            if error.code == .damaged, input.sources.count > 1, error.isAbout("\(path)/member/snap") {
                input.sources[place] = .survivor("\(path)/member/wal", isRequired: isRequired)
                self.logOnly[input.sources[place]] = path
                self.notes.append("\(error); only that member's WAL is used")
                return true
            }
        }
        return false
    }

    func describe(in report: inout RestoreReport) {
        report.skippedSurvivors = self.skipped
        report.notes += self.notes
        for survivor in self.skipped { report.omit(survivor.note) }
    }
}

extension RecoveryError {
    fileprivate func isAbout(_ directory: String) -> Bool { "\(self.file)/".hasPrefix("\(directory)/") }
}
