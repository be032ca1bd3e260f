internal import ArgumentParser
internal import Client
internal import KubernetesStorage
internal import Platform
internal import Resources

/// `restore NAME --prefix PREFIX`: deleted keys come back into the running cluster, and nothing else changes.
struct UndeleteOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Restore only the missing keys with this prefix, into the running cluster.",
            discussion: """
                Existing keys are not changed. \"\" means all keys.
                """, valueName: "prefix"))
    var prefix: String?

    @Option(name: .long, help: ArgumentHelp("With --prefix: skip keys that were deleted after this revision.", valueName: "n"))
    var deletedUntil: Int64?

    @Flag(name: .long, help: "With --prefix: also restore keys whose lease has expired, without a lease.")
    var endedLeases = false

    @Flag(name: .long, help: "With --prefix: the same as --skip-check encryption.")
    var allowUnusedKey = false

    @OptionGroup var checks: ObjectCheckOptions

    var skippedChecks: [String] { self.checks.skipCheck + (self.allowUnusedKey ? [ObjectCheck.encryptionName] : []) }
    var isGiven: Bool { self.prefix != nil }

    func validate() throws {
        guard self.isGiven || (self.deletedUntil == nil && !self.endedLeases) else {
            throw ValidationError("--deleted-until and --ended-leases require --prefix.")
        }
        guard self.isGiven || self.skippedChecks.isEmpty else {
            throw ValidationError("--skip-check and --allow-unused-key require --prefix.")
        }
        if let deletedUntil, deletedUntil < 1 { throw ValidationError("--deleted-until must be at least 1.") }
    }
}

/// Requests the list of missing keys, shows it, and restores them after approval.
struct UndeleteCommand {
    let options: UndeleteOptions
    let cluster: String
    /// As given on the command line.
    let from: String?
    let moment: RestoreTargetOptions
    let isApproved: Bool
    let server: ServerOptions
    /// The ID of the list that a preview showed.
    let plan: String?
    let format: DocumentFormat?

    private var order: UndeleteRequest {
        var order = UndeleteRequest(
            prefix: self.options.prefix ?? "", target: self.moment.target, from: self.from.map(RestoreSource.uri))
        order.takesEndedLeases = self.options.endedLeases
        order.deletedUntil = self.options.deletedUntil
        order.skippedChecks = self.options.skippedChecks
        order.isApproved = self.isApproved
        order.list = self.plan
        return order
    }

    func run(in context: Context) async throws {
        var (keys, progress) = ([UndeleteKey](), Progress(context: context, title: self.cluster))
        var findings: UndeleteFindings?
        var result: UndeleteResult?
        var failure: UndeleteFailure?
        var heldBack = 0
        if self.isApproved, self.plan == nil, let moment = self.moment.toTime, let ago = moment.ago {
            context.note("\(Human.age(ago.duration)) ago is \(moment.time.rfc3339).\n")
        }
        // With `-o`, the controller's events are printed as one document instead of the text.
        var events: [Node] = []
        let write = context.write
        defer { if let format { write(format.text(of: .mapping(["events": .sequence(events)]))) } }
        var context = context
        if self.format != nil { context.write = { _ in } }
        try await context.client.undelete(self.order, in: self.cluster) { news in
            if self.format != nil, news.progress == nil { events.append(news.document) }
            if let key = news.key { keys.append(key) }
            if let step = news.progress { progress.show(step.phase, UndeleteView.share(step)) }
            if let note = news.note { progress.show("Waiting", note) }
            if let found = news.findings {
                findings = found
                heldBack = keys.count { $0.fate == .failed }
                context.print(UndeleteView.list(keys, found, in: self.order, style: context.terminal.style))
                keys = []
            }
            (result, failure) = (news.result ?? result, news.failure ?? failure)
        }
        if let result, let findings { return try self.report(result, keys, findings, in: context) }
        if let failure {
            let hint = findings.map { "\nTo write the keys of this list:  \(self.approval(of: $0.list))" } ?? ""
            throw CommandError(failure.isRefusal ? .unsafe : .failed, failure.message + (failure.isRefusal ? hint : ""))
        }
        if findings?.list.isEmpty == true {
            guard heldBack > 0 else { return }
            throw CommandError(.failed, "\(Human.count(heldBack, "key")) held back for the reasons above; nothing was written")
        }
        guard let findings, !self.isApproved else {
            let advice =
                self.isApproved ? "run the same command to restore the keys that are still missing" : "nothing was written"
            throw CommandError(.failed, "the connection to the controller was lost; \(advice)")
        }
        throw CommandError.preview("Nothing was written. To write these keys:  \(self.approval(of: findings.list))")
    }

    private func report(
        _ result: UndeleteResult, _ keys: [UndeleteKey], _ findings: UndeleteFindings, in context: Context
    ) throws(CommandError) {
        context.print(UndeleteView.report(result, keys, style: context.terminal.style))
        guard result.failed + result.untried > 0 else { return }
        let reason = result.stopped.map { ": \($0)" } ?? ", for the reasons above"
        throw CommandError(
            .failed,
            "\(Human.count(Int(result.failed + result.untried), "key")) not written\(reason)\nThe keys that were "
                + "restored are kept. To continue, run the same command without --plan.")
    }

    /// The command that writes exactly what was shown.
    private func approval(of list: String) -> String {
        var words = ["quorate", "restore", self.cluster, "--prefix", self.options.prefix ?? ""]
        if let from { words += ["--from", from] }
        if let revision = self.moment.toRevision { words += ["--to-revision", String(revision)] }
        if let moment = self.moment.toTime { words += ["--to-time", moment.time.rfc3339] }
        if let key = self.moment.beforeDelete { words += ["--before-delete", key] }
        if let until = self.options.deletedUntil { words += ["--deleted-until", String(until)] }
        if self.options.endedLeases { words.append("--ended-leases") }
        words += self.options.skippedChecks.flatMap { ["--skip-check", $0] }
        return shellCommand(words + ["--approve", "--plan", list])
    }
}
