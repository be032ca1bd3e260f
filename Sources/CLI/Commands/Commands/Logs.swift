internal import ArgumentParser
internal import AsyncHTTPClient
internal import Domain
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import YAML

struct Logs: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print what a member wrote to its log, or all members of a cluster.",
        discussion: """
            Prints what the member wrote since it was last started; --previous prints the run before that. The controller \
            reads the log, also where the member is on another machine. Of a cluster, the lines of all members come in the \
            order of their times, each with its member's name before it.

            Examples:
              quorate logs orders-2
              quorate logs orders-2 --follow --tail 20
              quorate logs orders --since 10m
              quorate logs orders-2 --previous
            """)

    @Argument(
        help: "A member's name, or a cluster's; ec/NAME is always the cluster.", completion: .names(.clustersAndMembers))
    var name: String

    @Flag(name: [.short, .long], help: "Go on with what is written from now on, until Ctrl-C.")
    var follow = false

    @Option(name: .long, help: ArgumentHelp("Only this many last lines of each member; -1 for all.", valueName: "n"))
    var tail: Int = -1

    @Option(
        name: .long,
        help: ArgumentHelp("Only what was written since: 10m for ten minutes ago, or a time.", valueName: "time"),
        transform: { try TimeSpan.moment($0, now: SystemClock().now()) })
    var since: Timestamp?

    @Flag(name: [.customShort("p"), .long], help: "The run before the last start.")
    var previous = false

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard self.tail >= -1 else { throw ValidationError("--tail is a number of lines, or -1 for all.") }
        guard !self.follow || !self.previous else {
            throw ValidationError("A finished run cannot be followed: leave out --follow or --previous.")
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

extension ControllerClient {
    /// What members of a cluster wrote, in whole lines.
    ///
    /// - Parameters:
    ///   - query: As the controller's API takes it.
    ///   - warn: Told whose log is not there.
    func logs(
        of cluster: String, _ query: [(name: String, value: String)], warn: (String) -> Void, receive: (String) -> Void
    ) async throws {
        let words = query.map { "\($0.name)=\(PercentEncoding.component($0.value))" }
        let path = self.path(EtcdCluster.plural, cluster, "log") + (words.isEmpty ? "" : "?\(words.joined(separator: "&"))")
        // It lasts as long as someone reads.
        try await self.exchange(.GET, path, body: nil, type: "", timeout: .hours(24 * 365)) { response in
            for warning in response.headers["warning"] { warn(Self.text(ofWarning: warning)) }
            var rest: [UInt8] = []
            for try await part in response.body {
                rest += part.readableBytesView
                guard let end = rest.lastIndex(of: UInt8(ascii: "\n")) else { continue }
                receive(String(decoding: rest[...end], as: UTF8.self))
                rest.removeSubrange(...end)
            }
        }
    }

    /// `299 - "text"`, the text quoted as in JSON.
    static func text(ofWarning warning: String) -> String {
        guard let start = warning.firstIndex(of: "\"") else { return warning }
        return (try? Node.read(json: Array(warning[start...].utf8)))?.string ?? warning
    }
}
