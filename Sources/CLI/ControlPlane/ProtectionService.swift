package import Domain
internal import Platform

/// The systemd service that backs a control plane up, and the files that `quorate protect` gives it.
package struct ProtectionService: Sendable {
    package static let directory = "/etc/quorate"
    package static let socket = "unix:/run/quorate/quorate.sock"
    /// Where relative paths of its specs start.
    package static let workingDirectory = "/var/lib/quorate"
    private static let dropIn = "/etc/systemd/system/quorate.service.d/protect.conf"

    /// A file to create.
    package struct File: Sendable, Hashable {
        package var path: String
        package var contents: [UInt8]
        /// What it is, for the preview.
        package var purpose: String
        var isSecret: Bool

        package init(_ path: String, _ contents: [UInt8], purpose: String, isSecret: Bool) {
            self.path = path
            self.contents = contents
            self.purpose = purpose
            self.isSecret = isSecret
        }
    }

    private let system: any HostSystem
    /// The files that are missing or differ, in the order in which they are written.
    package let changes: [File]
    private let storeDirectory: String?

    /// Changes nothing.
    /// - Parameters:
    ///   - files: The spec must be last, because a running controller applies it at once.
    ///   - environment: Variables for the service, each as `NAME=VALUE`.
    ///   - storeDirectory: A backup store that is a directory.
    package init(
        files: [File], environment: [String] = [], storeDirectory: String? = nil, on system: any HostSystem
    ) throws(CommandError) {
        guard (try? system.run(["systemctl", "cat", "quorate.service"])) != nil else {
            throw CommandError(.failed, "this host has no quorate.service: install Quorate's package, or add the service")
        }
        let unit = """
            [Service]
            # The service reads the control plane's keys where they are, so their permissions stay as they are, and renewed
            # certificates are picked up.
            AmbientCapabilities=CAP_DAC_READ_SEARCH
            \(environment.map { "Environment=\($0)\n" }.joined())
            """
        let access = File(
            Self.dropIn, Array(unit.utf8), purpose: "lets the service read root's files (CAP_DAC_READ_SEARCH)", isSecret: false)
        // A drop-in that exists may have been edited.
        let wanted = try system.exists(Self.dropIn) ? files : [access] + files
        var changes: [File] = []
        for file in wanted where try system.read(file.path) != file.contents { changes.append(file) }
        self.changes = changes
        self.storeDirectory = try storeDirectory.flatMap { path throws(CommandError) in try system.exists(path) ? nil : path }
        self.system = system
    }

    /// What ``install()`` does, a line each.
    package var steps: [String] {
        self.changes.map { "write \($0.path): \($0.purpose)" } + (self.storeDirectory.map { ["create \($0)"] } ?? [])
            + ["enable and start quorate.service, unless it is running"]
    }

    /// Can be repeated after a failure.
    package func install() throws(CommandError) {
        if let storeDirectory { try self.system.run(["install", "-d", "-m700", "-oquorate", "-gquorate", storeDirectory]) }
        for file in self.changes {
            let directory = parentDirectory(of: file.path)
            if try !self.system.exists(directory) { try self.system.run(["install", "-d", "-m755", directory]) }
            try self.system.write(file.contents, to: file.path)
            if !file.isSecret { try self.system.run(["chmod", "644", file.path]) }
        }
        try self.system.run(["systemctl", "daemon-reload"])
        try self.system.run(["systemctl", "--quiet", "enable", "quorate.service"])
        try self.system.run(["systemctl", try self.hasAccess() ? "start" : "restart", "quorate.service"])
    }

    /// Whether the service is running with its capability. A drop-in applies only from the next start.
    private func hasAccess() throws(CommandError) -> Bool {
        let pid = try self.system.run(["systemctl", "show", "--property=MainPID", "--value", "quorate.service"])
        let status = String(decoding: try self.system.read("/proc/\(pid.filter(\.isNumber))/status") ?? [], as: UTF8.self)
        let mask = status.split(separator: "\n").first { $0.hasPrefix("CapAmb:") }?.split(whereSeparator: \.isWhitespace).last
        // capabilities(7) gives CAP_DAC_READ_SEARCH the number 2.
        return (mask.flatMap { UInt64($0, radix: 16) } ?? 0) & (1 << 2) != 0
    }
}
