internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Logs: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Print the logs of a member, or of all members of a cluster.",
        discussion: """
            Prints the member's log since its last start; --previous prints the run before that. The controller reads the log, \
            so the member can be on another host. For a cluster, the lines of all members are merged by time, and prefixed \
            with the member's name.

            Examples:
              quorate logs orders-2
              quorate logs orders-2 --follow --tail 20
              quorate logs orders --since 10m
              quorate logs orders-2 --previous
            """)

    @Argument(
        help: "The name of a member or a cluster. ec/NAME always means the cluster.", completion: .names(.clustersAndMembers))
    var name: String

    @Flag(name: [.short, .long], help: "Keep printing new lines until Ctrl-C.")
    var follow = false

    @Option(name: .long, help: ArgumentHelp("Print only this many recent lines of each member; -1 prints all.", valueName: "n"))
    var tail: Int = -1

    @Option(
        name: .long,
        help: ArgumentHelp("Print only lines since a time, or since a duration ago, such as 10m.", valueName: "time"),
        transform: { try TimeSpan.moment($0, now: SystemClock().now()) })
    var since: Timestamp?

    @Flag(name: [.customShort("p"), .long], help: "Print the log of the previous run.")
    var previous = false

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard self.tail >= -1 else { throw ValidationError("--tail must be a number of lines, or -1 for all.") }
        guard !self.follow || !self.previous else {
            throw ValidationError("--follow and --previous cannot be combined.")
        }
        if self.name.contains("/") { _ = try self.clusterName() }
    }

    /// The name after `ec/`.
    private func clusterName() throws(ValidationError) -> String {
        let object = try ObjectName(self.name, nil)
        guard object.kind == .cluster else { throw ValidationError("Only members have logs: quorate logs MEMBER, or ec/NAME.") }
        return object.name
    }

    func run(in context: Context) async throws {
        let (cluster, member) = try await self.find(in: context)
        if self.follow { context.endWithReader() }
        var query: [(String, String)] = []
        if let member { query.append(("member", member)) }
        if self.follow { query.append(("follow", "true")) }
        if self.previous { query.append(("previous", "true")) }
        if self.tail >= 0 { query.append(("tailLines", "\(self.tail)")) }
        if let since { query.append(("sinceTime", since.description)) }
        try await context.client.logs(of: cluster, query, warn: { context.note("warning: \($0)\n") }, receive: context.write)
    }

    /// The cluster, and which member is meant; nil for all.
    private func find(in context: Context) async throws -> (cluster: String, member: String?) {
        if self.name.contains("/") { return (try self.clusterName(), nil) }
        let clusters = try await context.client.list(EtcdCluster.self).items
        if let cluster = clusters.first(where: { $0.status.members.contains { $0.name == self.name } }) {
            return (cluster.metadata.name, self.name)
        }
        let names = clusters.map(\.metadata.name)
        if names.contains(self.name) { return (self.name, nil) }
        let near = OneTimeRequests.nearest(self.name, in: names + clusters.flatMap { $0.status.members.map(\.name) })
        let remedy = near.map { "did you mean \($0)?" } ?? "quorate get ec lists the clusters"
        throw CommandError(.failed, "there is no member or cluster \(quoted(self.name)); \(remedy)")
    }
}
