internal import ArgumentParser
internal import Backups
internal import Client
internal import Codecs
internal import ControlPlane
internal import Glibc
internal import Platform
internal import Resources

struct Protect: AsyncParsableCommand {
    static let defaultName = "control-plane"
    static let configuration = CommandConfiguration(
        commandName: "protect", abstract: "Back up this host's Kubernetes control plane continuously, with its keys.",
        discussion: """
            Without --approve, it shows what it would do, and changes nothing.

            It finds the distribution, writes a spec to /etc/quorate, and starts quorate.service in a sandbox. It then restores \
            the backups as a test, decrypts their Secrets, and says what you must keep elsewhere. If a step fails, the host is \
            put back as it was. It never changes the cluster, and refuses a store that has another cluster's backups.

            Run the same command on every control-plane host, in turn or at once. One of them writes the backups, and another \
            takes over within a minute if it stops.

            Backups are encrypted. The first host creates an age identity, unless you give a --recipient or an --identity. A \
            further host inherits the retention, schedules, copies and recipients from the store. The cluster's service \
            account signing key or the identity authenticates them.

            A later run keeps your edits of the spec. It installs an --identity, and gives the service access to the paths \
            that the spec names.

            Examples:
              sudo quorate protect --store s3://backups --s3-credentials credentials
              sudo quorate protect --store s3://backups/prod --identity key.txt \\
                --s3-endpoint https://s3.example.com --s3-credentials keys --approve
              sudo quorate protect --identity control-plane.agekey --approve
            """)

    @Option(
        name: .long,
        help: ArgumentHelp(
            "s3://BUCKET, s3://BUCKET/PREFIX, or a directory on a file server. Required unless the host has a spec.",
            valueName: "store")
    )
    var store: String?

    @Option(name: .long, help: "The cluster's name in Quorate.")
    var name = Self.defaultName

    @Option(name: .long, help: ArgumentHelp("An age public key to encrypt for. Can be repeated.", valueName: "key"))
    var recipient: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Take the store over from the cluster that this is a copy of. The refusal prints the token.", valueName: "token"))
    var supersedes: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Serve metrics for Prometheus at this address, such as 0.0.0.0:7303, without TLS. Later runs keep it.",
            valueName: "address"))
    var metricsListen: String?

    @Flag(name: .approveOrYes, help: "Carry it out.")
    var approve = false

    @OptionGroup(title: "Access to the backups") var keyring: IdentityOptions
    @OptionGroup(title: "Access to the etcd cluster") var etcd: EtcdctlOptions

    func validate() throws {
        guard isLabel(self.name, isLowercase: true) else {
            throw ValidationError("--name must have only lower-case letters, digits and -, such as control-plane.")
        }
        guard self.recipient.allSatisfy({ AgeRecipient($0) != nil }) else {
            throw ValidationError("--recipient must be a public key, age1…, as age-keygen -y prints it.")
        }
        if let text = self.metricsListen {
            // It is written into a unit file.
            guard HostAndPort(text) != nil, text.allSatisfy({ $0.isLetter || $0.isNumber || ".:-[]".contains($0) }) else {
                throw ValidationError("--metrics-listen takes an address of this host, and a port: 0.0.0.0:7303 or [::]:7303")
            }
        }
        guard self.keyring.spec == nil else {
            throw ValidationError("protect writes the spec. To use your own, put it in \(ProtectionService.directory) first.")
        }
    }

    func run() async throws {
        guard getuid() == 0 else { throw CommandError(.usage, "protect needs root: run it with sudo") }
        let live = try await LiveProtection(self, on: LocalHost())
        let protection = try Protection(live.request, host: live.host, system: LocalHost(), environment: live)
        guard self.approve else {
            try await protection.preview()
            throw CommandError.preview("Nothing was changed. To carry it out, run the same command with --approve.")
        }
        // The lock ends with this process.
        let lock = try RealDisk().open("/run/quorate-protect.\(live.request.cluster.metadata.name).lock", .create)
        guard try lock.tryLock() else { throw CommandError(.unsafe, "another quorate protect is running on this host") }
        defer { try? lock.close() }
        // A lost SSH connection must not leave the installation half done.
        signal(SIGHUP, SIG_IGN)
        try await RequestCancellation.onSignal {
            let outcome = try await protection.run()
            let rebuildsHost = try await blocking { NewControlPlane.missingFiles(in: live.localFiles()).isEmpty }
            Output.standard().print([""] + outcome.checks + outcome.plan.advice(outcome.cluster, rebuildsHost: rebuildsHost))
        }
    }
}
