internal import APIServer
internal import Agents
internal import ArgumentParser
internal import Client
internal import ControlPlane
internal import Controller
internal import HTTPServer
internal import Network
internal import Platform
internal import Resources
internal import Services

/// `quorate run`: the controller itself.
struct Run: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run the controller, which reconciles clusters with their specs.",
        discussion: """
            The controller watches its spec files, and applies each change. An invalid spec changes nothing, and is reported \
            with its file, line and column. Members keep running when the controller exits, and the next controller finds them \
            again.

            On a terminal, a live table is shown. Otherwise, in the background, or with --log-format, logs are written to \
            standard error. Ctrl-C stops the controller, not the members.

            Examples:
              quorate run examples/orders.yaml
              quorate run --recursive clusters/
              quorate run specs/ --data-dir data/.controller --log-format json
              quorate run specs/ --listen 127.0.0.1:7300
              quorate run specs/ --metrics-listen 0.0.0.0:7303
              quorate run specs/ --listen 0.0.0.0:7300 --tls-cert-file server.crt \\
                --tls-private-key-file server.key --client-ca-file ca.crt
              quorate run --kubernetes --kubeconfig ~/.kube/config
              quorate run specs/ --recover
              quorate run specs/ --store https://10.0.0.1:2379,https://10.0.0.2:2379 \\
                --store-cacert ca.crt --store-cert client.crt --store-key client.key
            """)

    @Argument(help: ArgumentHelp("Spec files and directories to watch. Optional.", valueName: "spec"), completion: .file())
    var specs: [String] = []

    @OptionGroup var directories: SpecDirectoryOptions
    @OptionGroup var kubernetes: KubernetesRunOptions
    @OptionGroup var recovery: RecoverOptions

    @Option(
        name: .long, help: ArgumentHelp("The directory for the controller's state.", valueName: "dir"), completion: .directory)
    var dataDir = "data/.controller"

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The address of the controller's API: unix:PATH or HOST:PORT.",
            discussion: """
                The default is a socket that only you can open: quorate.sock in $XDG_RUNTIME_DIR, in /run/quorate for root and \
                services, or else in /tmp/quorate-UID. A second controller needs its own address. With 127.0.0.1:PORT, every \
                user on this host has full access. Any other address requires the three TLS flags, and any client with a \
                certificate signed by the CA in --client-ca-file has full access.
                """, valueName: "address"))
    var listen: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "An extra address that serves only /metrics, /healthz, /livez and /readyz, such as 0.0.0.0:7303.",
            discussion: """
                It has no TLS, and is meant for Prometheus on other hosts. Anyone who can reach it sees the metrics and the \
                names of clusters and members, but can change nothing. With port 0, a free port is chosen and logged. \
                The default is $QUORATE_METRICS_LISTEN.
                """, valueName: "address"))
    var metricsListen: String?

    @Option(
        name: .long, help: ArgumentHelp("The server certificate for --listen HOST:PORT.", valueName: "file"),
        completion: .file())
    var tlsCertFile: String?

    @Option(name: .long, help: ArgumentHelp("The server certificate's key.", valueName: "file"), completion: .file())
    var tlsPrivateKeyFile: String?

    @Option(
        name: .long, help: ArgumentHelp("The CA that must have signed client certificates.", valueName: "file"),
        completion: .file())
    var clientCaFile: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Keep the state in an etcd cluster instead. Several controllers can share it, and elect a leader.",
            valueName: "url,…"))
    var store: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The address at which other hosts join with quorate agent, such as 10.0.0.10:7301 or [fd00::10]:7301.",
            valueName: "host:port")
    )
    var joinListen: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The CA certificate of an https --store. The default is the system's CAs.", valueName: "file"),
        completion: .file())
    var storeCacert: String?

    @Option(
        name: .long, help: ArgumentHelp("The client certificate for an https --store.", valueName: "file"), completion: .file())
    var storeCert: String?

    @Option(
        name: .long,
        help: ArgumentHelp("The client certificate's key. The default is the certificate's file.", valueName: "file"),
        completion: .file())
    var storeKey: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The key file that encrypts the private keys of CAs.",
            discussion: """
                The default is secrets.key in --data-dir, which is created when it is first needed. Controllers that share a \
                --store need the same file. Keep a copy of it, separate from the backups.
                """, valueName: "file"), completion: .file())
    var keyFile: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "How many clusters are reconciled at once, not counting those that wait for a slow response.", valueName: "number"))
    var workers = ClusterController.defaultWorkers

    @Option(name: .long, help: ArgumentHelp("text or json, instead of the live table.", valueName: "format"))
    var logFormat: LogFormat?

    @Option(
        name: .long, help: ArgumentHelp("trace, debug, info, notice, warning, error or critical.", valueName: "level"),
        completion: .list(LogOptions.levels))
    var logLevel = "info"

    func validate() throws {
        try self.kubernetes.check(specs: self.specs, store: self.store)
        try self.recovery.check(isKubernetes: self.kubernetes.isGiven)
        _ = try self.listenAddress()
        _ = try self.joinListen.map { try self.hostAndPort($0) }
        _ = try self.metricsAddress()
        guard (1...1024).contains(self.workers) else { throw ValidationError("--workers takes a number from 1 to 1024.") }
        guard LogOptions.levels.contains(self.logLevel) else {
            throw ValidationError("--log-level must be one of \(LogOptions.levels.joined(separator: ", "))")
        }
        if let url = self.stores.first(where: { !$0.hasPrefix("http://") && !$0.hasPrefix("https://") && SocketURL($0) == nil })
        {
            throw ValidationError("--store takes URLs such as http://127.0.0.1:2379, not \"\(url)\"")
        }
        if try self.storeFiles() != nil,
            !self.stores.contains(where: { $0.hasPrefix("https://") || SocketURL($0)?.usesTLS == true })
        {
            throw ValidationError("--store-cacert, --store-cert and --store-key require a --store with https or unixs URLs")
        }
    }

    func run() async throws {
        OpenFiles.raiseLimit()
        Terminal.writeFromBackground()
        let listen = try self.listenAddress()
        let keyFile = self.keyFile ?? "\(self.dataDir)/secrets.key"
        let recovery = try self.recovery.run(
            dataDirectory: self.dataDir, stores: self.recovery.backupStores(among: self.allStores),
            specs: self.completeSpecFiles())
        var options = try RunOptions(
            specs: self.specs, isRecursive: self.directories.isRecursive, dataDirectory: self.dataDir, keyFile: keyFile,
            listen: listen, listenFiles: self.listenFiles(), store: self.stores,
            storeFiles: self.storeFiles(), joinListen: self.joinListen.map { try self.hostAndPort($0) },
            metricsListen: self.metricsAddress(),
            kubernetes: self.kubernetes.run(
                listen: listen, files: self.listenFiles(), keepsKeyFile: self.keyFile == nil),
            recovery: recovery)
        options.workers = self.workers
        if let recovery, !recovery.isApproved { throw try await Controller.show(recovery, options, logFormat: self.logFormat) }
        try await Controller.run(options, LogOptions(format: self.logFormat, level: self.logLevel))
    }

    /// The spec files for --recover, which reads them only once.
    private func completeSpecFiles() throws(CommandError) -> [String] {
        guard self.recovery.recover else { return [] }
        let files = self.specs.flatMap { SpecListing($0, isRecursive: self.directories.isRecursive, disk: RealDisk()).files }
        if let file = files.first(where: SpecFiles.isBeingWritten) {
            throw CommandError(.failed, "\(file) is still being written; run the command again when its writer has closed it")
        }
        return files
    }

    private func hostAndPort(_ text: String) throws -> HostAndPort {
        guard let place = HostAndPort(text), !place.isEveryAddress, place.host.lowercased() != "localhost" else {
            throw ValidationError(
                "--join-listen takes an address that other hosts can reach, and a port: 10.0.0.10:7301 or [fd00::10]:7301")
        }
        return place
    }

    private func metricsAddress() throws -> HostAndPort? {
        guard let text = self.metricsListen ?? ProcessEnvironment.variable(ProtectionService.metricsVariable), !text.isEmpty
        else { return nil }
        guard let place = HostAndPort(text, leastPort: 0) else {
            throw ValidationError(
                "--metrics-listen takes an address of this host, and a port: 0.0.0.0:7303, 127.0.0.1:7303 or [::]:7303")
        }
        return place
    }

    private func listenFiles() throws -> TLSFiles? {
        let files = [self.tlsCertFile, self.tlsPrivateKeyFile, self.clientCaFile].compactMap(\.self)
        guard !files.isEmpty else { return nil }
        guard files.count == 3 else {
            throw ValidationError("--tls-cert-file, --tls-private-key-file and --client-ca-file must be given together")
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
            throw ValidationError(
                "--tls-cert-file requires --listen HOST:PORT; a socket is private to its owner, and needs no TLS")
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

extension LogFormat: ExpressibleByArgument {}
