internal import ArgumentParser
internal import Client
internal import ClusterState
internal import EtcdWire
internal import Network
package import Platform
internal import Resources

/// The runtime and engine for the new members of an adopted cluster.
struct AdoptRuntimeOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Run new members on the controller's host, at this address. For a cluster that has only one host.",
            valueName: "address"))
    var address: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Run new members on joined hosts: all, or comma-separated names. The default for a cluster on several hosts is "
                + "all.", valueName: "names"))
    var machines: String?

    @Option(name: .long, help: "etcd or native. The default is etcd, which the cluster runs now.")
    var engine: EngineType?

    var place: AdoptionRequest.Place? {
        if let address { return .address(address) }
        return self.machines.map { .machines($0 == "all" ? [] : $0.split(separator: ",").map(String.init)) }
    }

    func validate() throws {
        guard self.address == nil || self.machines == nil else {
            throw ValidationError("--address and --machines cannot be combined.")
        }
        guard self.address?.isEmpty != true, self.machines?.isEmpty != true else {
            throw ValidationError("--address takes an address; --machines takes names, or all.")
        }
    }
}

/// How the members of the etcd cluster are asked, with the flags that etcdctl has.
struct AdoptAccessOptions: ParsableArguments {
    @Option(
        name: .long, help: ArgumentHelp("The CA certificate of the existing members.", valueName: "file"),
        completion: .file())
    var cacert: String?

    @Option(
        name: .long, help: ArgumentHelp("The client certificate for the existing members.", valueName: "file"),
        completion: .file())
    var cert: String?

    @Option(
        name: .long,
        help: ArgumentHelp("The client certificate's key. The default is the certificate's file.", valueName: "file"),
        completion: .file())
    var key: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The key of the members' CA, to issue certificates to new members.", valueName: "file"),
        completion: .file())
    var authorityKey: String?

    @Option(
        name: .long,
        help: ArgumentHelp("That CA's certificate, if it is not --cacert.", valueName: "file"), completion: .file())
    var authorityCert: String?

    @Option(name: .long, help: ArgumentHelp("The user, if authentication is enabled. It must be root.", valueName: "name"))
    var user: String?

    @Option(name: .long, help: ArgumentHelp("The file with the root password.", valueName: "file"), completion: .file())
    var passwordFile: String?

    func validate() throws {
        guard self.user == nil || self.user == "root" else {
            throw ValidationError("Only the root user can change members: use --user root --password-file FILE.")
        }
        guard self.user == nil || self.passwordFile != nil else {
            throw ValidationError("The controller needs the root password too: put it in a file, and give --password-file.")
        }
        guard self.authorityKey != nil || self.authorityCert == nil else {
            throw ValidationError(
                "--authority-cert requires --authority-key, to issue the new members' certificates.")
        }
        guard self.authorityKey == nil || self.authorityCert != nil || self.cacert != nil else {
            throw ValidationError("--authority-key requires the CA certificate: give --cacert or --authority-cert.")
        }
        guard self.key == nil || self.cert != nil else {
            throw ValidationError("--key requires --cert, the certificate that belongs to the key.")
        }
    }

    /// For connections of the command.
    var files: TLSFiles? { try? .ofClient(cacert: self.cacert, cert: self.cert, key: self.key) }

    /// For the controller, which may run elsewhere on this machine.
    var client: CertificateFiles? {
        self.cert.map { cert in
            CertificateFiles(
                certFile: absolutePath(cert), keyFile: absolutePath(self.key ?? cert),
                caFile: self.cacert.map { absolutePath($0) })
        }
    }

    var authority: CertificateFiles? {
        guard let key = self.authorityKey, let cert = self.authorityCert ?? self.cacert else { return nil }
        return CertificateFiles(certFile: absolutePath(cert), keyFile: absolutePath(key), caFile: nil)
    }

    func login(of cluster: String) throws(CommandError) -> UserLogin? {
        guard let path = self.passwordFile else { return nil }
        let bytes = try InputFile.read(path)
        do throws(ActionError) {
            return UserLogin(name: "root", password: try RootPasswords.read(bytes, from: path), cluster: cluster)
        } catch { throw CommandError(.usage, error.message) }
    }
}

/// How the controller is found, where `--cacert`, `--cert` and `--key` are for somebody else.
struct AdoptServerOptions: ParsableArguments {
    @Option(name: [.short, .long], help: ArgumentHelp("The cluster's namespace.", valueName: "name"))
    var namespace: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The controller's address; with TLS, the command uses the files in QUORATE_CACERT, QUORATE_CERT and QUORATE_KEY.",
            valueName: "address"))
    var server: String?

    func validate() throws { try ServerOptions.validate(namespace: self.namespace) }

    var options: ServerOptions { .plain(server: self.server, namespace: self.namespace) }
}

/// The command line spells engines in lower case.
extension EngineType: ExpressibleByArgument {
    package init?(argument: String) {
        guard let type = Self.allCases.first(where: { $0.rawValue.lowercased() == argument.lowercased() }) else { return nil }
        self = type
    }

    package static var allValueStrings: [String] { Self.allCases.map { $0.rawValue.lowercased() } }
}
