package import Agents
internal import Domain
internal import Glibc
internal import Logging
internal import NIOCore
internal import Platform
internal import Recovery
internal import Rendering
internal import Runtimes
internal import ServiceLifecycle
internal import UnixSignals
internal import WALArchive

/// Assembles the agent of a host or a pod, and runs it until SIGTERM or SIGINT.
package enum AgentService {
    package static func run(_ configuration: Agent.Configuration, identity: AgentIdentity) async throws {
        let (disk, clock) = (RealDisk(), SystemClock())
        let log = Logger(label: "quorate") { label in
            LineLogHandler(label: label, logLevel: .info, format: .text, clock: clock) {
                Terminal.write($0, to: STDERR_FILENO)
            }
        }
        var members = ProcessRuntime.Settings()
        members.clusterID = { LogIdentity.clusterID(ofData: $0, disk) }
        members.prepareData = { StoppedMember.prepare($0, for: $1, disk: disk) }
        members.checkData = { StoppedMember.check($0, for: $1, disk: disk) }
        members.listenAddresses = configuration.pod?.listenAddresses
        let news = ServiceNotifier(.own, servers: 1) { log.warning("\($0)") }
        let agent = try Agent(
            configuration, identity: identity, runtime: ProcessRuntime(disk: disk, clock: clock, settings: members),
            disk: disk, clock: clock, log: log, onRunning: { news.serverRuns() })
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
