internal import ArgumentParser
internal import Codecs
internal import ControlPlane
internal import Domain
internal import Glibc
internal import Platform
internal import Rendering
internal import Resources

struct Protect: AsyncParsableCommand {
    static let defaultName = "control-plane"
    static let configuration = CommandConfiguration(
        abstract: "Back up this host's Kubernetes control plane continuously, with its keys.",
        discussion: """
            Without --approve, it shows what it would do, and changes nothing.

            It finds the distribution, writes a spec to /etc/quorate, and starts quorate.service. It ends by restoring the \
            first backup from the store, and says what you must keep elsewhere. It never changes the cluster, and keeps a \
            spec that exists.

            Run the same command on every control-plane host. One of them writes the backups, and another takes over within a \
            minute if it stops.

            Backups are encrypted. The first host creates an age identity, unless you give a --recipient or an --identity. The \
            others take the public keys from the store.

            Examples:
              sudo quorate protect --store s3://backups --s3-credentials credentials
              sudo quorate protect --store s3://backups/prod --identity key.txt \\
                --s3-endpoint https://s3.example.com --s3-credentials keys --approve
            """)

    @Option(
        name: .long, help: ArgumentHelp("s3://BUCKET, s3://BUCKET/PREFIX, or a directory on a file server.", valueName: "store")
    )
    var store: String

    @Option(name: .long, help: "The cluster's name in Quorate.")
    var name = Self.defaultName

    @Option(name: .long, help: ArgumentHelp("An age public key to encrypt for. Can be repeated.", valueName: "key"))
    var recipient: [String] = []

    @Flag(name: .long, help: "Carry it out.")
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
        guard self.keyring.spec == nil else {
            throw ValidationError("protect writes the spec. To use your own, put it in \(ProtectionService.directory) first.")
        }
    }

    func run() async throws {
        guard getuid() == 0 else { throw CommandError(.usage, "protect needs root: run it with sudo") }
        let (output, system) = (Output.standard(), LocalHost())
        let plan = try await ProtectionPlan(self, on: system)
        let service = try await offThread { try plan.service(on: system) }
        output.print(plan.lines + RestoreView.field(self.approve ? "Steps" : "Would", service.steps) + [""])
        guard self.approve else {
            throw CommandError.preview("Nothing was changed. To carry it out, run the same command with --approve.")
        }
        try await offThread { try service.install() }
        let cluster = try await plan.waitForBackups()
        output.print(try await offThread { try plan.check(cluster) })
        output.print(plan.advice(cluster))
    }
}
