internal import FoundationEssentials
internal import TestSupport

/// The directories and secrets of one run of the story, and its way to run commands.
struct Workspace: Sendable {
    static let namespace = "trial"
    static let cluster = "orders"
    static let rootPassword = "correct horse"

    private let directory: TemporaryDirectory
    let etcd: EtcdBinary
    /// The public key of ``identityFile``.
    private(set) var recipient = ""

    var path: String { self.directory.path }
    /// Holds everything that the controller, agents and members store, except for backups.
    var site: String { "\(self.path)/site" }
    /// The working directory of commands. Paths that are relative to the controller's do not resolve from here.
    var home: String { "\(self.path)/home/user" }
    var backups: String { "\(self.path)/backups" }
    var identityFile: String { "\(self.path)/secrets/identity" }
    var credentialsFile: String { "\(self.path)/secrets/credentials" }
    var socket: String { "unix:\(self.site)/api.sock" }

    init() async throws {
        self.directory = try TemporaryDirectory()
        self.etcd = try EtcdBinary.find(.v35)
        for path in [self.home, self.backups, "\(self.path)/secrets"] { try Files.makeDirectory(path) }
        try Files.write(SeaweedFS.credentials, to: self.credentialsFile)
        try Files.write(Self.rootPassword, to: "\(self.path)/secrets/rootPassword")
        try await self.run(["age-keygen", "-o", self.identityFile])
        self.recipient = try await self.run(["age-keygen", "-y", self.identityFile])[...].trimmed
        try await self.run(["ln", "-s", QuorateBinary.path, "\(self.path)/home/quorate"])
    }

    /// The arguments of `env` before a command that runs in `directory`.
    func environment(in directory: String) -> [String] {
        let path = "\(self.path)/home:\(self.etcd.directory):\(ProcessInfo.processInfo.environment["PATH"] ?? "")"
        return ["-C", directory, "NO_COLOR=1", "XDG_RUNTIME_DIR=\(directory)", "PATH=\(path)"]
    }

    /// Returns standard output and error together, and throws on another exit code.
    /// - Parameter command: May start with variables, as `NAME=VALUE`.
    @discardableResult
    func run(_ command: [String], exitCode: Int32 = 0) async throws -> String {
        let output = try await Command.run("/usr/bin/env", self.environment(in: self.home) + command, timeout: Story.timeout)
        guard output.status == exitCode << 8 else {
            throw TestSupportError("\(command.joined(separator: " ")): wait status \(output.status)\n\(output.text)")
        }
        return output.text
    }

    /// Starts a server in `directory`. Its output goes to `LOG.log` in ``site``.
    func start(_ command: [String], in directory: String, log: String) throws -> ChildProcess {
        try Files.makeDirectory(directory)
        return try ChildProcess("/usr/bin/env", self.environment(in: directory) + command, output: "\(self.site)/\(log).log")
    }

    /// The directories of that name anywhere in the workspace.
    func findDirectories(named name: String) async throws -> [String] {
        try await self.run(["find", self.path, "-ignore_readdir_race", "-type", "d", "-name", name, "-prune"])
            .split(separator: "\n").map(String.init)
    }

    /// The Secret that replaces the files in `secrets/` on Kubernetes, as JSON.
    var secret: String {
        let values = [
            "identity": Files.read(self.identityFile), "rootPassword": Self.rootPassword,
            "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "testsecret",
        ]
        let data = values.map { "\"\($0.key)\": \"\(Data($0.value.utf8).base64EncodedString())\"" }
        return """
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "secrets", "namespace": "\(Self.namespace)"},
             "data": {\(data.joined(separator: ", "))}}
            """
    }
}
