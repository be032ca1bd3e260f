internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform
internal import Resources

struct Report: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write a support bundle with a cluster's state, logs and metrics, and no keys, values or secrets.",
        discussion: """
            The bundle is a .tar.gz file. It contains the cluster's problems, spec, status, conditions and events, its \
            snapshots, restores and drills, the controller's plan, the members' logs, and metrics. etcd keys and values, \
            users, passwords, tokens and private keys are redacted. Names, addresses and paths are not, so review the file \
            before you share it.

            Collection takes at most two minutes. Anything that is unavailable by then is listed as missing.

            Examples:
              quorate report orders
              quorate report orders --output /tmp/orders.tar.gz
              quorate report orders --directory data/orders
              tar -xzOf /tmp/orders.tar.gz report/README.txt
            """)

    @Argument(help: "A cluster's name.", completion: .names(.clusters))
    var name: String

    @Option(
        name: [.short, .long], help: "The file to write, which must not exist. The default is ./NAME-report-TIME.tar.gz.",
        completion: .file())
    var output: String?

    @Option(
        help: """
            If the controller is unreachable: the cluster's directory on this host, which has the members' logs and the last \
            known state.
            """, completion: .directory)
    var directory: String?

    @OptionGroup var server: ServerOptions

    func validate() throws { _ = try self.clusterName() }

    private func clusterName() throws(ValidationError) -> String {
        let object = try ObjectName(self.name, nil, mayBeCluster: true)
        guard object.kind == .cluster else { throw ValidationError("Reports are for clusters: quorate report NAME.") }
        return object.name
    }

    func run(in context: Context) async throws {
        let name = try self.clusterName()
        let time = context.now
        let path = self.output ?? "\(name)-report-\(time.namePart).tar.gz"
        try Self.check(path)
        let contents =
            if let directory {
                try DirectoryReport(directory: directory, name: name, now: time, disk: RealDisk()).collect()
            } else {
                try await ReportCollector(client: context.client, name: name, now: time).collect()
            }
        try Self.write(contents.archive(at: time), to: path)
        context.print("\(path) has \(contents.files.map(\.name).joined(separator: ", "))")
        for line in ReportContents.removed.split(separator: "\n") { context.print(String(line)) }
        for line in contents.missing { context.note("warning: not collected: \(line)\n") }
    }

    /// Says at once, and not after minutes, that there can be no such file.
    private static func check(_ path: String) throws(CommandError) {
        guard unsafe access(path, F_OK) != 0 else { throw Self.isThere(path) }
        let end = path.lastIndex(of: "/")
        let directory = end.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        guard unsafe access(directory, W_OK | X_OK) == 0 else {
            let reason = unsafe String(cString: strerror(errno))
            throw CommandError(.usage, "\(path): \(directory): \(reason); give another --output")
        }
    }

    private static func isThere(_ path: String) -> CommandError {
        CommandError(.usage, "\(path): it already exists; remove it, or give another --output")
    }

    /// For its owner alone.
    private static func write(_ bytes: [UInt8], to path: String) throws(CommandError) {
        let file = unsafe open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            let reason = unsafe String(cString: strerror(errno))
            throw errno == EEXIST ? Self.isThere(path) : CommandError(.failed, "\(path): \(reason)")
        }
        defer { close(file) }
        var written = 0
        while written < bytes.count {
            let count = unsafe bytes[written...].withUnsafeBytes { unsafe Glibc.write(file, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                let reason = unsafe String(cString: strerror(errno))
                unsafe unlink(path)
                throw CommandError(.failed, "\(path): \(reason); the partial file was removed. Give another --output")
            }
            written += count
        }
    }
}
