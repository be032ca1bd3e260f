internal import APIServer
internal import ArgumentParser
internal import Controller
internal import KubernetesClient
internal import KubernetesOperator
internal import Network
internal import Platform
internal import Resources

/// `quorate run --kubernetes`.
struct KubernetesRunOptions: ParsableArguments {
    @Flag(
        name: .long,
        help: ArgumentHelp(
            "Run as a Kubernetes operator, and keep the state in Kubernetes.",
            discussion: """
                Uses the service account in a pod, and a kubeconfig elsewhere. Specs are Kubernetes objects, and members run \
                in pods. --data-dir does not need to be persistent.
                """))
    var kubernetes = false

    @Option(help: .kubeconfig, completion: .file()) var kubeconfig: String?
    @Option(help: .context) var context: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: manage only this namespace, and keep the state there. The default is all namespaces.",
            valueName: "name"))
    var namespace: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: let a namespace, or * for all, use a backup store or path that is not its own, such as "
                + "staging=s3://backups/production.", valueName: "namespace=location"))
    var allowLocation: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: let clusters send heartbeats to this origin, such as https://ping.example. Can be repeated.",
            valueName: "url"))
    var allowHeartbeat: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp("With --kubernetes: manage only this namespace. Can be repeated.", valueName: "name"))
    var watchNamespace: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: Quorate's image for members' pods. The default is that of the operator's pod.",
            valueName: "name"))
    var image: String?

    @Option(
        name: .customLong("kube-api-qps"),
        help: ArgumentHelp(
            "With --kubernetes: the most requests per second to the API server, not counting leader election. The default is "
                + "\(OperatorSettings.defaultRequestsPerSecond).", valueName: "number"))
    var requestsPerSecond: Int?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: how much of the pod's ephemeral storage warm replicas and WAL spools may use. The default is "
                + "\(quantityText(OperatorSettings.defaultDiskQuota)).", valueName: "size"))
    var diskQuota: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --kubernetes: the percentage of --disk-quota, and of the backup volume, that one namespace's replicas and "
                + "spools may use. The default is \(OperatorSettings.defaultDiskQuotaPercent), or 100 if only one namespace is "
                + "managed.", valueName: "number"))
    var diskQuotaPercent: Int?

    private var diskQuotaBytes: Int64? { self.diskQuota.flatMap { try? parseQuantity($0) } }

    var isGiven: Bool { self.kubernetes }

    /// - Parameters:
    ///   - specs: Of the command line.
    ///   - store: What `--store` was given.
    func check(specs: [String], store: String?) throws(ValidationError) {
        if !self.watchNamespace.isEmpty, !self.kubernetes || self.namespace != nil {
            throw ValidationError("--watch-namespace needs --kubernetes, and cannot be combined with --namespace.")
        }
        if let rate = self.requestsPerSecond, !self.kubernetes || !(1...10_000).contains(rate) {
            throw ValidationError("--kube-api-qps takes a number from 1 to 10000, and needs --kubernetes.")
        }
        if self.diskQuota != nil, !self.kubernetes || self.diskQuotaBytes ?? 0 <= 0 {
            throw ValidationError("--disk-quota takes a size such as 20Gi, and needs --kubernetes.")
        }
        if let percent = self.diskQuotaPercent, !self.kubernetes || !(1...100).contains(percent) {
            throw ValidationError("--disk-quota-percent takes a number from 1 to 100, and needs --kubernetes.")
        }
        if let image = self.image, image.isEmpty || !self.kubernetes {
            throw ValidationError("--image takes the name of an image, and needs --kubernetes.")
        }
        if let wrong = self.allowLocation.first(where: { !self.kubernetes || LocationPolicy.Grant($0) == nil }) {
            throw ValidationError(
                "--allow-location \(wrong): expected NAMESPACE=s3://BUCKET/PREFIX or NAMESPACE=/PATH, with --kubernetes.")
        }
        let origin = /https?:\/\/[^\/@?#\s]+\/?/
        if let wrong = self.allowHeartbeat.first(where: { !self.kubernetes || $0.wholeMatch(of: origin) == nil }) {
            throw ValidationError("--allow-heartbeat \(wrong): expected https://HOST or https://HOST:PORT, with --kubernetes.")
        }
        guard self.kubernetes else {
            guard self.kubeconfig == nil, self.context == nil, self.namespace == nil else {
                throw ValidationError("--kubeconfig, --context and --namespace require --kubernetes.")
            }
            return
        }
        if let spec = specs.first {
            throw ValidationError(
                "With --kubernetes, specs are Kubernetes objects, and no files are watched. Omit \(spec), and "
                    + "run:  kubectl apply -f \(shellQuoted(spec))")
        }
        guard store == nil else {
            throw ValidationError("--kubernetes and --store cannot be combined.")
        }
        if let namespace, namespace.isEmpty || namespace.contains("/") {
            throw ValidationError("--namespace takes the name of a namespace, not \"\(namespace)\".")
        }
    }

    /// In a pod the console is behind a service; nil elsewhere, for the address that every controller has.
    /// - Parameter apiServer: `KUBERNETES_SERVICE_HOST`: pods have addresses of the same kind.
    func listenAddress(apiServer: String? = ProcessEnvironment.variable("KUBERNETES_SERVICE_HOST")) -> String? {
        guard self.kubernetes, self.kubeconfig == nil, self.context == nil, let apiServer, !apiServer.isEmpty else {
            return nil
        }
        return apiServer.contains(":") ? "[::]:7300" : "0.0.0.0:7300"
    }

    /// - Parameter files: TLS of `listen`: then clients show a certificate, and no key.
    func run(listen: ListenAddress, files: TLSFiles?, keepsKeyFile: Bool) -> OperatorSettings? {
        guard self.kubernetes else { return nil }
        // By itself an address is taken only where it is this machine's alone.
        let isReachable = files == nil && (try? ListenAddress("\(listen)")) == nil
        var settings = OperatorSettings(
            kubeconfig: KubeconfigChoice(file: self.kubeconfig, context: self.context), namespace: self.namespace,
            isReachable: isReachable,
            keepsKeyFile: keepsKeyFile, grants: self.allowLocation.compactMap { LocationPolicy.Grant($0) },
            selected: Set(self.watchNamespace), image: self.image)
        settings.allowedHeartbeats = self.allowHeartbeat
        if let rate = self.requestsPerSecond { settings.requestsPerSecond = rate }
        if let bytes = self.diskQuotaBytes { settings.diskQuota = bytes }
        settings.diskQuotaPercent = self.diskQuotaPercent
        return settings
    }
}
