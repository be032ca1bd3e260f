internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Endpoints: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "endpoints", abstract: "Print the URLs that a cluster's clients connect to.",
        discussion: """
            For a cluster in pods, prints the URL of its client Service, which survives replacements and restores. Otherwise, \
            and with --members, prints the client URLs of the ready members, comma-separated and with the leader first, as \
            etcdctl's --endpoints expects them. For https URLs, clients need a certificate from `quorate certificates client \
            NAME`. If no member is ready, the command prints nothing and exits with code 1.

            Examples:
              quorate endpoints orders
              ETCDCTL_ENDPOINTS=$(quorate endpoints orders) etcdctl put greeting hello
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Flag(name: .long, help: "Print the ready members' own URLs. In pods, these change with replacements and restores.")
    var members = false

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        let urls = self.members ? Self.urls(of: cluster.status) : Self.stableURLs(of: cluster)
        guard !urls.isEmpty else {
            throw CommandError(
                .failed,
                """
                no member of \(self.name) is ready; the cluster's phase is \(cluster.status.phase.rawValue)
                  To see why:  quorate describe ec \(self.name)
                """)
        }
        context.print(urls.joined(separator: ","))
        if let tls = cluster.effective.spec.tls, context.terminal.isTerminal {
            context.note(
                tls.client == nil
                    ? "Clients need a certificate. To get one:  quorate certificates client \(self.name)\n"
                    : "Clients need a certificate signed by a CA in spec.tls.client.caFile.\n")
        }
        if let auth = cluster.spec.auth, context.terminal.isTerminal {
            context.note("Clients must authenticate: etcdctl --user root prompts for the password in \(auth.place).\n")
        }
    }

    /// The client Service's URL if it selects a ready member, which early in an adoption it does not; else the members' URLs.
    static func stableURLs(of cluster: EtcdCluster) -> [String] {
        let members = self.urls(of: cluster.status)
        let (name, suffix) = (cluster.metadata.name, "\(cluster.metadata.namespace).svc:\(MemberPorts().client)")
        let pods = members.filter { $0.hasSuffix(".\(name).\(suffix)") }
        guard !pods.isEmpty else { return members }
        // While TLS is enabled or disabled with allowClearText, only plaintext reaches every member.
        let scheme = pods.allSatisfy { $0.hasPrefix("https://") } ? "https" : "http"
        return ["\(scheme)://\(name)-client.\(suffix)"]
    }

    /// Learners are left out: they refuse writes.
    static func urls(of status: EtcdClusterStatus) -> [String] {
        let ready = status.members.filter { $0.state == .ready && !$0.endpoint.isEmpty }
        let (leader, followers) = (ready.filter { $0.name == status.leader }, ready.filter { $0.name != status.leader })
        return (leader + followers).map(\.endpoint)
    }
}
