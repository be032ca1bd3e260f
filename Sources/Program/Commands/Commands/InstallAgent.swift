internal import Agents
internal import ArgumentParser
internal import Platform

/// `quorate install-agent`: the init container of a member whose image has only etcd.
struct InstallAgent: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "install-agent",
        abstract: "In a pod: copy quorate and its libraries to a volume, for a container that has neither.",
        discussion: "Examples:\n  quorate install-agent \(AgentInstaller.podDirectory)", shouldDisplay: false)

    @Argument(help: "Where both containers mount the volume.", completion: .directory)
    var directory: String

    func run() throws { try AgentInstaller(disk: RealDisk()).install(in: absolutePath(self.directory)) }
}
