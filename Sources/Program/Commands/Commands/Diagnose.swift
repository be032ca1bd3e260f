internal import ArgumentParser
internal import Client
internal import Planning
internal import Platform
internal import Resources

struct Diagnose: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diagnose", abstract: "Check the health of any running etcd cluster.",
        discussion: """
            Needs no controller, and changes nothing in it. Reports quorum, alarms, disk and peer latency, quota, fragmentation, \
            whether the members' data agrees, certificate expiry and risky versions, each with its remedy. The data of a \
            database over 32 MiB is compared only with --allow-pause. For Kubernetes, it also lists the largest resources.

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

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The age identity that the spec encrypts backups for. It is created if it is missing. The default is ./NAME.identity.",
            valueName: "file"),
        completion: .file())
    var identity: String?

    @Option(name: .long, help: "For how many seconds to measure latency and load.")
    var seconds: UInt16 = 5

    @Option(
        name: .customLong("metrics-urls"),
        help: ArgumentHelp("Comma-separated URLs from etcd's --listen-metrics-urls.", valueName: "urls"))
    var metricsURLs: [String] = []

    @Option(name: .long, help: ArgumentHelp("The quota of members that do not report it, such as 8Gi.", valueName: "size"))
    var quota: String?

    @Flag(
        name: .long,
        help: """
            Compare the data of a large database too. One member after another then applies no writes, for a second for each \
            GB, or for minutes if its database is not in the page cache. A difference is confirmed by two more scans.
            """)
    var allowPause = false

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
        let examiner = ClusterExaminer(access)
        let seconds = self.output == .spec ? nil : self.seconds
        let diagnosis = await examiner.diagnose(named: self.name, seconds: seconds, mayPause: self.allowPause, output)
        let largest = self.output == .spec ? [] : await examiner.largestResources(diagnosis, output)
        let notes = self.output == .spec ? [] : await examiner.encryptionNotes(diagnosis)
        await examiner.close()
        switch self.output {
        case .spec:
            guard diagnosis.status.clusterID != nil, !diagnosis.isSplit else {
                throw CommandError(.failed, diagnosis.problems.first?.message ?? "no member responds")
            }
            var spec = access.spec
            spec.clusterID = diagnosis.status.clusterID
            spec.endpoints += diagnosis.members.filter { $0.status.state != .unknown }.map(\.status.endpoint).filter {
                !$0.isEmpty && !spec.endpoints.contains($0)
            }
            let path = absolutePath(self.identity ?? "\(self.name).identity")
            let identity = try SpecIdentity(at: path, on: RealDisk())
            if identity.isNew {
                output.note("\(path) is the key of the backups. Keep a copy on another host, and not in Git.\n")
            }
            return output.write(DiagnosisView.spec(named: self.name, spec, identity.encryption))
        case .json: output.print(DiagnosisView.node(diagnosis, largest: largest, notes: notes))
        case nil: output.print(DiagnosisView.lines(diagnosis, largest: largest, notes: notes, style: output.terminal.style))
        }
        if !diagnosis.problems.isEmpty { throw CommandError.quietly(.failed) }
    }
}
