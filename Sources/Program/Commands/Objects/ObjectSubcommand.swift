internal import Backups
internal import Client
internal import KubernetesStorage
internal import ObjectRecovery
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes

/// A subcommand of `objects`. It describes a request, which runs in a controller or on files.
protocol ObjectSubcommand: ControllerCommand {
    var options: ObjectOptions { get }
    var connection: ConnectionOptions { get }
    /// Nil for a subcommand that needs a controller.
    var files: (ObjectFileOptions, IdentityOptions)? { get }
    var request: ObjectRequest { get }
}

extension ObjectSubcommand {
    var files: (ObjectFileOptions, IdentityOptions)? { nil }
    var server: ServerOptions { self.connection.serverOptions(namespace: self.options.clusterNamespace) }

    mutating func run() async throws {
        // Not in `validate`, which runs before unknown options are reported, and sees their values as arguments.
        if let problem = self.request.problem { throw CommandError(.usage, problem) }
        guard let (files, keyring) = self.files, !files.from.isEmpty else { return try await self.runWithController() }
        let access = try keyring.open()
        let (disk, output) = (access.disk, Output.standard())
        let scratch = try ScratchDirectory.make(prefix: "quorate-objects-", for: "a copy of the database")
        defer { try? RealDisk().removeTree(scratch) }
        var sources = HistoryInput(files.from.map(access.path))
        sources.sourceClusterName = try self.options.clusterName ?? access.ownCluster(in: files.from.map(access.path))
        sources.options.timeline = files.timeline
        let stored = try sources.paths.flatMap { try access.encryptionConfigurations(in: $0, of: sources.sourceClusterName) }
        sources.decryption = ObjectEncryption(current: EncryptionConfiguration(), earlier: stored)?.history
        var notes: [ObjectEvent] = []
        defer { for note in notes { try? self.print(note, to: output) } }
        let events = try output.run { progress throws(RecoveryError) in
            let history = try HistoryReader(sources, scratch: "\(scratch)/state", disk: disk, progress: progress)
            let reader = ObjectHistoryReader(self.request, history: history)
            defer { notes = reader.notes }
            return try reader.read()
        }
        for event in events { try self.print(event, to: output) }
        try self.finish(events.last, nil, cluster: "")
    }

    func run(in context: Context) async throws {
        let (request, cluster) = (self.request, try await self.cluster(in: context))
        // Not `context.print`, which rewrites commands in the text.
        let output = Output(terminal: context.terminal, write: context.write, note: context.note)
        var progress = Progress(context: context, title: cluster)
        var shownAt = context.clock.uptime()
        var plan: ObjectPlan?
        var last: ObjectEvent?
        let path = context.client.path(EtcdCluster.plural, cluster, "objects")
        func receive(_ line: [UInt8]) throws -> Bool {
            guard let event = ObjectJSON.decode(ObjectEvent.self, line) else {
                throw CommandError(.failed, "the controller's response cannot be read; use the same version as the controller")
            }
            if case .progress(let phase, let done, let total) = event, context.clock.uptime() - shownAt >= .seconds(2) {
                shownAt = context.clock.uptime()
                progress.show(phase, total > 0 ? "\(min(4, Int128(done) * 4 / Int128(total)) * 25) %" : "")
            }
            if case .plan(let report) = event { plan = report }
            last = event
            try self.print(event, to: output)
            return true
        }
        try await context.client.follow(path, body: ObjectJSON.encode(request), receive: receive)
        try self.finish(last, plan, cluster: "\(context.client.namespace ?? "default")/\(cluster)")
    }

    private func cluster(in context: Context) async throws -> String {
        if let name = self.options.clusterName { return name }
        let names = try await context.client.list(EtcdCluster.self).items.map(\.metadata.name)
        guard names.count != 1 else { return names[0] }
        var everywhere = context.client
        everywhere.namespace = nil
        let all = try await everywhere.list(EtcdCluster.self).items.map { "\($0.metadata.namespace)/\($0.metadata.name)" }
        throw CommandError(
            .usage, all.isEmpty ? "the controller has no cluster" : "add --cluster with one of: \(all.joined(separator: ", "))")
    }

    private func print(_ event: ObjectEvent, to output: Output) throws(CommandError) {
        func print(json: [UInt8]) throws(CommandError) {
            let node: Node
            do { node = try Node.read(json: json, limits: .storedObject) } catch {
                throw CommandError(.failed, "\(error)")
            }
            if self.options.output == .json { output.print(node) } else { output.write("---\n" + node.yaml()) }
        }
        func print(_ report: some Encodable, _ lines: [String]) throws(CommandError) {
            if self.options.output == nil { output.print(lines) } else { try print(json: ObjectJSON.encode(report)) }
        }
        let view = ObjectsView(request: self.request, style: output.terminal.style)
        switch event {
        case .progress, .failure: break
        case .note(let text): output.note("note: \(text)\n")
        case .object(let json): try print(json: Array(json.utf8))
        case .changes(let report): try print(report, view.lines(report) { self.undoCommand(for: $0) })
        case .history(let report): try print(report, view.lines(report))
        case .usage(let report): try print(report, view.lines(report))
        case .list(let report): try print(report, view.lines(report))
        case .reindexed(let count): try print(["rebuilt": count], ["Rebuilt \(Human.count(count, "key list"))."])
        case .records(let report): try print(report, view.lines(report))
        case .plan(let report) where self.options.output == .patch: output.write(PatchScript(report).text)
        case .plan(let report): try print(report, view.lines(report))
        case .result(let report):
            let undo = report.record.map { ["", "To undo these writes:  \(self.undoCommand(["--record", $0]))"] } ?? []
            try print(report, undo + view.lines(report))
        }
    }

    /// Derives the exit status from the last event.
    private func finish(_ last: ObjectEvent?, _ plan: ObjectPlan?, cluster: String) throws(CommandError) {
        let approval = plan.map { self.approval(of: $0, cluster: cluster) } ?? ""
        let retry = plan != nil && self.request.isApproved ? "\nTo try the plan above again:  \(approval)" : ""
        switch last {
        case .changes?, .history?, .object?, .usage?, .list?, .reindexed?, .records?: return
        case .failure(let message, let isRefusal)?: throw CommandError(isRefusal ? .unsafe : .failed, message + retry)
        case .result(let result)?:
            guard result.lost.isEmpty else {
                throw CommandError(.failed, "\(Human.count(result.lost.count, "object")) not recovered" + retry)
            }
        case .plan(let plan)? where !plan.hasEffect:
            let isEmpty = plan.objects.isEmpty
            throw CommandError(
                .failed,
                isEmpty
                    ? "nothing that matches was deleted or edited in this period"
                    : "nothing can be recovered, for the reasons above")
        case .plan(let plan)? where self.options.output == .patch:
            let count = PatchScript(plan).omittedCount
            if count > 0 {
                throw CommandError(.failed, "the commands leave out \(Human.count(count, "object")); see the comments")
            }
        case .plan(let plan)? where !self.request.isApproved:
            if plan.writeCount > 0 { throw CommandError.preview("Nothing was written. To approve:  \(approval)") }
        default:
            let effect = self.request.isApproved ? ", possibly after some writes" : ""
            throw CommandError(.failed, "the connection to the controller was lost" + effect + retry)
        }
    }

    /// The command that previews the undo of a burst of deletions.
    private func undoCommand(for burst: ChangeReport.Burst) -> String {
        let period = burst.period
        var request = self.request
        request.excluded = (request.excluded ?? []) + (burst.excluded ?? [])
        // Revisions mean those of the current timeline, and a period that has an end may be in an earlier one.
        let times = [period.firstTime, period.lastTime].compactMap { $0.flatMap { Timestamp(rfc3339: $0) } }
        request.since = times.first.map { $0 - .seconds(1) }
        request.until = request.until == nil ? nil : times.dropFirst().first
        request.isDeletedOnly = true
        return self.undoCommand(Self.words(selecting: request, period))
    }

    private func undoCommand(_ selection: [String]) -> String {
        var words = ["objects", "undo"] + selection
        if let cluster = self.options.cluster { words += ["--cluster", cluster] }
        if self.options.etcdPrefix != KeyLayout.defaultPrefix { words += ["--etcd-prefix", self.options.etcdPrefix] }
        return self.command(words)
    }

    private static func words(selecting request: ObjectRequest, _ period: ReportedPeriod) -> [String] {
        var words = [request.resource].compactMap(\.self) + (request.isDeletedOnly ? ["--deleted"] : [])
        for (flag, value) in [("-n", request.namespace), ("-l", request.selector), ("--release", request.release)] {
            if let value { words += [flag, value] }
        }
        words += (request.excluded ?? []).flatMap { ["--exclude", $0] }
        if let record = request.record { return words + ["--record", record] }
        if request.removesCreated == true { words.append("--remove-created") }
        if let since = request.since, let until = request.until, until < SystemClock().now() {
            return words + ["--since", since.rfc3339, "--until", until.rfc3339]
        }
        return words + ["--since-revision", "\(period.firstRevision)", "--until-revision", "\(period.lastRevision)"]
    }

    private func command(_ words: [String]) -> String {
        "\(self.connection.serverOptions(namespace: nil).caller().start) \(shellCommand(words))"
    }

    /// The command that carries out a plan.
    private func approval(of plan: ObjectPlan, cluster: String) -> String {
        let (request, defaults) = (self.request, ObjectRequest(self.request.verb))
        let objects = [plan.object].compactMap(\.self) + (plan.moreObjects ?? [])
        var words = ["objects", request.verb.rawValue] + objects.map { "\($0.resource)/\($0.name)" }
        if let namespace = objects.map(\.namespace).first(where: { !$0.isEmpty }) { words += ["-n", namespace] }
        words += plan.period.map { Self.words(selecting: request, $0) } ?? []
        words += ["--cluster", cluster]
        // A time can be in an earlier timeline, whose revisions mean something else.
        if plan.period == nil {
            words += request.time.map { ["--to-time", $0.rfc3339] } ?? ["--to-revision", "\(plan.revision)"]
        }
        if request.etcdPrefix != defaults.etcdPrefix { words += ["--etcd-prefix", request.etcdPrefix] }
        if request.settleSeconds != defaults.settleSeconds { words += ["--settle", "\(request.settleSeconds)s"] }
        if request.includesEncrypted { words.append("--with-encrypted") }
        if request.allowsUnusedKey { words.append("--allow-unused-key") }
        words += (request.skippedChecks ?? []).flatMap { ["--skip-check", $0] }
        return self.command(words + ["--approve", "--plan", plan.id])
    }
}
