internal import Domain
internal import Glibc
internal import Platform

/// Where a controller listens, and is looked for, when nothing else is said: a socket that only its owner can open.
struct StandardSocket {
    private let runtimeDirectory: String?
    private let serviceDirectory: String?
    private let user: UInt32
    private let run: String
    private let temporary: String

    static var own: StandardSocket {
        StandardSocket(
            runtimeDirectory: ProcessEnvironment.variable("XDG_RUNTIME_DIR"),
            serviceDirectory: ProcessEnvironment.variable("RUNTIME_DIRECTORY"), user: getuid())
    }

    /// - Parameters:
    ///   - runtimeDirectory: `XDG_RUNTIME_DIR`: of a person who is logged in.
    ///   - serviceDirectory: `RUNTIME_DIRECTORY`: systemd's, of a service; the first of several counts.
    ///   - run: Where the system keeps what lasts until it ends.
    ///   - temporary: Where anybody can make a directory.
    init(
        runtimeDirectory: String?, serviceDirectory: String?, user: UInt32, run: String = "/run", temporary: String = "/tmp"
    ) {
        self.runtimeDirectory = runtimeDirectory.flatMap { $0.isEmpty ? nil : $0 }
        self.serviceDirectory = serviceDirectory.flatMap { $0.split(separator: ":").first.map(String.init) }
        self.user = user
        self.run = run
        self.temporary = temporary
    }

    /// The places, the preferred one first.
    var paths: [String] { self.directories.map(Self.socket) }

    /// Where to listen. Makes the directory where it is not the system that does.
    func toListen() throws(CommandError) -> String {
        if self.user == 0, self.directories[0] == "\(self.run)/quorate" { unsafe mkdir(self.directories[0], 0o700) }
        let path = self.preferred
        if path == Self.socket(self.lastResort) { try self.makeLastResort() }
        return "unix:\(path)"
    }

    /// Where a controller is that this user can reach. Without one, it is the system service's socket if access to that is
    /// denied, so that the error says so, and otherwise the place where a controller would listen.
    /// - Parameter accessError: The `errno` of accessing a path, or 0.
    func toAsk(accessError: (String) -> Int32 = { unsafe access($0, R_OK | W_OK) == 0 ? 0 : errno }) -> String {
        let found = self.paths.first { path in
            // Who else could have put a socket there would be told all that is asked.
            if path == Self.socket(self.lastResort), !self.isLastResortClosed { return false }
            return accessError(path) == 0
        }
        let system = Self.socket("\(self.run)/quorate")
        return "unix:\(found ?? (accessError(system) == EACCES ? system : self.preferred))"
    }

    private var directories: [String] {
        let own = self.runtimeDirectory ?? (self.user == 0 ? nil : "\(self.run)/user/\(self.user)")
        let shared = "\(self.run)/quorate"
        let rest = self.user == 0 ? [shared, self.lastResort] : [self.lastResort, shared]
        return [self.serviceDirectory, own].compactMap(\.self) + rest
    }

    /// What the environment names is taken as it is; another directory only where there is one.
    private var preferred: String {
        let first = self.directories[0]
        guard !self.isNamed else { return Self.socket(first) }
        return Self.socket(unsafe access(first, W_OK | X_OK) == 0 ? first : self.lastResort)
    }

    private var isNamed: Bool { self.serviceDirectory != nil || self.runtimeDirectory != nil }

    private static func socket(_ directory: String) -> String { "\(directory)/quorate.sock" }

    // MARK: Where the system has no directory for this user, as after `su` and in containers

    private var lastResort: String { "\(self.temporary)/quorate-\(self.user)" }

    private var isLastResortClosed: Bool {
        var info = stat()
        guard unsafe lstat(self.lastResort, &info) == 0 else { return false }
        return info.st_mode & S_IFMT == S_IFDIR && info.st_uid == self.user && info.st_mode & 0o077 == 0
    }

    /// Anybody could have put another directory, or a link, in its place.
    private func makeLastResort() throws(CommandError) {
        unsafe mkdir(self.lastResort, 0o700)
        let directory = unsafe open(self.lastResort, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        defer { if directory >= 0 { close(directory) } }
        var info = stat()
        guard directory >= 0, unsafe fstat(directory, &info) == 0, info.st_uid == self.user, info.st_mode & S_IWOTH == 0,
            fchmod(directory, 0o700) == 0
        else {
            throw CommandError(
                .failed,
                """
                \(self.lastResort) must be a directory that only you can write to: remove it, set XDG_RUNTIME_DIR to such a \
                directory, or use --listen unix:/PATH
                """)
        }
    }
}
