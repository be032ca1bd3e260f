internal import ArgumentParser
internal import Client
internal import EtcdWire
internal import Platform
internal import Resources

struct Adopt: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt", abstract: "Adopt a running etcd cluster, without downtime.",
        discussion: """
            Without --approve, the command changes nothing and exits with code 3. It prints the state of the cluster, what \
            else may manage or use it, a matching spec, and the controller's steps with their fault tolerance.

            With --approve, it inspects the cluster again and stores that spec. The controller then replaces one member at a \
            time: a new member joins as a learner, catches up and is promoted, and an old one is removed, the leader last. The \
            old data is left in place.

            The cluster keeps running etcd, with as many members on as many hosts. A controller or agent that runs as root \
            keeps the Unix user of the old member on its host.

            With --keep-last-member, the old member at the first endpoint stays. Give the clients the new endpoints, then run \
            `quorate adopt NAME --finish`.

            `quorate pause NAME` stops the adoption between two steps. Until the first old member is removed, `quorate delete \
            ec NAME` removes the new members again.

            With --in-place, the members are kept. Their processes keep running, and the controller performs their next \
            restart.

            --cacert, --cert, --key and --user are for the etcd cluster, as in etcdctl. The controller reads these files too, \
            and needs them until the last old member is removed.

            Examples:
              quorate adopt orders --endpoints http://10.0.0.5:2379
              quorate adopt orders --endpoints https://10.0.0.5:2379 --cacert ca.crt \\
                --cert client.crt --key client.key --authority-key ca.key \\
                --keep-last-member --approve
              quorate adopt orders --finish
              quorate adopt orders --endpoints http://127.0.0.1:2379 --in-place
              quorate adopt orders --endpoints http://127.0.0.1:2379 -o yaml > orders.yaml
            """)

    enum Form: String, ExpressibleByArgument, CaseIterable {
        case yaml
    }

    @Argument(help: "The name to give the cluster.", transform: clusterName)
    var name: String

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Comma-separated client URLs of its members; one is enough. With --in-place, the default is the "
                + "members on this host.", valueName: "urls"))
    var endpoints: [String] = []

    @Flag(name: .approveOrYes, help: "Store the spec, which starts the adoption.")
    var approve = false

    @Flag(exclusivity: .chooseLast, help: "With --approve: wait until the adoption is complete.")
    var waiting = WaitFlag.noWait

    @Flag(name: .long, help: "Keep the existing processes and their data in place.")
    var inPlace = false

    @Flag(name: .long, help: "Keep the old member at the first endpoint until --finish, so that clients can move.")
    var keepLastMember = false

    @Flag(name: .long, help: "Remove the old member that was kept, unless clients are connected to it.")
    var finish = false

    @Flag(name: .long, help: "With --approve or --finish, remove the last old member even if it has clients.")
    var force = false

    @Option(name: .shortAndLong, help: ArgumentHelp("Print only the spec.", valueName: "yaml"))
    var output: Form?

    @OptionGroup(title: "Placement and engine of new members") var place: AdoptRuntimeOptions
    @OptionGroup(title: "Access to the etcd cluster") var access: AdoptAccessOptions
    @OptionGroup(title: "The controller") var controller: AdoptServerOptions

    var server: ServerOptions { self.controller.options }

    func validate() throws {
        guard [self.inPlace, self.keepLastMember, self.finish].count(where: \.self) < 2 else {
            throw ValidationError("Give only one of --in-place, --keep-last-member and --finish.")
        }
        guard !self.finish || self.output == nil else { throw ValidationError("--finish cannot be combined with -o.") }
        guard !self.force || self.finish || self.approve else {
            throw ValidationError("--force requires --finish or --approve.")
        }
        guard self.inPlace || self.finish || !self.urls.isEmpty else {
            throw ValidationError("Give the client URL of a member: --endpoints http://10.0.0.5:2379")
        }
        for url in self.urls {
            let port = HostAndPort.split(url).port.flatMap { Int($0.prefix { $0 != "/" }) }
            guard port != nil, url.hasPrefix("http://") || url.hasPrefix("https://") else {
                throw ValidationError("\(quoted(url)) is not a client URL such as http://10.0.0.5:2379.")
            }
        }
        guard !self.inPlace || self.place.engine == nil else {
            throw ValidationError("--in-place keeps the existing etcd processes, so it cannot be combined with --engine.")
        }
        guard self.waiting == .noWait || !self.keepLastMember else {
            throw ValidationError("With --keep-last-member the adoption ends only at --finish: remove --wait.")
        }
        guard !self.approve || self.output == nil else {
            throw ValidationError("-o only prints the spec, so it cannot be combined with --approve.")
        }
        guard !self.server.meansOperator else {
            throw ValidationError(
                "This command needs a controller on a host: give --server. On Kubernetes, apply a spec with bootstrap.adopt.")
        }
    }

    private var urls: [String] {
        self.endpoints.flatMap { $0.split(separator: ",") }.map { url in
            var url = url.drop { $0 == " " }
            while let last = url.last, last == "/" || last == " " { url = url.dropLast() }
            return String(url)
        }
    }

    func run(in context: Context) async throws {
        if self.finish { return try await self.finishAdoption(in: context) }
        let identity = try self.access.files.map { files throws(CommandError) in
            try ClientIdentity(files) { context.note("warning: \($0)\n") }
        }
        var credentials = identity?.credentials
        if let login = try self.access.login(of: self.name) {
            if credentials == nil { credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil) }
            credentials?.user = login
        }
        try await AdoptionSurvey.with(cluster: self.name, as: credentials) { try await self.run(in: context, $0) }
    }

    private func finishAdoption(in context: Context) async throws {
        // The controller lists connections every five seconds, so the present status may lack a client that has just connected.
        for second in 0...(self.force ? 0 : 10) {
            if second == 1 { context.note("Checking for 10 s that no client is connected to the old member.\n") }
            if second > 0 { try await context.clock.sleep(for: .seconds(1)) }
            let cluster = try await context.client.get(EtcdCluster.self, self.name)
            try AdoptionApproval.checkFinish(of: cluster, isForced: self.force)
        }
        let patch = #"{"spec":{"bootstrap":{"adopt":{"keepLastMember":false}}}}"#
        let cluster = try await context.client.patch(EtcdCluster.self, self.name, patch)
        context.print("\(cluster.reference): the last old member will be removed")
    }

    // MARK: With what the survey sees

    func run(in context: Context, _ survey: AdoptionSurvey) async throws {
        let old = try await survey.look(at: self.urls.isEmpty ? survey.localEndpoints() : self.urls)
        var request = try self.wish(in: context)
        request.place = request.place ?? AdoptionRequest.place(beside: old)
        var cluster = request.cluster(for: old, isApproved: true)
        if self.output == .yaml { return context.write(AdoptionView.spec(cluster)) }
        let present = try await self.present(old, in: context)
        if let present {
            cluster = present
            request.keepsLastMember = self.keepLastMember || present.spec.bootstrap?.adopt?.keepLastMember == true
            cluster.spec.bootstrap?.adopt?.clusterID = old.id
            cluster.spec.bootstrap?.adopt?.keepLastMember = request.keepsLastMember
        }
        let findings = AdoptionFinding.all(of: old, for: request)
        guard self.approve else {
            context.print(AdoptionView.report(old, findings, style: context.terminal.style))
            return try await self.propose(cluster, findings.filter(\.isObstacle), in: context)
        }
        try AdoptionApproval.check(findings)
        let plan = try await context.client.plan(cluster)
        try AdoptionApproval.check(AdoptionApproval.blockers(in: plan))
        if !self.force { try AdoptionApproval.checkClients(of: old, for: cluster) }
        // Only the controller knows the hosts and the Unix user that the members will have.
        context.note("\(plan.summary)\n")
        for finding in findings { context.note("warning: \(finding.text)\n  \(finding.remedy)\n") }
        if present == nil {
            let stored = try await context.client.create(cluster)
            context.print("\(stored.reference) created")
        } else {
            // Its owner wrote the spec, and the approval was all that it lacked.
            let keep = self.keepLastMember ? #","keepLastMember":true"# : ""
            let patch = #"{"spec":{"bootstrap":{"adopt":{"clusterID":"\#(old.id)"\#(keep)}}}}"#
            context.print("\(try await context.client.patch(EtcdCluster.self, self.name, patch).reference) approved")
        }
        context.note(Self.outlook(self.name))
        if request.keepsLastMember { context.note("Once the clients have moved:    quorate adopt \(self.name) --finish\n") }
        if self.waiting == .wait { try await context.waitUntilReady(self.name, timeout: nil) }
    }

    private func wish(in context: Context) throws(CommandError) -> AdoptionRequest {
        var wish = AdoptionRequest(name: self.name, namespace: context.client.namespace ?? "default")
        wish.place = self.place.place
        wish.engine = self.place.engine
        wish.isInPlace = self.inPlace
        wish.keepsLastMember = self.keepLastMember
        wish.client = self.access.client
        wish.authority = self.access.authority
        wish.passwordFile = self.access.passwordFile.map { absolutePath($0) }
        return wish
    }

    /// A cluster of this name that waits for the approval.
    /// - Throws: `CommandError` where the name is another cluster's, or it was approved before.
    private func present(_ old: OldCluster, in context: Context) async throws -> EtcdCluster? {
        guard let cluster = try await context.client.find(EtcdCluster.self, self.name) else { return nil }
        guard let adopt = cluster.spec.bootstrap?.adopt, cluster.metadata.deletionTimestamp == nil else {
            throw CommandError(.usage, "a cluster named \(self.name) already exists: choose another name")
        }
        guard adopt.clusterID == nil else {
            let state = adopt.clusterID == old.id ? "this adoption was already approved" : "it is for another cluster"
            throw CommandError(.unsafe, "\(cluster.reference): \(state). To see its state:  quorate describe \(self.name)")
        }
        return cluster
    }

    private func propose(_ cluster: EtcdCluster, _ obstacles: [AdoptionFinding], in context: Context) async throws {
        let style = context.terminal.style
        context.print(["", style.paint("Matching spec", .bold)])
        context.print(AdoptionView.spec(cluster).split(separator: "\n").map { "  \($0)" })
        let refusal = CommandError(.unsafe, "nothing was changed. Fix the problems above, then run the command again.")
        guard obstacles.isEmpty else { throw refusal }
        context.print("")
        do {
            let plan = try await context.client.plan(cluster)
            context.print(PlanView.lines(plan, of: self.name, now: context.now, style: style))
            guard AdoptionApproval.blockers(in: plan).isEmpty else { throw refusal }
        } catch let error as RefusedRequest {
            throw CommandError(.unsafe, "nothing was changed, and the controller would reject this spec: \(error.message)")
        }
        let flags = self.inPlace || self.keepLastMember ? "--approve" : "--approve --keep-last-member"
        throw CommandError.preview("Nothing was changed. To continue, run the same command with \(flags).")
    }

    private static func outlook(_ name: String) -> String {
        """
        To watch it:                    quorate get ec \(name) --watch
        To stop it between two steps:   quorate pause \(name)
        The endpoints for clients:      quorate endpoints \(name)

        """
    }
}
