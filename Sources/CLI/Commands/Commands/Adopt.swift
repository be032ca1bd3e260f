internal import Adoption
internal import ArgumentParser
internal import Domain
internal import EtcdAPI
internal import EtcdClient
internal import Platform
internal import Rendering
internal import Resources
internal import Runtimes
internal import YAML

struct Adopt: ControllerCommand {
    static let configuration = CommandConfiguration(
        abstract: "Take a running etcd cluster over, without downtime.",
        discussion: """
            Without --approve it looks and changes nothing: it prints how the cluster is, who else may change or use it, the \
            spec that matches, and the controller's steps with their fault tolerance; then it ends with code 3. With --approve \
            it looks again and stores that spec. The controller then replaces one member after the other: a new one joins as a \
            learner, catches up and is promoted, and an old one is removed, the leader last. Old data stays where it is.

            `quorate pause NAME` stops it between two steps. `quorate delete ec NAME` before the first old member was removed \
            removes the new ones again.

            With --in-place the members stay: their processes run on, and the next restart of each is the controller's.

            --cacert, --cert, --key and --user are for the etcd cluster, as etcdctl has them. The controller reads these files \
            too, and goes on to need them until the last old member is gone.

            Examples:
              quorate adopt orders --endpoints http://10.0.0.5:2379 --machines all
              quorate adopt orders --endpoints https://10.0.0.5:2379 --cacert ca.crt --cert client.crt --key client.key \\
                --authority-key ca.key --address 10.0.0.9 --approve
              quorate adopt orders --endpoints http://127.0.0.1:2379 --in-place
              quorate adopt orders --endpoints http://127.0.0.1:2379 -o yaml > orders.yaml
            """)

    enum Form: String, ExpressibleByArgument, CaseIterable {
        case yaml
    }

    @Argument(help: "What the cluster is to be called.")
    var name: String

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Client URLs of its members, with commas between them; one is enough. With --in-place by default those of this "
                + "machine's members.", valueName: "urls"))
    var endpoints: [String] = []

    @Flag(name: .long, help: "Store the spec, so that the controller begins.")
    var approve = false

    @Flag(name: .long, help: "Keep its processes and their data where they are.")
    var inPlace = false

    @Option(name: .shortAndLong, help: ArgumentHelp("Print the spec alone.", valueName: "yaml"))
    var output: Form?

    @OptionGroup(title: "Where members run, and what runs them") var place: AdoptRuntimeOptions
    @OptionGroup(title: "Access to the etcd cluster") var access: AdoptAccessOptions
    @OptionGroup(title: "The controller") var controller: AdoptServerOptions

    var server: ServerOptions { self.controller.options }

    func validate() throws {
        guard self.inPlace || !self.urls.isEmpty else {
            throw ValidationError("Say where its members are reached: --endpoints http://10.0.0.5:2379")
        }
        for url in self.urls where url.portOfURL == nil || !["http://", "https://"].contains(where: { url.hasPrefix($0) }) {
            throw ValidationError("\(quoted(url)) is not a client URL; one is http://10.0.0.5:2379.")
        }
        guard !self.inPlace || self.place.engine == nil else {
            throw ValidationError("With --in-place members stay what they are, etcd's own: leave out --engine.")
        }
        guard !self.approve || self.output == nil else {
            throw ValidationError("-o prints the spec and stores nothing: leave it out, or --approve.")
        }
        guard !self.server.meansOperator else {
            throw ValidationError(
                "This needs a controller on a machine: give --server. In Kubernetes, apply a spec with bootstrap.adopt.")
        }
    }

    private var urls: [String] {
        self.endpoints.flatMap { $0.split(separator: ",") }.map { url in
            var url = url.drop { $0 == " " }
            while let last = url.last, last == "/" || last == " " { url = url.dropLast() }
            return String(url)
        }
    }

    func run(in context: Context) async throws {
        let connector = GRPCConnector()
        do {
            try await self.run(in: context, try await self.survey(connector, in: context))
            await connector.close()
        } catch {
            await connector.close()
            throw error
        }
    }

    private func survey(_ connector: GRPCConnector, in context: Context) async throws(CommandError) -> AdoptionSurvey {
        let identity = try self.access.files.map { files throws(CommandError) in
            try ClientIdentity(files) { context.note("warning: \($0)\n") }
        }
        var credentials = identity?.credentials
        if let login = try self.access.login(of: self.name) {
            if credentials == nil { credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil) }
            credentials?.user = login
        }
        let shown = credentials
        var place = RuntimeConfiguration(
            name: self.name, dataDirectory: absolutePath("data/\(self.name)"), host: "127.0.0.1",
            engine: EngineChoice(type: .etcd, version: "3.5", binaryDirectory: nil))
        place.wantsClients = true
        // Of processes that cannot be seen nothing is said.
        let processes = (try? await ProcessRuntime().found(for: place)) ?? []
        return AdoptionSurvey(
            connector: connector, credentials: shown,
            metrics: { await HTTPMetricsReader().metrics(at: $0, as: shown).map { String(decoding: $0, as: UTF8.self) } },
            processes: processes)
    }

    // MARK: With what the survey sees

    func run(in context: Context, _ survey: AdoptionSurvey) async throws {
        let urls = self.urls.isEmpty ? survey.processes.flatMap(\.clientURLs) : self.urls
        guard !urls.isEmpty else {
            throw CommandError(.failed, "found no unmanaged etcd on this machine: name its members with --endpoints")
        }
        let old = try await survey.look(at: urls)
        var request = try self.wish(in: context)
        request.place = request.place ?? AdoptionRequest.place(beside: old)
        let cluster = request.cluster(for: old, isApproved: true)
        if self.output == .yaml { return context.write(AdoptionView.spec(cluster)) }
        let present = try await self.present(old, in: context)
        let findings = AdoptionFinding.all(of: old, for: request)
        let obstacles = findings.filter(\.isObstacle)
        guard self.approve else {
            context.print(AdoptionView.report(old, findings, style: context.terminal.style))
            return try await self.propose(present ?? cluster, obstacles, in: context)
        }
        guard obstacles.isEmpty else {
            let list = obstacles.map { "\n  \($0.text)\($0.remedy.isEmpty ? "" : "\n    \($0.remedy)")" }.joined()
            throw CommandError(.unsafe, "nothing was changed, because of this:\(list)")
        }
        if present == nil {
            let stored = try await context.client.create(cluster)
            context.print("\(stored.reference) created")
        } else {
            // Its owner wrote the spec, and the approval was all that it lacked.
            let patch = #"{"spec":{"bootstrap":{"adopt":{"clusterID":"\#(old.id)"}}}}"#
            context.print("\(try await context.client.patch(EtcdCluster.self, self.name, patch).reference) approved")
        }
        context.note(Self.outlook(self.name))
    }

    private func wish(in context: Context) throws(CommandError) -> AdoptionRequest {
        var wish = AdoptionRequest(name: self.name, namespace: context.client.namespace ?? "default")
        wish.place = self.place.place
        wish.engine = self.place.engine
        wish.isInPlace = self.inPlace
        wish.client = self.access.client
        wish.authority = self.access.authority
        wish.passwordFile = self.access.passwordFile.map { absolutePath($0) }
        return wish
    }

    /// A cluster of this name that waits for the approval.
    /// - Throws: `CommandError` where the name is another cluster's, or it was approved before.
    private func present(_ old: OldCluster, in context: Context) async throws -> EtcdCluster? {
        do {
            let cluster = try await context.client.get(EtcdCluster.self, self.name)
            guard let adopt = cluster.spec.bootstrap?.adopt, cluster.metadata.deletionTimestamp == nil else {
                throw CommandError(.usage, "there is a cluster \(self.name) already: choose another name")
            }
            guard adopt.clusterID == nil else {
                let state = adopt.clusterID == old.id ? "this cluster was approved before" : "it is for another cluster"
                throw CommandError(.unsafe, "\(cluster.reference): \(state). See how it is:  quorate describe \(self.name)")
            }
            return cluster
        } catch let error as RefusedRequest where error.code == 404 {
            return nil
        }
    }

    private func propose(_ cluster: EtcdCluster, _ obstacles: [AdoptionFinding], in context: Context) async throws {
        let style = context.terminal.style
        context.print(["", style.paint("The spec that matches", .bold)])
        context.print(AdoptionView.spec(cluster).split(separator: "\n").map { "  \($0)" })
        guard obstacles.isEmpty else {
            throw CommandError(.unsafe, "nothing was changed. Clear what is in the way, then run this again.")
        }
        context.print("")
        do {
            let plan = try await context.client.plan(cluster)
            context.print(PlanView.lines(plan, of: self.name, now: context.now, style: style))
        } catch let error as RefusedRequest {
            throw CommandError(.unsafe, "nothing was changed, and the controller would not take this spec: \(error.message)")
        }
        throw CommandError.preview("Nothing was changed. To go on, give the same command with --approve.")
    }

    private static func outlook(_ name: String) -> String {
        """
        To watch it:                    quorate get ec \(name) --watch
        To stop it between two steps:   quorate pause \(name)
        The endpoints for clients:      quorate endpoints \(name)

        """
    }
}
