internal import ArgumentParser
internal import Client
internal import KubernetesClient
internal import Network
internal import Platform

/// How the controller is found, and in which namespace a command looks.
///
/// It has no nested option groups: in a debug build, each level makes parsing four times slower.
struct ServerOptions: ParsableArguments {
    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            "The namespace. The default is the kubeconfig's with --kubernetes, and otherwise \"default\".", valueName: "name"),
        completion: .names(.namespaces))
    var namespace: String?

    @Option(help: .server) var server: String?
    @Option(help: .cacert, completion: .file()) var cacert: String?
    @Option(help: .cert, completion: .file()) var cert: String?
    @Option(help: .key, completion: .file()) var key: String?
    @Flag(help: .kubernetes) var kubernetes = false
    @Option(help: .kubeconfig, completion: .file()) var kubeconfig: String?
    @Option(help: .context) var context: String?
    @Option(help: .operatorNamespace) var operatorNamespace: String?

    var kubeconfigChoice: KubeconfigChoice { KubeconfigChoice(file: self.kubeconfig, context: self.context) }

    func validate() throws {
        try Self.validate(namespace: self.namespace)
        try Self.validate(namespace: self.operatorNamespace)
        guard !self.kubernetes || self.server == nil else {
            throw ValidationError("--kubernetes and --server cannot be combined.")
        }
        let isForKubernetes = (self.kubeconfig ?? self.context ?? self.operatorNamespace) != nil
        guard self.kubernetes || Caller.isPlugin || !isForKubernetes else {
            throw ValidationError("--kubeconfig, --context and --operator-namespace require --kubernetes.")
        }
    }

    static func validate(namespace: String?) throws {
        guard let namespace, namespace.isEmpty || namespace.contains("/") else { return }
        throw ValidationError("\(quoted(namespace)) is not a valid namespace; omit it for the default.")
    }

    /// - Parameter isPlugin: Whether kubectl has started this program: then the operator is meant, unless `--server` is given.
    func address(isPlugin: Bool = Caller.isPlugin) throws(CommandError) -> ServerAddress {
        if self.kubernetes || isPlugin && self.server == nil {
            let place = OperatorLocation(
                kubeconfig: self.kubeconfigChoice,
                namespace: self.operatorNamespace ?? OperatorLocation.standardNamespace)
            return ServerAddress(place, namespace: self.namespace)
        }
        func value(_ given: String?, _ variable: String) -> String? {
            given ?? ProcessEnvironment.variable(variable).flatMap { $0.isEmpty ? nil : $0 }
        }
        let files = try TLSFiles.ofClient(
            cacert: value(self.cacert, "QUORATE_CACERT"), cert: value(self.cert, "QUORATE_CERT"),
            key: value(self.key, "QUORATE_KEY"))
        let text = if let given = value(self.server, "QUORATE_SERVER") { given } else { try StandardSocket.own.toAsk() }
        var address = try ServerAddress(text, as: files)
        address.namespace = self.namespace
        return address
    }

    /// What leads to the same controller from another command line.
    private var words: [String] {
        let options = [
            ("--server", self.server), ("--cacert", self.cacert), ("--cert", self.cert),
            ("--key", self.key),
        ]
        return options.flatMap { name, value in value.map { [name, $0] } ?? [] }
    }
}

extension ServerOptions {
    /// The options of a command line that has only these two.
    static func plain(server: String?, namespace: String?) -> ServerOptions {
        var options = ServerOptions()
        options.namespace = namespace
        options.server = server
        options.cacert = nil
        options.cert = nil
        options.key = nil
        options.kubernetes = false
        options.kubeconfig = nil
        options.context = nil
        options.operatorNamespace = nil
        return options
    }

    func with(namespace: String?) -> ServerOptions {
        var options = self
        options.namespace = namespace
        return options
    }

    /// The commands that talk to a controller.
    private static let commands: Set<String> = {
        let all = Quorate.configuration.groupedSubcommands.flatMap(\.subcommands).filter { $0 is any ControllerCommand.Type }
        let others: [any ParsableCommand.Type] = [
            CertificatesCommand.self, Dashboard.self, DrillCommand.self, HostCommand.self,
        ]
        return Set((all + others).map { $0._commandName })
    }()

    /// Whether an operator in Kubernetes is asked.
    var meansOperator: Bool { self.kubernetes || Caller.isPlugin && self.server == nil }

    func caller(isPlugin: Bool = Caller.isPlugin, isSudo: Bool = Caller.isSudo) -> Caller {
        guard self.kubernetes || isPlugin else {
            return Caller(
                words: (isSudo ? ["sudo"] : []) + ["quorate"] + self.words + (self.namespace.map { ["-n", $0] } ?? []),
                commands: Self.commands)
        }
        var words = isPlugin ? ["kubectl", "quorate"] : ["quorate", "--kubernetes"]
        if self.server != nil { words += self.words }
        if let kubeconfig { words += ["--kubeconfig", kubeconfig] }
        if let context { words += ["--context", context] }
        if let operatorNamespace { words += ["--operator-namespace", operatorNamespace] }
        if let namespace { words += ["-n", namespace] }
        return Caller(words: words, commands: Self.commands)
    }
}

/// ``ServerOptions`` for commands whose `-n` is not the cluster's namespace.
struct ConnectionOptions: ParsableArguments {
    @Option(help: .server) var server: String?
    @Option(help: .cacert, completion: .file()) var cacert: String?
    @Option(help: .cert, completion: .file()) var cert: String?
    @Option(help: .key, completion: .file()) var key: String?
    @Flag(help: .kubernetes) var kubernetes = false
    @Option(help: .kubeconfig, completion: .file()) var kubeconfig: String?
    @Option(help: .context) var context: String?
    @Option(help: .operatorNamespace) var operatorNamespace: String?

    func validate() throws { try self.serverOptions(namespace: nil).validate() }

    func serverOptions(namespace: String?) -> ServerOptions {
        var options = ServerOptions.plain(server: self.server, namespace: namespace)
        options.cacert = self.cacert
        options.cert = self.cert
        options.key = self.key
        options.kubernetes = self.kubernetes
        options.kubeconfig = self.kubeconfig
        options.context = self.context
        options.operatorNamespace = self.operatorNamespace
        return options
    }
}

extension ArgumentHelp {
    static var kubeconfig: Self {
        Self(
            "The kubeconfig file. The default is KUBECONFIG or ~/.kube/config, or in a pod its service account.",
            valueName: "file")
    }

    static var context: Self { Self("The kubeconfig context. The default is the current context.", valueName: "name") }

    fileprivate static var server: Self {
        Self(
            "The controller's address, as given to `run --listen`, or a URL.",
            discussion: "The default is QUORATE_SERVER, or else the default socket of `quorate run`.", valueName: "address")
    }

    fileprivate static var cacert: Self {
        Self(
            "The CA certificate of an https controller (or QUORATE_CACERT). The default is the system's CAs.", valueName: "file"
        )
    }

    fileprivate static var cert: Self {
        Self("The client certificate for an https controller (or QUORATE_CERT).", valueName: "file")
    }

    fileprivate static var key: Self {
        Self("The client certificate's key (or QUORATE_KEY). The default is the certificate's file.", valueName: "file")
    }

    fileprivate static var kubernetes: Self { "Connect to the operator in Kubernetes, as the user of your kubeconfig." }

    fileprivate static var operatorNamespace: Self {
        Self(
            "With --kubernetes: the namespace that the operator runs in. The default is \(OperatorLocation.standardNamespace).",
            valueName: "name")
    }
}
