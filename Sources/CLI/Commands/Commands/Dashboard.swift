internal import ArgumentParser
internal import Domain
internal import HTTPServer
internal import NIOCore
internal import NIOPosix
internal import ServiceLifecycle

struct Dashboard: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show clusters in a browser, as they change.",
        discussion: """
            Serves one page on this machine until Ctrl-C, and prints its address. Anyone with the address can see everything, \
            but change nothing.

            Examples:
              quorate dashboard
              ssh -t -L 7400:127.0.0.1:7400 HOST quorate dashboard --port 7400
            """)

    @Option(name: .long, help: "The port on 127.0.0.1; by default one that is free.")
    var port: UInt16 = 0

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let site = DashboardSite(client: context.client)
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
        context.note("Open this address in a browser. Ctrl-C ends it.\n")
        try? await gracefulShutdown()
        await server.shutdown(grace: .zero)
    }
}
