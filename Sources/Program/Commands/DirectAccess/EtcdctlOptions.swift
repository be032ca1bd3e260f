internal import Agents
internal import ArgumentParser
internal import Client
internal import ClusterState
internal import ControlPlane
internal import EtcdWire
internal import Network
internal import Platform
internal import Resources

/// etcdctl's connection flags. Each falls back to its `ETCDCTL_` variable.
struct EtcdctlOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("Comma-separated client URLs. The default is 127.0.0.1:2379.", valueName: "urls"))
    var endpoints: [String] = []

    @Option(name: .long, help: ArgumentHelp("The CA of the members' certificates.", valueName: "file"), completion: .file())
    var cacert: String?

    @Option(name: .long, help: ArgumentHelp("The client certificate.", valueName: "file"), completion: .file())
    var cert: String?

    @Option(name: .long, help: ArgumentHelp("The client certificate's key.", valueName: "file"), completion: .file())
    var key: String?

    @Option(name: .long, help: ArgumentHelp("The user, if authentication is enabled.", valueName: "name[:password]"))
    var user: String?

    @Option(name: .long, help: "The user's password.")
    var password: String?

    @Option(name: .long, help: ArgumentHelp("A file with the user's password.", valueName: "file"), completion: .file())
    var passwordFile: String?

    init() {}

    /// How to reach a cluster.
    struct Access {
        var spec = ExternalSpec()
        var credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil)
        /// When each certificate file expires.
        var expiry: [String: Timestamp] = [:]
        /// The distribution whose files are used, because none were given.
        var distribution: KubernetesDistribution?
    }

    func access(environment: (String) -> String?, disk: any Disk) throws(CommandError) -> Access {
        func setting(_ flag: String?, _ name: String) -> String? {
            (flag ?? environment("ETCDCTL_\(name)")).flatMap { $0.isEmpty ? nil : $0 }
        }
        let given =
            setting(self.endpoints.isEmpty ? nil : self.endpoints.joined(separator: ","), "ENDPOINTS") ?? "127.0.0.1:2379"
        var paths = [setting(self.cacert, "CACERT"), setting(self.cert, "CERT"), setting(self.key, "KEY")]
        var access = Access()
        if paths == [nil, nil, nil], !given.hasPrefix("http://"), SocketURL(given)?.usesTLS != false {
            access.distribution = .detect(on: disk)
        }
        let found = access.distribution?.files(on: disk)
        if let found { paths = [found.authority, found.certificate, found.key] }
        guard (paths[1] == nil) == (paths[2] == nil) else { throw CommandError(.usage, "give both --cert and --key") }
        paths = paths.map { $0.map { absolutePath($0) } }
        (access.spec.caFile, access.spec.certFile, access.spec.keyFile) = (paths[0], paths[1], paths[2])
        let usesTLS = paths != [nil, nil, nil]
        access.spec.endpoints = try Self.urls(given, scheme: usesTLS ? "https" : "http")
        if usesTLS {
            let files = TLSFiles(certificate: paths[1], key: paths[2], authorities: paths[0])
            access.credentials = try ClientIdentity(files, disk: disk) { _ in }.credentials
            access.expiry = access.credentials.expiry(certificateAt: paths[1] ?? "", authoritiesAt: paths[0] ?? "")
        }
        for path in found?.others ?? [] {
            let text = try? TLSFiles(certificate: nil, key: nil, authorities: path).texts(on: disk).authorities
            access.expiry[path] = text.flatMap { try? CertificateFacts.read($0, from: path) }?.map(\.ends).min()
        }
        access.credentials.user = try self.login(setting(self.user, "USER"), setting(self.password, "PASSWORD"), disk)
        if let user = access.credentials.user {
            access.spec.user = user.name
            access.spec.passwordFile = self.passwordFile.map { absolutePath($0) } ?? "PASSWORD_FILE"
        }
        return access
    }

    private static func urls(_ list: String, scheme: String) throws(CommandError) -> [String] {
        let urls = list.split { $0 == "," || $0.isWhitespace }.map { text -> String in
            if var socket = SocketURL(text) {
                socket.path = absolutePath(socket.path)
                // etcdctl uses TLS on any socket if it has certificates.
                if scheme == "https" { socket.usesTLS = true }
                return socket.description
            }
            return (text.contains("://") ? "" : "\(scheme)://") + text.dropLast(text.hasSuffix("/") ? 1 : 0)
        }
        guard !urls.isEmpty, urls.allSatisfy({ $0.wholeMatch(of: #/https?://[^/?#@]+:[0-9]{1,5}|unixs?:///.+/#) != nil }) else {
            throw CommandError(
                .usage,
                "the endpoints must be client URLs with a port, such as https://10.0.0.5:2379, or unix:///PATH, not: \(list)")
        }
        return urls
    }

    private func login(_ user: String?, _ given: String?, _ disk: any Disk) throws(CommandError) -> UserLogin? {
        var password = given
        if let path = self.passwordFile {
            do {
                let file = try disk.open(path, .read)
                defer { try? file.close() }
                password = try RootPasswords.read(file.read(at: 0, count: 4096), from: path)
            } catch {
                throw CommandError(.usage, (error as? ActionError)?.message ?? "\(error)")
            }
        }
        if let password { return UserLogin(name: user ?? "root", password: password) }
        guard let parts = user?.split(separator: ":", maxSplits: 1) else { return nil }
        guard parts.count == 2 else { throw CommandError(.usage, "--user needs a password: add --password-file FILE") }
        return UserLogin(name: String(parts[0]), password: String(parts[1]))
    }

    /// A spec that exists decides, because the service uses that. Without one or any flag, an external etcd is reached as
    /// kube-apiserver reaches it.
    package static func access(
        _ given: EtcdctlOptions, existing: ExternalSpec?, on system: any HostSystem
    ) throws(CommandError) -> EtcdctlOptions.Access {
        var options = given
        if let existing {
            options.endpoints = existing.endpoints
            (options.cacert, options.cert, options.key) = (existing.caFile, existing.certFile, existing.keyFile)
            options.user = existing.passwordFile == nil ? nil : existing.user
            options.passwordFile = existing.passwordFile
            options.password = nil
            return try options.access(environment: { _ in nil }, disk: system.disk)
        }
        let variables = ["ENDPOINTS", "CACERT", "CERT", "KEY"].map { ProcessEnvironment.variable("ETCDCTL_\($0)") }
        if (variables + [given.endpoints.first, given.cacert, given.cert, given.key]).allSatisfy({ $0 == nil }),
            let etcd = try KubeadmHost.externalEtcd(on: system)
        {
            options.endpoints = [etcd.endpoints]
            (options.cacert, options.cert, options.key) = (etcd.caFile, etcd.certFile, etcd.keyFile)
        }
        let access = try options.access(environment: ProcessEnvironment.variable, disk: system.disk)
        guard access.credentials.user == nil || options.passwordFile != nil else {
            throw CommandError(.usage, "the service needs the password in a file: add --password-file FILE")
        }
        return access
    }
}
