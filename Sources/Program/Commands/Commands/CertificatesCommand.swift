internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import Glibc
internal import Network
internal import Platform
internal import Resources

/// What concerns the certificates of clusters that speak TLS.
struct CertificatesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certificates",
        abstract: "Issue a client certificate, or rotate a cluster's CA.",
        discussion: """
            If a cluster's spec has tls: {}, the controller issues and renews its certificates. Use these commands for its \
            clients.

            Examples:
              quorate certificates client orders
              quorate certificates rotate orders
            """, subcommands: [ClientCertificateCommand.self, ForgetCertificates.self, RotateAuthority.self])
}

struct ClientCertificateCommand: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "client",
        abstract: "Write a client certificate and key, and print how to use them.",
        discussion: """
            Writes ca.crt, client.crt and client.key. The key is generated locally, and never leaves this host. The \
            certificate is valid for spec.tls.certificateLifetime; when the condition CertificateExpiry announces its end, run \
            the command again with the same directory. Clients that read the files for each connection, such as etcdctl and \
            the Go client, need no restart. Renewed files keep their owner and permissions.

            Examples:
              quorate certificates client orders
              quorate certificates client orders --user alice --output /etc/orders-client
              quorate certificates client orders --no-common-name \\
                --output ./gateway-client
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Option(
        name: .long,
        help: ArgumentHelp("The certificate's common name, which is the user if authentication is enabled.", valueName: "name"))
    var user = "client"

    @Flag(
        name: .long,
        help: "Issue a certificate without a common name, which etcd's JSON gateway requires if authentication is enabled.")
    var noCommonName = false

    @Option(
        name: .long, help: ArgumentHelp("The directory to write to. The default is ./NAME-client.", valueName: "dir"),
        completion: .directory)
    var output: String?

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.check(.clientCertificate)
        let directory = absolutePath(self.output ?? "\(self.name)-client")
        // A renewed certificate keeps its key, so that a client which reads the files now finds two that fit.
        let known = (try? InputFile.read("\(directory)/client.key")).map { String(decoding: $0, as: UTF8.self) }
        let pair = known.flatMap { KeyPair(privateKey: $0) } ?? KeyPair()
        let issued = try await context.client.certify(
            self.noCommonName ? "" : self.user, publicKey: pair.publicKey, for: self.name)
        let files = [
            ("ca.crt", issued.authorities), ("client.key", pair.privateKey), ("client.crt", issued.certificate),
        ]
        do throws(DiskError) {
            for (name, text) in files { try RealDisk().write(text, to: "\(directory)/\(name)") }
        } catch {
            throw CommandError(.failed, error.description)
        }
        let subject = self.noCommonName ? "without a common name" : "for \(self.user)"
        context.note("\(directory): a certificate \(subject), which expires at \(issued.ends)\n")
        let urls = Endpoints.stableURLs(of: cluster)
        let endpoints = urls.isEmpty ? "$(quorate endpoints \(self.name))" : shellQuoted(urls.joined(separator: ","))
        let paths = [
            "--cacert", "\(directory)/ca.crt", "--cert", "\(directory)/client.crt", "--key", "\(directory)/client.key",
        ]
        context.print("\(Caller.isSudo ? "sudo " : "")etcdctl --endpoints \(endpoints) \(shellCommand(paths))")
    }
}

struct ForgetCertificates: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Stop announcing the expiry of a client's certificate.",
        discussion: """
            Use it for a client that is gone, or has a new key. The certificate is not revoked, and counts again if it is \
            renewed.

            Examples:
              quorate certificates forget orders 5d41402abc4b2a76
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Argument(help: ArgumentHelp("The IDs that the condition CertificateExpiry names.", valueName: "id"))
    var ids: [String]

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.check(.clientCertificate)
        try await context.client.forgetCertificates(self.ids, of: self.name)
        context.print("\(cluster.reference): CertificateExpiry no longer counts \(self.ids.joined(separator: ", "))")
    }
}

struct RotateAuthority: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Rotate a cluster's CA now.",
        discussion: """
            The controller rotates a CA automatically, long before it expires. First the members are made to trust the new CA, \
            one at a time. Then the new CA issues their certificates. The old CA stays trusted until every certificate that it \
            issued has expired. `quorate describe ec NAME` shows the progress.

            Clients keep working with their old files until those expire, because the old CA also signs the new one. If the \
            old CA's key is lost, it cannot: give the clients new files first, from `quorate certificates client NAME`.

            Examples:
              quorate certificates rotate orders
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Flag(exclusivity: .chooseLast, help: "Wait until the members use certificates of the new CA.")
    var waiting = WaitFlag.noWait

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        guard let signer = cluster.signingAuthority else {
            throw CommandError(.failed, "\(self.name) has no CA that the controller manages")
        }
        try await context.client.annotate(self.name, [(rotateAuthorityAnnotation, signer.id)])
        context.print(
            "\(cluster.reference): the CA \(signer.id) is being replaced, one member at a time; to watch it:  "
                + "quorate describe ec \(self.name)")
        guard self.waiting == .wait else { return }
        let rotated = try await context.wait(for: cluster, "Rotating", timeout: nil) { seen in
            guard seen.signingAuthority?.id != signer.id else { return "the members are made to trust the new CA" }
            let pending = seen.status.blocked.first { $0.action == ActionID.Kind.changeAuthority.rawValue }
            return pending?.reason ?? seen.state(of: ConditionKind.ready.rawValue, "True")
        }
        guard let current = rotated.signingAuthority else { throw CommandError(.failed, "\(self.name) no longer has a CA") }
        context.print("\(cluster.reference): all members use certificates of the CA \(current.id)")
    }
}

extension EtcdCluster {
    fileprivate var signingAuthority: AuthorityStatus? { self.status.tls?.authorities.last { $0.signsSince != nil } }
}

extension RealDisk {
    /// Replaces a file atomically. It keeps its owner and permissions, so that a renewal by root does not lock its client out.
    /// Only the owner can read a new file.
    fileprivate func write(_ text: String, to path: String) throws(DiskError) {
        let directory = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try self.makeDirectory(directory)
        try self.writeAndSync(Array(text.utf8), to: path + ".new")
        Self.copyAccess(from: path, to: path + ".new")
        try self.rename(path + ".new", to: path)
        try self.syncDirectory(directory)
    }

    /// The permissions are copied only if the owner could be, so they never apply to another user or group.
    private static func copyAccess(from source: String, to target: String) {
        var old = Glibc.stat()
        guard unsafe lstat(source, &old) == 0, old.st_mode & S_IFMT == S_IFREG else { return }
        let descriptor = unsafe Glibc.open(target, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        defer { Glibc.close(descriptor) }
        if fchown(descriptor, old.st_uid, old.st_gid) == 0 { fchmod(descriptor, old.st_mode & 0o777) }
    }
}
