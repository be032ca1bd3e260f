internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct HostCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "host", abstract: "Join other hosts to the controller, to run members on them.",
        subcommands: [HostToken.self])
}

struct HostToken: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Print the command that joins a host. Its token is valid for one day.",
        discussion: """
            The controller must run with --join-listen. `quorate get hosts` lists the joined hosts.

            Examples:
              quorate host token
            """)

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        context.print(try await context.client.joinCommand())
    }
}

struct Cordon: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "cordon", abstract: "Stop placing new members on a host.",
        discussion: """
            Examples:
              quorate cordon b
            """)

    @Argument(help: "The host's name.", completion: .names(.hosts))
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":true}}"#)
        context.print("\(host.reference) cordoned; to undo it:  quorate uncordon \(self.name)")
    }
}

struct Uncordon: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "uncordon", abstract: "Allow new members on a host again.",
        discussion: """
            Examples:
              quorate uncordon b
            """)

    @Argument(help: "The host's name.", completion: .names(.hosts))
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":false,"drain":false}}"#)
        context.print("\(host.reference) uncordoned")
    }
}

struct Drain: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Cordon a host, and move its members to other hosts.",
        discussion: """
            Each member is replaced by one that first joins on another host, in the same zone if that keeps the members \
            spread. The command waits until the host is empty, and warns if one zone then holds a quorum.
            Ctrl-C does not cancel the drain.

            Examples:
              quorate drain b
              quorate drain b --timeout 30m
            """)

    @Argument(help: "The host's name.", completion: .names(.hosts))
    var name: String

    @Option(name: .long, help: ArgumentHelp("How long to wait, such as 90s or 10m. 0 does not wait.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @Flag(exclusivity: .chooseLast, help: "Wait until the host has no members.")
    var waiting = WaitFlag.wait

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let affected = await self.clustersOnHost(in: context).map(\.metadata.uid)
        var reported: Set<String> = []
        var host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":true,"drain":true}}"#)
        let deadline = context.clock.uptime() + self.timeout.duration
        var last = -1
        while true {
            // The count is up to a second old.
            if last >= 0, host.status.members == 0 {
                for cluster in await self.clusters(in: context) where affected.contains(cluster.metadata.uid) {
                    guard let risk = cluster.condition(.quorumAtRisk) else { continue }
                    context.note("warning: \(cluster.metadata.name): \(risk.message)\n")
                }
                return context.print("\(host.reference) drained")
            }
            if host.status.members != last { context.note("\(self.name) has \(Human.count(host.status.members, "member"))\n") }
            last = host.status.members
            for cluster in await self.clusters(in: context) where affected.contains(cluster.metadata.uid) {
                for blocked in cluster.status.blocked where !blocked.goesOnByItself {
                    let line = "\(cluster.metadata.name): \(blocked.action) is blocked: \(blocked.reason)"
                    if reported.insert(line).inserted { context.note("\(line). It continues when: \(blocked.unblockedWhen)\n") }
                }
            }
            guard self.waiting == .wait, context.clock.uptime() < deadline else { break }
            try await context.clock.sleep(for: .seconds(1))
            host = try await context.client.get(EtcdHost.self, self.name)
        }
        guard self.waiting == .wait, self.timeout.duration > .zero else {
            return context.print("\(host.reference) is being drained")
        }
        let subject = await self.clustersOnHost(in: context).first.map { "ec \($0.metadata.name)" } ?? "host \(self.name)"
        throw CommandError(
            .failed, "\(self.name) still has \(Human.count(last, "member")); to see why:  quorate describe \(subject)")
    }

    private func clustersOnHost(in context: Context) async -> [EtcdCluster] {
        await self.clusters(in: context).filter { $0.status.members.contains { $0.host == self.name } }
    }

    /// Only for warnings, so a failure to list them does not fail the drain.
    private func clusters(in context: Context) async -> [EtcdCluster] {
        (try? await context.client.list(EtcdCluster.self).items) ?? []
    }
}
