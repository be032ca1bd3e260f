internal import APIServer
internal import Agents
internal import ArgumentParser
internal import Certificates
internal import Domain
internal import HTTPServer
internal import KubernetesOperator
internal import Platform
internal import Rendering

/// `quorate run`: the controller itself.
struct Run: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run the controller, which keeps clusters as their specs say.",
        discussion: """
            The controller reads a spec file again when it changes, and changes the cluster accordingly. A file with an error \
            changes nothing; the error is reported with file, line and column. Members go on when the controller ends, and the \
            next controller finds them again.

            On a terminal a live table is shown; elsewhere, in the background, and where --log-format is given, log lines are \
            written to standard error. Ctrl-C ends the controller, not the members.

            Examples:
              quorate run examples/orders.yaml
              quorate run specs/ --data-dir data/.controller --log-format json
              quorate run specs/ --listen 127.0.0.1:7300
              quorate run specs/ --metrics-listen 0.0.0.0:7303
              quorate run specs/ --listen 0.0.0.0:7300 --tls-cert-file server.crt --tls-private-key-file server.key \
                --client-ca-file ca.crt
              quorate run --kubernetes --kubeconfig ~/.kube/config
              quorate run specs/ --recover
              quorate run specs/ --store https://10.0.0.1:2379,https://10.0.0.2:2379 --store-cacert ca.crt \
                --store-cert client.crt --store-key client.key
            """)

    @Argument(help: ArgumentHelp("Files and directories of specs; may be left out.", valueName: "spec"), completion: .file())
    var specs: [String] = []

    @OptionGroup var kubernetes: KubernetesRunOptions
    @OptionGroup var recovery: RecoverOptions

    @Option(name: .long, help: ArgumentHelp("Where the controller keeps its state.", valueName: "dir"), completion: .directory)
    var dataDir = "data/.controller"

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Where the other commands reach the controller: unix:PATH or HOST:PORT.",
            discussion: """
                The default is a socket that only you can open: quorate.sock in $XDG_RUNTIME_DIR, in /run/quorate for root and \
                services, or in /tmp/quorate-UID where the system has no such directory for you. A second controller needs an \
                address of its own. With 127.0.0.1:PORT everybody on this machine can do what you can. An address that other \
                machines reach needs the three TLS flags: then anyone with a certificate from the authority of \
                --client-ca-file can.
                """, valueName: "address"))
    var listen: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Serve /metrics, /healthz, /livez and /readyz here too, and nothing else: 0.0.0.0:7303.",
            discussion: """
                Without TLS, for Prometheus on other machines: anyone who reaches this address sees figures and the names of \
                clusters \
                and members, and can change nothing. With port 0 a free one is chosen; the log has it.
                """, valueName: "address"))
    var metricsListen: String?

    @Option(
        name: .long, help: ArgumentHelp("The certificate to serve --listen HOST:PORT with.", valueName: "file"),
        completion: .file())
    var tlsCertFile: String?

    @Option(name: .long, help: ArgumentHelp("Its key.", valueName: "file"), completion: .file())
    var tlsPrivateKeyFile: String?

    @Option(
        name: .long, help: ArgumentHelp("The authority whose certificates clients must show.", valueName: "file"),
        completion: .file())
    var clientCaFile: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Keep the state in an etcd cluster instead. Several controllers can share it: one acts at a time.",
            valueName: "url,…"))
    var store: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Where other machines join with quorate agent, to run members: an address that they reach, such as 10.0.0.10:7301 "
                + "or [fd00::10]:7301.", valueName: "host:port")
    )
    var joinListen: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The authority of an https store's certificates; by default those of the system.", valueName: "file"),
        completion: .file())
    var storeCacert: String?

    @Option(
        name: .long, help: ArgumentHelp("The certificate to show to an https store.", valueName: "file"), completion: .file())
    var storeCert: String?

    @Option(
        name: .long, help: ArgumentHelp("Its key; by default in the certificate's file.", valueName: "file"),
        completion: .file())
    var storeKey: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The key that encrypts the keys of certificate authorities.",
            discussion: """
                The default is secrets.key in --data-dir. It is made when it is first needed. Controllers that share a --store \
                need the same file: copy it, and keep a copy apart from the backups.
                """, valueName: "file"), completion: .file())
    var keyFile: String?

    @Option(name: .long, help: ArgumentHelp("text or json, instead of the live table.", valueName: "format"))
    var logFormat: LogFormat?

    @Option(
        name: .long, help: ArgumentHelp("trace, debug, info, notice, warning, error or critical.", valueName: "level"),
        completion: .list(RunOptions.logLevels))
    var logLevel = "info"

    func validate() throws {
        try self.kubernetes.check(specs: self.specs, store: self.store)
        try self.recovery.check(isKubernetes: self.kubernetes.isGiven)
        _ = try self.listenAddress()
        _ = try self.joinListen.map { try self.hostAndPort($0) }
        _ = try self.metricsAddress()
        guard RunOptions.logLevels.contains(self.logLevel) else {
            throw ValidationError("--log-level is one of \(RunOptions.logLevels.joined(separator: ", "))")
        }
        if let url = self.stores.first(where: { !$0.hasPrefix("http://") && !$0.hasPrefix("https://") }) {
            throw ValidationError("--store takes URLs such as http://127.0.0.1:2379, not \"\(url)\"")
        }
        if try self.storeFiles() != nil, !self.stores.contains(where: { $0.hasPrefix("https://") }) {
            throw ValidationError("--store-cacert, --store-cert and --store-key are for a --store with https URLs")
        }
    }

    func run() async throws {
        OpenFiles.raiseLimit()
        Terminal.writeFromBackground()
        let listen = try self.listenAddress()
        let keyFile = self.keyFile ?? "\(self.dataDir)/secrets.key"
        let recovery = try self.recovery.run(
            dataDirectory: self.dataDir, stores: self.recovery.backupStores(among: self.allStores), specs: self.specs)
        let options = try RunOptions(
            specs: self.specs, dataDirectory: self.dataDir, keyFile: keyFile,
            listen: listen, listenFiles: self.listenFiles(), store: self.stores,
            storeFiles: self.storeFiles(), joinListen: self.joinListen.map { try self.hostAndPort($0) },
            metricsListen: self.metricsAddress(), logFormat: self.logFormat, logLevel: self.logLevel,
            kubernetes: self.kubernetes.run(
                listen: listen, files: self.listenFiles(), keepsKeyFile: self.keyFile == nil),
            recovery: recovery)
        if let recovery, !recovery.isApproved { throw try await Controller.show(recovery, options) }
        try await Controller.run(options)
    }

    private func hostAndPort(_ text: String) throws -> HostAndPort {
        guard let place = HostAndPort(text), !place.isEveryAddress, place.host.lowercased() != "localhost" else {
            throw ValidationError(
                "--join-listen takes the address that other machines reach, and a port: 10.0.0.10:7301 or [fd00::10]:7301")
        }
        return place
    }

    private func metricsAddress() throws -> HostAndPort? {
        guard let text = self.metricsListen else { return nil }
        guard let place = HostAndPort(text, leastPort: 0) else {
            throw ValidationError(
                "--metrics-listen takes an address of this machine, and a port: 0.0.0.0:7303, 127.0.0.1:7303 or [::]:7303")
        }
        return place
    }

    private func listenFiles() throws -> TLSFiles? {
        let files = [self.tlsCertFile, self.tlsPrivateKeyFile, self.clientCaFile].compactMap(\.self)
        guard !files.isEmpty else { return nil }
        guard files.count == 3 else {
            throw ValidationError("--tls-cert-file, --tls-private-key-file and --client-ca-file are given together")
        }
        return TLSFiles(certificate: files[0], key: files[1], authorities: files[2])
    }

    private func storeFiles() throws -> TLSFiles? {
        do throws(CommandError) {
            return try .ofClient(cacert: self.storeCacert, cert: self.storeCert, key: self.storeKey, prefix: "--store-")
        } catch {
            throw ValidationError(error.message)
        }
    }

    private func listenAddress() throws -> ListenAddress {
        var text: String
        do throws(CommandError) {
            if let listen = self.listen ?? self.kubernetes.listenAddress() {
                text = listen
            } else {
                text = try StandardSocket.own.toListen()
            }
        } catch {
            throw ValidationError(error.message)
        }
        if text.hasPrefix("unix:"), text != "unix:" { text = "unix:" + absolutePath(String(text.dropFirst("unix:".count))) }
        let isSecured = try self.listenFiles() != nil
        guard !isSecured || !text.hasPrefix("unix:") else {
            throw ValidationError("--tls-cert-file is for --listen HOST:PORT; a socket is the owner's alone, and needs no TLS")
        }
        do throws(ListenError) {
            return try ListenAddress(text, isSecured: isSecured || self.kubernetes.isGiven)
        } catch {
            throw ValidationError("--listen \(error)")
        }
    }

    private var allStores: [String] {
        self.store?.split(separator: ",", omittingEmptySubsequences: false).map(String.init) ?? []
    }

    /// Those that keep the controller's state.
    private var stores: [String] {
        let backups = self.recovery.backupStores(among: self.allStores)
        return self.allStores.filter { !backups.contains($0) }
    }
}

/// The options of `quorate run`.
struct RunOptions: Sendable, Hashable {
    static let logLevels = ["trace", "debug", "info", "notice", "warning", "error", "critical"]

    /// Files and directories.
    var specs: [String]
    var dataDirectory: String
    var keyFile: String
    var listen: ListenAddress
    /// TLS for `listen`: the own certificate, and the authority of the clients' ones. Nil for clear text.
    var listenFiles: TLSFiles?
    /// URLs of the etcd cluster that holds the controller's state; empty for the embedded store.
    var store: [String]
    /// Who the controller is to an `https` store; nil shows nothing, and trusts what the system trusts.
    var storeFiles: TLSFiles?
    /// Where machines join; nil where none can.
    var joinListen: HostAndPort?
    /// Where metrics and probes are served beside the API's addresses; nil for those alone.
    var metricsListen: HostAndPort?
    /// Nil for the live table in the foreground of a terminal, and JSON lines elsewhere.
    var logFormat: LogFormat?
    var logLevel: String
    /// Whether log lines go to a file in `dataDirectory`, as they do where there is a live table.
    var logsToFile = false
    /// Nil without Kubernetes.
    var kubernetes: OperatorSettings?
    /// Nil where no cluster is to be taken over.
    var recovery: RecoveryRun?
}

extension LogFormat: ExpressibleByArgument {}
