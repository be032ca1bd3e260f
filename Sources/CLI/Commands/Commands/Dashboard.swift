internal import APIClient
internal import ArgumentParser
internal import Domain
internal import HTTPServer
internal import NIOCore
internal import NIOPosix
internal import ServiceLifecycle

struct Dashboard: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show a live dashboard of the clusters in a browser.",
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
        let server = HTTPServer(
            configuration: HTTPServerConfiguration(addresses: [.tcp(host: "127.0.0.1", port: Int(self.port))]),
            methods: MethodTable(), group: .singleton,
            http1: { request, respond in Task { respond(await site.respond(to: request)) } })
        let addresses: [SocketAddress]
        do {
            addresses = try await server.start()
        } catch {
            throw CommandError(.failed, "cannot listen on port \(self.port) of 127.0.0.1: \(error)")
        }
        context.print("http://127.0.0.1:\(addresses.first?.port ?? 0)/\(site.token)/")
        context.note("Open this URL in a browser. Press Ctrl-C to stop.\n")
        try? await gracefulShutdown()
        await server.shutdown(grace: .zero)
    }
}
