internal import Backups
internal import ClusterState
internal import Platform

/// The systemd service that backs a control plane up, and the files that `quorate protect` gives it. It remembers how it found
/// the host, so that a failed installation can be rolled back.
package struct ProtectionService: Sendable {
    package static let directory = "/etc/quorate"
    package static let socket = "unix:/run/quorate/quorate.sock"
    /// Where relative paths of its specs start.
    package static let workingDirectory = "/var/lib/quorate"
    private static let name = "quorate.service"
    private static let accessDropIn = "/etc/systemd/system/quorate.service.d/protect.conf"
    /// Sorts before the `override.conf` of `systemctl edit`, which therefore wins.
    private static let confinementDropIn = "/etc/systemd/system/quorate.service.d/confinement.conf"
    private static let metricsDropIn = "/etc/systemd/system/quorate.service.d/metrics.conf"
    /// The default of `quorate run --metrics-listen`. A variable leaves the unit's command line, which may be the user's, alone.
    package static let metricsVariable = "QUORATE_METRICS_LISTEN"

    /// A file to create or replace.
    struct File: Sendable, Hashable {
        var path: String
        var contents: [UInt8]
        /// What it is, for the preview.
        var purpose: String
        var isSecret: Bool
        /// True for the only copy of a key, which a rollback must keep.
        var isIrreplaceable = false

        init(_ path: String, _ contents: [UInt8], purpose: String, isSecret: Bool) {
            self.path = path
            self.contents = contents
            self.purpose = purpose
            self.isSecret = isSecret
        }
    }

    private let system: any HostSystem
    /// The files that are missing or differ, in the order in which they are written.
    let changes: [File]
    /// The contents of those that exist, by path.
    private let originals: [String: [UInt8]]
    /// The backup stores in the default path that do not exist yet.
    private let directories: [String]
    /// Where the controller will keep state that it does not have yet.
    private let newState: [String]
    private let wasEnabled: Bool
    let wasRunning: Bool
    /// Whether the service's settings change. A drop-in applies only from the next start.
    let needsRestart: Bool

    /// The text of the unit and its drop-ins.
    static func unit(on system: any HostSystem) throws(CommandError) -> String {
        guard let text = try? system.run(["systemctl", "cat", self.name]) else {
            throw CommandError(.failed, "this host has no quorate.service: install Quorate's package, or add the service")
        }
        return text
    }

    /// Refuses an address for the metrics that the unit's own flag would override.
    static func checkMetrics(at address: HostAndPort?, unit: String) throws(CommandError) {
        let command = unit.replacing("\\\n", with: " ").split(separator: "\n").last { $0.hasPrefix("ExecStart=") } ?? ""
        let words = command.split { " \t=\"'".contains($0) }
        guard let address, let own = words.drop(while: { $0 != "--metrics-listen" }).dropFirst().first,
            HostAndPort(String(own)) != address
        else { return }
        throw CommandError(
            .usage, "\(self.name) has --metrics-listen \(own) already. Change or remove that with: sudo systemctl edit quorate")
    }

    /// Changes nothing.
    /// - Parameters:
    ///   - confinement: Nil to leave the service unconfined.
    ///   - responds: Whether a controller responds at ``socket``.
    init(
        _ plan: ProtectionPlan, confinement: ServiceConfinement?, responds: Bool, on system: any HostSystem
    ) throws(CommandError) {
        func property(_ name: String) throws(CommandError) -> String {
            try system.run(["systemctl", "show", "--property=\(name)", "--value", Self.name]).filter { !$0.isWhitespace }
        }
        let metrics = plan.metricsAddress.map { "\(Self.metricsVariable)=\($0)" }
        var dropIns = try Self.dropIns(confinement, environment: plan.environment, on: system)
        if let metrics, let address = plan.metricsAddress {
            let unit = "[Service]\nEnvironment=\"\(metrics)\"\n"
            dropIns.append(File(Self.metricsDropIn, Array(unit.utf8), purpose: "serves metrics at \(address)", isSecret: false))
        }
        var (changes, originals) = ([File](), [String: [UInt8]]())
        for file in dropIns + plan.files {
            let original = try system.read(file.path)
            guard original != file.contents else { continue }
            changes.append(file)
            originals[file.path] = original
        }
        let pid = try property("MainPID")
        // An interrupted run may have written the drop-ins without restarting the service.
        let environment = (try? system.read("/proc/\(pid)/environ"))?.split(separator: 0).map(Array.init) ?? []
        let variables = (confinement?.paths.environment ?? []) + [metrics].compactMap(\.self)
        let isApplied = variables.allSatisfy { environment.contains(Array($0.utf8)) }
        self.needsRestart = changes.contains(where: dropIns.contains) || !isApplied || !Self.hasAccess(pid, on: system)
        self.wasRunning = responds || (Int(pid) ?? 0) != 0
        self.wasEnabled = try property("UnitFileState") == "enabled"
        self.changes = changes
        self.originals = originals
        let copies = ClusterPaths(plan.effective, base: Self.workingDirectory).copies.map(\.store).filter {
            confinement?.needsMount($0.path) == true && !$0.path.hasPrefix("\(Self.workingDirectory)/")
        }
        let stores = ([plan.paths.backups] + copies).compactMap { plan.paths.directory(of: $0) }
        for store in stores {
            do { try store.requirePresence(on: system.disk) } catch {
                throw CommandError(.failed, "\(error.message)\nThe controller's user is quorate.")
            }
        }
        self.directories = stores.map(\.path).filter { (try? system.exists($0)) == false }
        // The state of other clusters is never removed.
        let state = plan.host.otherClusters.isEmpty ? ["\(Self.workingDirectory)/controller"] + plan.spools : []
        self.newState = state.filter { (try? system.exists($0)) == false }
        self.system = system
    }

    private static func dropIns(
        _ confinement: ServiceConfinement?, environment: [String], on system: any HostSystem
    ) throws(CommandError) -> [File] {
        var files: [File] = []
        if try system.exists(self.confinementDropIn) || confinement != nil {
            let purpose =
                confinement == nil ? "lifts the service's confinement" : "hides the host's other secrets from the service"
            files.append(File(self.confinementDropIn, Array((confinement?.unit ?? "").utf8), purpose: purpose, isSecret: false))
        }
        // This one may have been edited.
        guard try !system.exists(self.accessDropIn) else { return files }
        let unit = """
            [Service]
            # The service reads the control plane's keys where they are, so their permissions stay as they are, and renewed
            # certificates are picked up.
            AmbientCapabilities=CAP_DAC_READ_SEARCH
            \(environment.map { "Environment=\($0)\n" }.joined())
            """
        let purpose = "lets the service read root's files (CAP_DAC_READ_SEARCH)"
        return files + [File(self.accessDropIn, Array(unit.utf8), purpose: purpose, isSecret: false)]
    }

    /// What the installation does, a line each.
    package var steps: [String] {
        let start = !self.wasRunning ? "enable and start" : self.needsRestart ? "enable and restart" : "enable"
        return self.directories.map { "create \($0)" } + self.changes.map { "write \($0.path): \($0.purpose)" }
            + ["\(start) \(Self.name)", "restore the backups into a scratch directory, as a test"]
    }

    func createDirectories() throws(CommandError) {
        for path in self.directories { try self.system.run(["install", "-d", "-m700", "-oquorate", "-gquorate", path]) }
    }

    /// Can be repeated after a crash.
    func install() throws(CommandError) {
        for file in self.changes {
            let directory = parentDirectory(of: file.path)
            if try !self.system.exists(directory) { try self.system.run(["install", "-d", "-m755", directory]) }
            try self.write(file.contents, to: file)
        }
        try self.system.run(["systemctl", "daemon-reload"])
        try self.system.run(["systemctl", self.needsRestart ? "restart" : "start", Self.name])
    }

    /// The last step, so that a reboot does not start an installation that was never tested.
    func enable() throws(CommandError) {
        try self.system.run(["systemctl", "--quiet", "enable", Self.name])
        // Neither systemctl nor install syncs what it creates.
        let units = "/etc/systemd/system"
        let directories = ["\(units)/multi-user.target.wants", units, "/etc"] + self.directories.map(parentDirectory)
        for path in directories where try self.system.exists(path) {
            try onDisk { () throws(DiskError) in try self.system.disk.syncDirectory(path) }
        }
    }

    /// Whether the controller's state store outlives a rollback, with the objects that were created in it.
    var keepsState: Bool { self.wasRunning || !self.newState.contains("\(Self.workingDirectory)/controller") }

    /// Puts the files and the service back as they were found. A step that fails does not prevent the others.
    /// - Returns: The errors.
    func rollBack() -> [String] {
        var errors: [String] = []
        func attempt(_ step: () throws -> Void) {
            do { try step() } catch { errors.append("\(error)") }
        }
        if !self.wasRunning {
            attempt {
                try self.system.run(["systemctl", "stop", Self.name])
                // A controller would resume the cluster from its state store, even without the spec file.
                for path in self.newState where try self.system.exists(path) { try self.system.disk.deleteTree(path) }
            }
        }
        if !self.wasEnabled { attempt { try self.system.run(["systemctl", "--quiet", "disable", Self.name]) } }
        for file in self.changes.reversed() where !file.isIrreplaceable {
            attempt {
                guard try self.system.read(file.path) == file.contents else { return }
                if let original = self.originals[file.path] { return try self.write(original, to: file) }
                try self.system.disk.remove(file.path)
                try self.system.disk.syncDirectory(parentDirectory(of: file.path))
            }
        }
        attempt { try self.system.run(["systemctl", "daemon-reload"]) }
        if self.wasRunning, self.needsRestart { attempt { try self.system.run(["systemctl", "restart", Self.name]) } }
        return errors
    }

    private func write(_ contents: [UInt8], to file: File) throws(CommandError) {
        try self.system.write(contents, to: file.path)
        guard !file.isSecret else { return }
        try self.system.run(["chmod", "644", file.path])
        try onDisk { () throws(DiskError) in try self.system.disk.open(file.path, .readWrite).sync() }
    }

    /// Whether a process has the service's capability.
    private static func hasAccess(_ pid: String, on system: any HostSystem) -> Bool {
        let status = String(decoding: (try? system.read("/proc/\(pid)/status")) ?? [], as: UTF8.self)
        let mask = status.split(separator: "\n").first { $0.hasPrefix("CapAmb:") }?.split(whereSeparator: \.isWhitespace).last
        // capabilities(7) gives CAP_DAC_READ_SEARCH the number 2.
        return (mask.flatMap { UInt64($0, radix: 16) } ?? 0) & (1 << 2) != 0
    }
}
