package import Agents
internal import Glibc
internal import Logging
internal import NIOCore
internal import Platform
internal import Runtimes
internal import ServiceLifecycle
internal import UnixSignals

/// Assembles the agent of a host or a pod, and runs it until SIGTERM or SIGINT.
package enum AgentService {
    package static func run(_ configuration: Agent.Configuration, identity: AgentIdentity) async throws {
        let (disk, clock) = (RealDisk(), SystemClock())
        let log = LogOptions(format: .text, level: "info").makeLogger(dataDirectory: "")
        let runtime = Controller.processes(disk, clock, listenAddresses: configuration.pod?.listenAddresses)
        let news = ServiceNotifier(.own, servers: 1) { log.warning("\($0)") }
        let agent = try Agent(
            configuration, identity: identity, runtime: runtime, disk: disk, clock: clock, log: log,
            onRunning: { news.serverRuns() })
        do {
            try await ServiceGroup(services: [agent, news], gracefulShutdownSignals: [.sigterm, .sigint], logger: log).run()
        } catch let error as IOError {
            let address = HostAndPort(
                host: configuration.pod?.listenAddresses.address ?? configuration.host, port: configuration.port)
            throw CommandError(.failed, Self.cannotListen(on: "\(address)", error.errnoCode))
        }
    }

    static func cannotListen(on address: String, _ code: CInt) -> String {
        let reason =
            switch code {
            case EADDRINUSE: "another agent or program is listening there"
            case EADDRNOTAVAIL: "this host does not have that address; if its address has changed permanently, join again"
            default: unsafe String(cString: strerror(code))
            }
        return "cannot listen on \(address): \(reason)"
    }
}
