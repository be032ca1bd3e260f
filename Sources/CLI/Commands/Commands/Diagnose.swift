internal import ExternalBackups
internal import ArgumentParser
internal import ClusterState
internal import ControllerService
internal import Domain
internal import EtcdAPI
internal import EtcdClient
internal import KubernetesStorage
internal import ObjectRecovery
internal import Operator
internal import Planning
internal import Platform
internal import Rendering
internal import Resources

struct Diagnose: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Check the health of any running etcd cluster.",
        discussion: """
            Needs no controller, and changes nothing. Reports quorum, alarms, disk and peer latency, quota, fragmentation, \
            whether the members' data agrees, certificate expiry and risky versions, each with its remedy. Comparing the data \
            makes one member at a time read its whole database. For Kubernetes, it also lists the largest resources.

            Takes etcdctl's connection flags and ETCDCTL_* variables. Without certificates, it looks for those of kubeadm, \
            kubespray, K3s, RKE2, Talos and k0s on this host.

            Latency and load come from each member's /metrics. If the client URL does not serve them, as with K3s, give \
            --metrics-urls. etcd 3.5 reports its quota only there, so give --quota for members whose metrics are unreachable.

            Exits with 1 if it finds a problem.

            Examples:
              sudo quorate diagnose
              quorate diagnose --endpoints https://10.0.0.5:2379 --cacert ca.crt \\
                --cert client.crt --key client.key -o json
              sudo quorate diagnose --metrics-urls http://127.0.0.1:2381 --quota 2Gi
              sudo quorate diagnose -o spec > control-plane.yaml
            """)

    enum Form: String, ExpressibleByArgument, CaseIterable {
        case json, spec
    }

    @Option(name: .shortAndLong, help: "Print the report as JSON, or only the spec that backs this cluster up.")
    var output: Form?

    @Option(name: .long, help: "The cluster's name in that spec.")
    var name = "control-plane"

    @Option(name: .long, help: "For how many seconds to measure latency and load.")
    var seconds: UInt16 = 5

    @Option(
        name: .customLong("metrics-urls"),
        help: ArgumentHelp("Comma-separated URLs from etcd's --listen-metrics-urls.", valueName: "urls"))
    var metricsURLs: [String] = []

    @Option(name: .long, help: ArgumentHelp("The quota of members that do not report it, such as 8Gi.", valueName: "size"))
    var quota: String?

    @OptionGroup(title: "Access to the etcd cluster") var etcd: EtcdctlOptions

    func validate() throws {
        guard isLabel(self.name, isLowercase: true) else {
            throw ValidationError("--name must have only lower-case letters, digits and -, such as control-plane.")
        }
        guard self.quota.map({ ExternalSpec.parseQuota($0) != nil }) ?? true else {
            throw ValidationError("--quota must be a size from 1Mi to 1Pi, such as 8Gi.")
        }
        guard self.metricsBaseURLs.allSatisfy({ $0.wholeMatch(of: #/https?://[^/?#@ ]+:[0-9]{1,5}/#) != nil }) else {
            throw ValidationError("--metrics-urls must be URLs with a scheme and a port, such as http://127.0.0.1:2381.")
        }
    }

    /// Without the path that a URL copied from a scrape configuration has.
    private var metricsBaseURLs: [String] {
        let urls: [Substring] = self.metricsURLs.flatMap { $0.split(separator: ",") }
        return urls.map { url in
            let path = ["/metrics", "/"].first { url.hasSuffix($0) } ?? ""
            return String(url.dropLast(path.count))
        }
    }

    func run() async throws {
        let output = Output.standard()
        var access = try self.etcd.access(environment: ProcessEnvironment.variable, disk: RealDisk())
        access.spec.metricsURLs = self.metricsBaseURLs
        access.spec.quota = self.quota.flatMap(ExternalSpec.parseQuota)
        if let distribution = access.distribution { output.note("Using the certificates of \(distribution).\n") }
        let connector = GRPCConnector()
        let diagnosis = await self.diagnose(access, connector, output)
        let largest = self.output == .spec ? [] : await self.largestResources(diagnosis, access, connector, output)
        let notes = self.output == .spec ? [] : await self.encryptionNotes(diagnosis, access, connector)
        await connector.close()
        switch self.output {
        case .spec:
            guard diagnosis.status.clusterID != nil else {
                throw CommandError(.failed, diagnosis.problems.first?.message ?? "no member responds")
            }
            var spec = access.spec
            spec.clusterID = diagnosis.status.clusterID
            spec.endpoints += diagnosis.members.filter { $0.status.state != .unknown }.map(\.status.endpoint).filter {
                !$0.isEmpty && !spec.endpoints.contains($0)
            }
            return output.write(DiagnosisView.spec(named: self.name, spec))
        case .json: output.print(DiagnosisView.node(diagnosis, largest: largest, notes: notes))
        case nil: output.print(DiagnosisView.lines(diagnosis, largest: largest, notes: notes, style: output.terminal.style))
        }
        if !diagnosis.problems.isEmpty { throw CommandError.quietly(.failed) }
    }

    private func diagnose(_ access: EtcdctlOptions.Access, _ connector: GRPCConnector, _ output: Output) async -> Diagnosis {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: self.name), spec: EtcdClusterSpec())
        cluster.spec.external = access.spec
        let probe = ExternalProbe(connector: connector, credentials: access.credentials, timeout: .seconds(5))
        var observed = await probe.observe(access.spec, cluster.status)
        observed.certificateFiles = access.expiry
        let members = self.output == .spec ? [] : observed.members.filter { $0.status != nil }
        var (metrics, data) = ([String: [MemberMetrics]](), DataCheck())
        if !members.isEmpty {
            output.note("Measuring \(Human.count(members.count, "member")) for \(self.seconds) s, then comparing their data.\n")
            // Hashing slows the members down, so it comes second.
            metrics = await self.measure(members, as: access.credentials)
            for number in 1...DataCheck.proof where data.proven == nil {
                data.follow(await probe.compareData(observed, number: number))
            }
        }
        let now = metrics.values.joined().map(\.time).max() ?? SystemClock().now()
        return Diagnosis(cluster, observed, metrics: metrics, data: data, now: now)
    }

    private func encryptionNotes(
        _ diagnosis: Diagnosis, _ access: EtcdctlOptions.Access, _ connector: GRPCConnector
    ) async -> [String] {
        let probe = ExternalProbe(connector: connector, credentials: access.credentials, timeout: .seconds(5))
        guard let member = diagnosis.members.first(where: { $0.status.dbSize > 0 }),
            let found = await probe.encryptionAtRest(at: member.status.endpoint), !found.keyIDs.isEmpty
        else { return [] }
        let note =
            "Secrets are encrypted at rest (\(found.keyIDs.joined(separator: ", "))), so a backup needs the encryption "
            + "configuration too. quorate protect stores it, with the CAs."
        return [note] + [found.kmsAdvice].compactMap(\.self)
    }

    private func largestResources(
        _ diagnosis: Diagnosis, _ access: EtcdctlOptions.Access, _ connector: GRPCConnector, _ output: Output
    ) async -> [UsageReport.Row] {
        guard let member = diagnosis.members.first(where: { $0.status.dbSize > 0 }) else { return [] }
        let client = connector.connect(to: [member.status.endpoint], timeout: .seconds(5), as: access.credentials)
        do {
            return Array(try await LiveObjects(client, KeyLayout()).largestResources().prefix(5))
        } catch {
            output.note("The sizes of Kubernetes resources could not be read: \(error)\n")
            return []
        }
    }

    private func measure(_ members: [ObservedMember], as credentials: ClientCredentials) async -> [String: [MemberMetrics]] {
        var metrics: [String: [MemberMetrics]] = [:]
        for pause in [0, self.seconds] {
            try? await Task.sleep(for: .seconds(pause))
            var samples: [String: MemberMetrics] = [:]
            for target in members + self.metricsBaseURLs.map(ObservedMember.init(metricsURL:)) {
                guard let text = await HTTPMetricsReader().metrics(at: target.endpoint, as: credentials) else { continue }
                samples[target.name] = MemberMetrics(metrics: text, at: SystemClock().now())
            }
            for member in members {
                if let sample = member.metrics(among: samples) { metrics[member.name, default: []].append(sample) }
            }
        }
        return metrics
    }
}
