internal import CoreFoundation
internal import Foundation

/// What a controller costs for healthy clusters that take no writes.
enum IdleBenchmark: Benchmark {
    static let name = "idle"
    private static let clusters = 10
    /// Covers the start, and the minute after which the controller treats a cluster as idle.
    private static let warmUp = Duration.seconds(100)
    private static let period = Duration.seconds(60)

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(
            title: "A controller with \(self.clusters) idle clusters of three native members",
            columns: ["", "% of a core for each cluster", "MB in all"])
        for (title, archive) in [("with snapshots", "disable: [archive]"), ("with a WAL archive", "")]
        where settings.selects(title) {
            table.add([title] + (try await self.measure(archive: archive, settings)))
        }
        return table
    }

    private static func measure(archive: String, _ settings: Settings) async throws -> [String] {
        let (directory, program) = (settings.directory + "/idle", URL(fileURLWithPath: try settings.quorate()).path)
        try? FileManager.default.removeItem(atPath: directory)
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let names = (0..<self.clusters).map { "idle\($0)" }
        try names.map { self.spec($0, archive) }.joined(separator: "\n---\n")
            .write(toFile: directory + "/specs.yaml", atomically: true, encoding: .utf8)
        let socket = "/tmp/quorate-benchmark-\(getpid()).sock"
        let server = "unix:\(socket)"
        let controller = Process()
        controller.executableURL = URL(fileURLWithPath: program)
        controller.currentDirectoryURL = URL(fileURLWithPath: directory)
        controller.arguments = ["run", "specs.yaml", "--data-dir", "controller", "--listen", server]
        controller.standardOutput = FileHandle.nullDevice
        controller.standardError = FileHandle.nullDevice
        try controller.run()
        defer {
            _ = try? measured(program, ["delete", "ec", "--yes", "--server", server] + names)
            kill(controller.processIdentifier, SIGKILL)
            controller.waitUntilExit()
            try? FileManager.default.removeItem(atPath: socket)
        }
        try await Task.sleep(for: self.warmUp)
        let before = controller.cpuSeconds
        try await Task.sleep(for: self.period)
        let share = (controller.cpuSeconds - before) / self.period.seconds / Double(self.clusters)
        let megabytes = residentMegabytes(of: "\(controller.processIdentifier)")
        for name in names {
            _ = try measured(program, ["wait", "ec/\(name)", "--for=condition=Ready", "--timeout=5s", "--server", server])
        }
        return [(100 * share).formatted(2), megabytes.formatted(0)]
    }

    private static func spec(_ name: String, _ archive: String) -> String {
        """
        apiVersion: quorate.dev/v1alpha1
        kind: EtcdCluster
        metadata: {name: \(name)}
        spec:
          replicas: 3
          engine: {type: Native}
          backup:
            store: {directory: {path: ./backups/\(name)}}
            schedule: "0 4 * * *"
            \(archive)
        """
    }
}
