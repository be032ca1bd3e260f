internal import ArgumentParser
internal import Client
internal import ClusterState
internal import Platform
internal import Resources

struct Scale: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Change the number of members of a cluster.",
        discussion: """
            Sets spec.replicas. The controller adds or removes one member at a time, and --wait waits for that. The \
            cluster's spec file is not edited: its value applies again when it changes in the file.

            Examples:
              quorate scale orders --replicas 5
              quorate scale orders --replicas 5 --wait --timeout 10m
              quorate scale ec/orders --replicas 5
            """)

    @Argument(help: "The cluster's name, or ec/NAME.", completion: .names(.kindsAndClusters))
    var kind: String

    @Argument(help: "The cluster's name after its kind, as in: ec orders.", completion: .names(.ofKind))
    var name: String?

    @Option(name: .long, help: ArgumentHelp("The desired number of members.", valueName: "n"))
    var replicas: Int

    @Flag(exclusivity: .chooseLast, help: "Wait until that many members are ready. --timeout implies it.")
    var waiting = WaitFlag.noWait

    @Option(name: .long, help: .waitTimeout)
    var timeout: Timeout?

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard try ObjectName(self.kind, self.name, mayBeCluster: true).kind == .cluster else {
            throw ValidationError("Only clusters can be scaled: quorate scale ec/NAME --replicas \(self.replicas)")
        }
    }

    func run(in context: Context) async throws {
        let name = try ObjectName(self.kind, self.name, mayBeCluster: true).name
        let cluster = try await context.client.patch(EtcdCluster.self, name, #"{"spec":{"replicas":\#(self.replicas)}}"#)
        // Only the default number passes validation for an external cluster, and that patch changes nothing.
        try cluster.check(.scale)
        context.print("\(cluster.reference) scaled to \(Human.count(cluster.spec.replicas, "member"))")
        if let text = Self.file(of: cluster) { context.note("\(text)\n") }
        guard let state = Self.state(of: cluster) else { return }
        let waits = self.waiting == .wait || self.timeout != nil
        if cluster.status.isDormant {
            let message = "\(name) is hibernated or a standby: the change applies once it has running members"
            guard !waits else { throw CommandError(.failed, message) }
            return context.note("\(message)\n")
        }
        if cluster.spec.paused {
            let words = "\(name) is paused: no member is added or removed until you run  quorate resume \(name)"
            guard !waits else { throw CommandError(.failed, words) }
            return context.note("\(words)\n")
        }
        guard waits else { return context.note("Scaling is in progress: \(state). To wait for it, add --wait.\n") }
        try await context.wait(for: cluster, "Scaling", timeout: self.timeout, state: Self.state)
        context.note("\(cluster.reference) has \(Human.count(cluster.spec.replicas, "ready member"))\n")
    }

    /// How far a cluster is from the members that it is to have; nil once it has them.
    static func state(of cluster: EtcdCluster) -> String? {
        let (status, wanted) = (cluster.status, cluster.spec.replicas)
        if status.members.count == wanted, status.readyReplicas == wanted,
            status.observedGeneration >= cluster.metadata.generation
        {
            return nil
        }
        let doing = cluster.doing.map { "; \($0)" } ?? ""
        return "\(Human.count(wanted, "member")) wanted, \(status.members.count) present, \(status.readyReplicas) "
            + "ready\(doing)"
    }

    /// What the change means for the spec file that the cluster stands in; nil where there is none, or where it says the same.
    static func file(of cluster: EtcdCluster) -> String? {
        guard let note = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation]) else { return nil }
        let differences = note.fieldDifferences(from: cluster)
        guard let difference = differences.first(where: { $0.path == "spec.replicas" })?.message else { return nil }
        return "\(difference). This lasts until that field changes in the file, so set it to \(cluster.spec.replicas) "
            + "there too."
    }
}
