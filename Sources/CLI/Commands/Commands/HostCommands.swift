internal import ArgumentParser
internal import Domain
internal import Platform
internal import Rendering
internal import Resources

struct HostCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "host", abstract: "Let another machine join, to run members.", subcommands: [HostToken.self])
}

struct HostToken: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Print the command with which machines join; it is good for a day.",
        discussion: """
            The controller must run with --join-listen. `quorate get hosts` lists the machines that joined.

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
        abstract: "Place no new members on a machine.",
        discussion: """
            Examples:
              quorate cordon b
            """)

    @Argument(help: "The machine's name.", completion: .names(.hosts))
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":true}}"#)
        context.print("\(host.reference) cordoned; undo it with:  quorate uncordon \(self.name)")
    }
}

struct Uncordon: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Let a machine have new members again.",
        discussion: """
            Examples:
              quorate uncordon b
            """)

    @Argument(help: "The machine's name.", completion: .names(.hosts))
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let host = try await context.client.patch(EtcdHost.self, self.name, #"{"spec":{"unschedulable":false,"drain":false}}"#)
        context.print("\(host.reference) takes members again")
    }
}

struct Drain: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Move a machine's members elsewhere, and keep new ones away.",
        discussion: """
            For each member another one joins first, on a free machine, so that no cluster loses margin. The command waits \
            until the machine is empty; ending it stops nothing.

            Examples:
              quorate drain b
              quorate drain b --timeout 30m
            """)

    @Argument(help: "The machine's name.", completion: .names(.hosts))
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
            .failed, "\(self.name) still has \(Human.count(last, "member")); what they wait for:  quorate describe ec NAME")
    }
}
