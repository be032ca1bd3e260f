internal import ArgumentParser
internal import Domain
internal import Platform
internal import Rendering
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
        abstract: "Stop placing new members on a host.",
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
        abstract: "Allow new members on a host again.",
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
        abstract: "Cordon a host, and move its members to other hosts.",
        discussion: """
            Each member is replaced by one that first joins on another host, so that no cluster loses fault tolerance. The \
            command waits until the host is empty. Ctrl-C does not cancel the drain.

            Examples:
              quorate drain b
              quorate drain b --timeout 30m
            """)

    @Argument(help: "The host's name.", completion: .names(.hosts))
    var name: String

    @Option(name: .long, help: ArgumentHelp("How long to wait, such as 90s or 10m. 0 does not wait.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        var host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":true,"drain":true}}"#)
        let deadline = context.clock.uptime() + self.timeout.duration
        var last = -1
        while true {
            // The count is up to a second old.
            if last >= 0, host.status.members == 0 { return context.print("\(host.reference) drained") }
            if host.status.members != last { context.note("\(self.name) has \(Human.count(host.status.members, "member"))\n") }
            last = host.status.members
            guard context.clock.uptime() < deadline else { break }
            try await context.clock.sleep(for: .seconds(1))
            host = try await context.client.get(EtcdHost.self, self.name)
        }
        guard self.timeout.duration > .zero else { return context.print("\(host.reference) is being drained") }
        throw CommandError(
            .failed, "\(self.name) still has \(Human.count(last, "member")); to see why:  quorate describe ec NAME")
    }
}
