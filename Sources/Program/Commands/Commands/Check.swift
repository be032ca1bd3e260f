internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Check: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check that backups are recent and verified, for cron or a monitoring agent.",
        discussion: """
            Prints one line for each finding. Exits with 1 if the newest restorable point or the last verification is too old, \
            if backups are failing, if a restore of the latest point would be refused, or if the backups, a copy or the \
            controller cannot be checked.

            A path with a slash, or a URI, is a backup store. That needs no controller and no identity, so cron on another host \
            can run it. It reads listings and timestamps; `quorate verify` reads everything.

            Examples:
              quorate check orders
              quorate check s3://backups/default/orders --max-age 15m
              quorate check ./backups/orders --max-verification-age 2d
              quorate check --spec orders.yaml --copy offsite
            """)

    @Argument(help: "A cluster's name, or a backup store as a path or URI. The default is the store of --spec.")
    var target: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The greatest age of the newest restorable point. The default is 5m with a WAL archive, and 26h without.",
            valueName: "duration"))
    var maxAge: TimeSpan?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The greatest age of the last verification; 0s checks none. The default is 8d if backups are verified.",
            valueName: "duration"))
    var maxVerificationAge: TimeSpan?

    @Option(name: .shortAndLong, help: .format)
    var output: DocumentFormat?

    @OptionGroup(title: "Reading a store") var keyring: IdentityOptions
    @OptionGroup var server: ServerOptions

    private var cluster: String? {
        if let target, case .cluster(let name)? = try? ClusterOrStore(target) { name } else { nil }
    }

    func validate() throws {
        if self.target == nil, self.keyring.spec == nil {
            throw ValidationError("Give a cluster's name, a backup store or --spec.")
        }
        if self.cluster != nil, self.keyring.isGiven {
            throw ValidationError("\(self.keyring.words[0]) is for a store. To name a directory, write ./\(self.target ?? "")")
        }
    }

    private func makeCheck(at now: Timestamp) -> BackupCheck {
        BackupCheck(now: now, maxAge: self.maxAge?.duration, maxVerificationAge: self.maxVerificationAge?.duration)
    }

    mutating func run() async throws {
        guard self.cluster == nil else { return try await self.runWithController() }
        let access = try self.keyring.open()
        var check = self.makeCheck(at: SystemClock().now())
        check.add(store: try Files.local(self.target ?? access.store ?? ""), access)
        Output.standard().print(check.lines, or: check.document, as: self.output)
        if check.hasFailed { throw CommandError.quietly(.failed) }
    }

    func run(in context: Context) async throws {
        let name = self.cluster ?? ""
        // The report comes from the controller itself. On Kubernetes, the object outlives it.
        let report = try await context.client.backups(of: name)
        var check = self.makeCheck(at: report.time)
        check.add(try await context.client.get(EtcdCluster.self, name), report)
        context.print(check.lines, or: check.document, as: self.output)
        if check.hasFailed { throw CommandError.quietly(.failed) }
    }
}
