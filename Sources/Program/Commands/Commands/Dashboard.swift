internal import ArgumentParser
internal import Client
internal import Services

struct Dashboard: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "dashboard", abstract: "Show a live dashboard of the clusters in a browser.",
        discussion: """
            Serves a read-only page on this host until Ctrl-C, and prints its URL. Anyone with the URL can see everything on \
            it.

            Examples:
              quorate dashboard
              kubectl quorate dashboard --all-namespaces
              ssh -t -L 7400:127.0.0.1:7400 HOST quorate dashboard --port 7400
            """)

    @Option(name: .long, help: "The port on 127.0.0.1. The default is any free port.")
    var port: UInt16 = 0

    @Flag(name: [.customShort("A"), .long], help: "Show the clusters of all namespaces.")
    var allNamespaces = false

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        var client = context.client
        if self.allNamespaces { client.namespace = nil }
        let site = DashboardSite(client: client) { [command = self] namespace in
            command.allNamespaces ? command.server.with(namespace: namespace).caller() : context.caller
        }
        try await site.serve(port: self.port) { url in
            context.print(url)
            context.note("Open this URL in a browser. Press Ctrl-C to stop.\n")
        }
    }
}
