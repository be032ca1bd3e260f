/// Makes errors and reports about a scratch database name the user's file that it was made of.
struct SourceAlias {
    /// The user's file.
    let path: String
    let database: String

    func named(_ text: String) -> String {
        var text = text[...]
        var named = ""
        while let range = text.firstRange(of: self.database) {
            named += text[..<range.lowerBound] + self.path
            text = text[range.upperBound...]
        }
        return named + text
    }

    func named(_ error: RecoveryError) -> RecoveryError {
        var error = error
        if error.file == self.database {
            // An offset is one in the database.
            error.file = self.path
            error.offset = nil
        }
        error.what = self.named(error.what)
        return error
    }

    func named(_ report: RestoreReport) -> RestoreReport {
        var report = report
        for index in report.parts.indices { report.parts[index].file = self.named(report.parts[index].file) }
        report.choices = report.choices.map(self.named)
        report.losses = report.losses.map(self.named)
        report.notes = report.notes.map(self.named)
        return report
    }
}
