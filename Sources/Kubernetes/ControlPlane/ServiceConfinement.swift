internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

/// The systemd sandbox of `quorate.service`. The service may read files whatever their permissions, so the places where a host
/// keeps secrets are hidden from it, except for the paths that its specs name.
///
/// The usual places for backups, such as `/mnt` and `/srv`, stay visible, so a copy or a mount can be added there at any time.
struct ServiceConfinement: Sendable {
    /// A path that the service needs.
    struct Need: Sendable, Hashable {
        /// What is at the path, and how the service uses it.
        enum Kind: Sendable { case file, directory, writableDirectory }

        var path: String
        var kind: Kind

        init(_ path: String, _ kind: Kind) {
            self.path = path
            self.kind = kind
        }
    }

    /// Each is replaced by an empty, read-only file system, so nothing can be backed up into it by mistake.
    private static let emptied = ["/root", "/home", "/run", "/var/lib", "/var/log", "/var/spool", "/var/cache"]
    /// Secrets in directories that are visible, or may become so. A single file is visible again once it is replaced.
    private static let secrets = [
        "/root/.ssh", "/etc/ssh", "/etc/shadow", "/etc/shadow-", "/etc/gshadow", "/etc/gshadow-", "/etc/security/opasswd",
        "/etc/sudoers", "/etc/sudoers.d", "/etc/krb5.keytab", "/etc/sssd", "/etc/ssl/private", "/etc/pki/tls/private",
        "/etc/wireguard", "/etc/NetworkManager/system-connections", "/etc/credstore", "/var/lib/kubelet/pods",
        "/var/lib/rancher/k3s/server/db", "/var/lib/rancher/rke2/server/db",
    ]
    /// For systemd's notification socket, name resolution and the system's CAs.
    private static let system = [
        "/run/systemd", "/run/NetworkManager", "/run/resolvconf", "/run/netconfig", "/run/nscd", "/var/lib/ca-certificates",
    ]
    // open_by_handle_at(2) needs only the service's capability, and would reach files outside of its mounts.
    private static let restrictions = """
        CapabilityBoundingSet=CAP_DAC_READ_SEARCH
        SystemCallArchitectures=native
        SystemCallFilter=@system-service
        SystemCallFilter=~open_by_handle_at
        SystemCallErrorNumber=EPERM
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        LockPersonality=true
        MemoryDenyWriteExecute=true
        PrivateDevices=true
        ProtectClock=true
        ProtectControlGroups=true
        ProtectKernelLogs=true
        ProtectKernelModules=true
        ProtectKernelTunables=true
        ProtectProc=invisible
        RestrictNamespaces=true
        RestrictRealtime=true
        RestrictSUIDSGID=true
        """

    private let emptied: [String]
    private let secrets: [String]
    private let readable: [String]
    private let writable: [String]
    /// The exceptions that do not exist yet. systemd skips them, so the drop-in must change when one appears.
    private var absent: [String] = []
    /// The private directories that stay visible because of a need, a sentence each.
    let warnings: [String]

    init(needs: [Need]) {
        let within = HiddenPaths.isWithin
        var (readable, writable) = (Set(Self.system), Set([ProtectionService.workingDirectory, "/run/quorate"]))
        var (emptied, secrets, warnings) = (Self.emptied, Self.secrets, [String]())
        // systemd creates the service's own directories at its first start. Until then they would be taken for files.
        let own = writable
        for need in needs where !own.contains(need.path) {
            guard let area = emptied.first(where: { within(need.path, $0) }) else { continue }
            let parent = parentDirectory(of: need.path)
            let isInHome = parentDirectory(of: parent) == "/home"
            // A bind mount keeps showing a file that was replaced, or a volume that was unmounted, so it is of the parent.
            let mountsParent = need.kind == .file || need.kind == .writableDirectory && parent != area && !isInHome
            let mount = mountsParent ? parent : need.path
            // These characters have a meaning in a unit file.
            guard !within(area, mount), !mount.contains(where: { ":%\"'\\".contains($0) || $0.isNewline }) else {
                emptied.removeAll { $0 == area }
                warnings.append("The service can read \(area), because it needs \(need.path). Consider moving that.")
                continue
            }
            if isInHome, mountsParent, !secrets.contains("\(parent)/.ssh") { secrets.append("\(parent)/.ssh") }
            if need.kind == .writableDirectory { writable.insert(mount) } else { readable.insert(mount) }
        }
        func outermost(_ paths: Set<String>, among others: Set<String>) -> [String] {
            paths.filter { path in
                emptied.contains { within(path, $0) } && !others.contains { $0 != path && within(path, $0) }
            }.sorted()
        }
        self.writable = outermost(writable, among: writable)
        self.readable = outermost(readable.subtracting(writable), among: readable.union(writable))
        self.secrets = secrets.filter { secret in !needs.contains { within($0.path, secret) || within(secret, $0.path) } }
        self.emptied = emptied
        self.warnings = warnings
    }

    /// Whether a path is visible only if it exists when the service starts.
    func needsMount(_ path: String) -> Bool { self.emptied.contains { HiddenPaths.isWithin(path, $0) } }

    var paths: HiddenPaths { HiddenPaths(hidden: self.emptied + self.secrets, visible: self.readable + self.writable) }

    /// The text of the drop-in.
    var unit: String {
        var lines = [
            "# Written by quorate protect from the paths in the specs. To override a setting: systemctl edit quorate",
            "[Service]", Self.restrictions, "# The mounts below replace it.", "ProtectHome=no",
        ]
        lines += self.emptied.map { "TemporaryFileSystem=\($0):ro" }
        lines += self.secrets.map { "InaccessiblePaths=\"-\($0)\"" }
        lines += self.readable.map { "BindReadOnlyPaths=\"-\($0)\"" }
        lines += self.writable.map { "BindPaths=\"-\($0)\"" }
        lines += self.paths.environment.map { "Environment=\"\($0)\"" }
        lines += self.absent.map { "# Did not exist: \($0)" }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The paths that a unit's command line, environment and `ReadWritePaths` name, which the user may have edited.
    static func paths(inUnit text: String) -> [String] {
        let settings = ["ExecStart=", "Environment=", "WorkingDirectory=", "ReadWritePaths="]
        let lines = text.replacing("\\\n", with: " ").split(separator: "\n").filter { line in
            settings.contains { line.hasPrefix($0) } && !line.hasPrefix("Environment=\"QUORATE_")
        }
        let words = lines.flatMap { line in line.split { " \t=:\"'".contains($0) } }
        return words.filter { $0.hasPrefix("/") && !$0.hasPrefix("//") }.map(String.init)
    }
}

extension ServiceConfinement {
    /// Looks at the paths that the clusters and the unit name, and at the targets of their symbolic links. Blocks.
    init(for clusters: [EtcdCluster], unit: String, on disk: any Disk) {
        var named = Self.paths(inUnit: unit).map { (path: $0, isWritten: (try? disk.stat($0))?.isDirectory == true) }
        named += clusters.flatMap { $0.hostPaths(base: ProtectionService.workingDirectory) }.map { ($0.path, $0.isWritten) }
        // A file in one of these directories may be a link to a hidden one.
        let directories = Set(clusters.flatMap { $0.spec.external?.hostFiles ?? [] } + [ProtectionService.directory]).sorted()
        let files = directories.flatMap { HostFiles.read([$0], host: "", on: disk).files.contents.keys.sorted() }
        let derived = clusters.flatMap {
            HostFiles.readWithNamedFiles($0.spec.external?.hostFiles ?? [], host: "", on: disk).files.contents.keys.sorted()
        }
        named += (files + derived + ["/etc/resolv.conf"]).map { ($0, false) }
        let needs = named.flatMap { path, isWritten -> [Need] in
            let kind: Need.Kind =
                isWritten ? .writableDirectory : (try? disk.stat(path))?.isDirectory == true ? .directory : .file
            return HiddenPaths.aliases(of: path).map { Need($0, kind) }
        }
        self.init(needs: needs)
        self.absent = self.readable.filter { !Self.system.contains($0) && (try? disk.stat($0)) == nil }
    }
}
