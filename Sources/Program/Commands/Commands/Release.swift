internal import ArgumentParser
internal import Client
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

struct Release: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Stop managing a cluster, and leave it running as an ordinary etcd cluster.",
        discussion: """
            Without --approve, the command lists the members and what they will lose, changes nothing, and exits with code 3.

            With --approve, it writes a systemd unit and an environment file for each member on this host, prints how to \
            install them, and removes the cluster from the controller. No member is stopped and no data is touched, regardless \
            of deletionPolicy. A change that is in progress is completed first.

            Members on other hosts need units too. Run the command there with --units-only, which releases nothing. Then run \
            it here with --approve --elsewhere-done.

            The cluster's spec is written next to the units. To manage the cluster again, apply it with `quorate apply -f`.

            Examples:
              quorate release orders
              quorate release orders --directory ./units --approve
              quorate release orders --directory ./units --units-only --server HOST:7300
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Option(
        name: .long, help: ArgumentHelp("The directory for the units. The default is ./NAME-units.", valueName: "directory"),
        completion: .directory)
    var directory: String?

    @Flag(name: .approveOrYes, help: "Write the units, and release the cluster.")
    var approve = false

    @Flag(name: .long, help: "Write the units of this host's members, and release nothing.")
    var unitsOnly = false

    @Flag(name: .long, help: "Confirm that members on other hosts already have their units.")
    var elsewhereDone = false

    @OptionGroup var server: ServerOptions

    /// How long the controller may take to forget a cluster with nothing under way.
    private static let timeout: Duration = .seconds(60)

    func validate() throws {
        guard !self.approve || !self.unitsOnly else {
            throw ValidationError("--units-only and --approve cannot be combined.")
        }
        guard self.directory?.isEmpty != true else { throw ValidationError("--directory must not be empty.") }
    }

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.check(.release)
        if let refusal = ReleaseView.refusal(cluster) { throw CommandError(.unsafe, refusal) }
        let units = try cluster.status.members.map { member throws(CommandError) in try MemberUnit(member, of: self.name) }
        let far = zip(cluster.status.members, units).filter { $0.1 == nil }.map(\.0)
        guard self.approve || self.unitsOnly else {
            context.print(ReleaseView.proposal(cluster, far: Set(far.map(\.name)), now: context.now))
            throw CommandError.preview("Nothing was changed. To continue:  quorate release \(self.name) --approve")
        }
        guard self.unitsOnly || far.isEmpty || self.elsewhereDone else {
            throw CommandError(
                .unsafe,
                """
                nothing was changed: \(far.map(\.name).joined(separator: ", ")) would have no systemd unit on other hosts
                  On those hosts:  quorate release \(self.name) --units-only --server ADDRESS
                  Then here:       quorate release \(self.name) --approve --elsewhere-done
                """)
        }
        try self.write(
            zip(cluster.status.members, units).compactMap { member, unit in unit.map { ($0, member.pid ?? 0) } }, context)
        guard self.approve else { return }
        let spec = try self.writeSpec(of: cluster)
        try await self.release(cluster, in: context)
        context.note("To manage it again:  quorate apply -f \(shellQuoted(spec))\n")
    }

    private var place: String { absolutePath(self.directory ?? "\(self.name)-units") }

    /// What the next controller is told about the cluster. It finds the members where they are.
    private func writeSpec(of cluster: EtcdCluster) throws(CommandError) -> String {
        var plain = cluster
        // Its data is there: it does not begin with anything else.
        plain.spec.bootstrap = nil
        plain.spec.paused = false
        let path = "\(self.place)/\(self.name).yaml"
        do throws(DiskError) {
            let disk = RealDisk()
            try disk.makeDirectory(self.place)
            try disk.replace(path, with: Array(AdoptionView.spec(plain).utf8))
        } catch { throw CommandError(.failed, "\(error)") }
        return path
    }

    private func write(_ units: [(unit: MemberUnit, pid: Int32)], _ context: Context) throws(CommandError) {
        let directory = self.place
        guard !units.isEmpty else { return context.note("No member of \(self.name) runs on this host.\n") }
        let disk = RealDisk()
        do throws(DiskError) {
            try disk.makeDirectory(directory)
            for (unit, _) in units {
                try disk.replace("\(directory)/\(unit.unitFile)", with: Array(unit.unitText.utf8))
                try disk.replace("\(directory)/\(unit.environmentFile)", with: Array(unit.environmentText.utf8))
            }
        } catch { throw CommandError(.failed, "\(error)") }
        context.print(ReleaseView.installation(units, from: directory))
    }

    /// Orders it, and waits until the object is gone.
    private func release(_ cluster: EtcdCluster, in context: Context) async throws {
        let annotation = ReleaseRequest.annotation
        try await context.client.annotate(self.name, [(annotation, cluster.metadata.uid)])
        let deadline = context.clock.uptime() + Self.timeout
        var progress = Progress(context: context, title: cluster.reference)
        while let seen = try await context.client.current(cluster) {
            let obstacle = seen.status.blocked.first { $0.isFor(.release) }
            progress.show("Releasing", obstacle?.reason ?? "")
            guard context.clock.uptime() < deadline else {
                guard obstacle == nil else {
                    return context.print("\(cluster.reference) will be released when that completes")
                }
                // Left there, a later controller would carry it out to everybody's surprise.
                try await context.client.annotate(self.name, [(annotation, nil)])
                throw CommandError(.failed, "the controller did not release it, so the request was withdrawn: see its log")
            }
            try await context.clock.sleep(for: Progress.interval)
        }
        context.print("\(cluster.reference) released; its members keep running")
        if let file = Delete.file(of: cluster) { context.note("\(file)\n") }
    }
}
