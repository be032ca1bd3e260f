internal import ArgumentParser
internal import Certificates
internal import Domain
internal import KubernetesOperator
internal import Platform
internal import YAML

/// How the controller is found, and in which namespace a command looks.
struct ServerOptions: ParsableArguments {
    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            "The namespace. The default is the kubeconfig's with --kubernetes, and otherwise \"default\".", valueName: "name"),
        completion: .names(.namespaces))
    var namespace: String?

    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        try Self.validate(namespace: self.namespace)
    }

    static func validate(namespace: String?) throws {
        guard let namespace, namespace.isEmpty || namespace.contains("/") else { return }
        throw ValidationError("\(quoted(namespace)) is not a valid namespace; omit it for the default.")
    }

    /// - Parameter isPlugin: Whether kubectl has started this program: then the operator is meant, unless `--server` is given.
    func address(isPlugin: Bool = Caller.isPlugin) throws(CommandError) -> ServerAddress {
        if self.connection.kubernetes || isPlugin && self.connection.server == nil {
            let place = OperatorLocation(
                kubeconfig: self.connection.kubeconfig.choice,
                namespace: self.connection.operatorNamespace ?? OperatorLocation.standardNamespace)
            return ServerAddress(place, namespace: self.namespace)
        }
        func value(_ given: String?, _ variable: String) -> String? {
            given ?? ProcessEnvironment.variable(variable).flatMap { $0.isEmpty ? nil : $0 }
        }
        let files = try TLSFiles.ofClient(
            cacert: value(self.connection.cacert, "QUORATE_CACERT"), cert: value(self.connection.cert, "QUORATE_CERT"),
            key: value(self.connection.key, "QUORATE_KEY"))
        var address = try ServerAddress(
            value(self.connection.server, "QUORATE_SERVER") ?? StandardSocket.own.toAsk(), as: files)
        address.namespace = self.namespace
        return address
    }

    /// What leads to the same controller from another command line. ``Caller`` adds the namespace and the operator.
    var words: [String] {
        guard !self.connection.kubernetes, !Caller.isPlugin else { return [] }
        let options = [
            ("--server", self.connection.server), ("--cacert", self.connection.cacert), ("--cert", self.connection.cert),
            ("--key", self.connection.key),
        ]
        return options.flatMap { name, value in value.map { [name, $0] } ?? [] }
    }
}

extension ServerOptions {
    init(_ connection: ConnectionOptions, namespace: String?) {
        self.init()
        self.connection = connection
        self.namespace = namespace
    }
}

/// How the controller is found.
struct ConnectionOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The controller's address, as given to `run --listen`, or a URL.",
            discussion: "The default is QUORATE_SERVER, or else the default socket of `quorate run`.",
            valueName: "address"))
    var server: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The CA certificate of an https controller (or QUORATE_CACERT). The default is the system's CAs.",
            valueName: "file"), completion: .file())
    var cacert: String?

    @Option(
        name: .long,
        help: ArgumentHelp("The client certificate for an https controller (or QUORATE_CERT).", valueName: "file"),
        completion: .file())
    var cert: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The client certificate's key (or QUORATE_KEY). The default is the certificate's file.", valueName: "file"),
        completion: .file())
    var key: String?

    @Flag(name: .long, help: "Connect to the operator in Kubernetes, as the user of your kubeconfig.")
    var kubernetes = false

    @OptionGroup var kubeconfig: KubeconfigOptions

    @Option(name: .long, help: ArgumentHelp("With --kubernetes: the namespace that the operator runs in.", valueName: "name"))
    var operatorNamespace: String?

    func validate() throws {
        try ServerOptions.validate(namespace: self.operatorNamespace)
        guard !self.kubernetes || self.server == nil else {
            throw ValidationError("--kubernetes and --server cannot be combined.")
        }
        let isForKubernetes = !self.kubeconfig.words.isEmpty || self.operatorNamespace != nil
        guard self.kubernetes || Caller.isPlugin || !isForKubernetes else {
            throw ValidationError("--kubeconfig, --context and --operator-namespace require --kubernetes.")
        }
    }
}
