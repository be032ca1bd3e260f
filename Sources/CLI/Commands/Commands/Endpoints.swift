internal import ArgumentParser
internal import Domain
internal import Rendering
internal import Resources

struct Endpoints: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the URLs that a cluster's clients connect to.",
        discussion: """
            Prints the client URLs of the ready members, comma-separated and with the leader first, as etcdctl's --endpoints \
            and client libraries expect them. For https URLs, clients need a certificate from `quorate certificates client \
            NAME`. If no member is ready, the command prints nothing and exits with code 1.

            Examples:
              quorate endpoints orders
              ETCDCTL_ENDPOINTS=$(quorate endpoints orders) etcdctl put greeting hello
            """)

    @Argument(help: "The cluster's name.", completion: .names(.clusters))
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        let urls = Self.urls(of: cluster.status)
        guard !urls.isEmpty else {
            throw CommandError(
                .failed,
                """
                no member of \(self.name) is ready; the cluster's phase is \(cluster.status.phase.rawValue)
                  To see why:  quorate describe ec \(self.name)
                """)
        }
        context.print(urls.joined(separator: ","))
        if let tls = cluster.spec.tls, context.terminal.isTerminal {
            context.note(
                tls.client == nil
                    ? "Clients need a certificate. To get one:  quorate certificates client \(self.name)\n"
                    : "Clients need a certificate signed by a CA in spec.tls.client.caFile.\n")
        }
        if let auth = cluster.spec.auth, context.terminal.isTerminal {
            context.note("Clients must authenticate: etcdctl --user root prompts for the password in \(auth.place).\n")
        }
    }

    /// Learners are left out: they refuse writes.
    static func urls(of status: EtcdClusterStatus) -> [String] {
        let ready = status.members.filter { $0.state == .ready && !$0.endpoint.isEmpty }
        let (leader, followers) = (ready.filter { $0.name == status.leader }, ready.filter { $0.name != status.leader })
        return (leader + followers).map(\.endpoint)
    }
}
