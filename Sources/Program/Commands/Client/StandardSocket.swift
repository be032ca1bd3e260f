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

    /// Where a controller is that this user can reach and trust. Without one, it is the socket that the error should name: one
    /// that a killed controller left, the system service's if access to that is denied, or where a controller would listen.
    /// - Parameter connectError: The `errno` of connecting to a path, or 0.
    /// - Throws: If there is only a socket that another user could have made. That user would receive every request.
    func toAsk(connectError: (String) -> Int32 = Self.connectError) throws(CommandError) -> String {
        let trusted = self.directories.filter(self.isTrusted).map(Self.socket)
        // A controller that was killed leaves its socket behind, which must not hide one that runs.
        if let found = trusted.first(where: { [0, EAGAIN].contains(connectError($0)) }) { return "unix:\(found)" }
        let system = Self.socket("\(self.run)/quorate")
        let dead = trusted.first { connectError($0) == ECONNREFUSED }
        if dead == nil, trusted.contains(system), connectError(system) == EACCES { return "unix:\(system)" }
        if let path = self.paths.first(where: { !trusted.contains($0) && Self.status(of: $0) != nil }) {
            throw CommandError(
                .failed,
                "\(path) is not used, because another user could have created it. If it is your controller's, run chmod 700 on "
                    + "its directory, or add --server \(shellQuoted("unix:\(path)"))")
        }
        if let dead { return "unix:\(dead)" }
        return "unix:\(trusted.contains(self.preferred) ? self.preferred : trusted.first ?? system)"
    }

    /// Without `XDG_RUNTIME_DIR`, as under cron, its usual value is searched too. Root does not listen there by default.
    private var directories: [String] {
        let shared = "\(self.run)/quorate"
        guard self.user == 0 else {
            return [self.serviceDirectory, self.runtimeDirectory ?? self.loginDirectory, self.lastResort, shared].compactMap(
                \.self)
        }
        let login = self.runtimeDirectory == nil ? self.loginDirectory : nil
        return [self.serviceDirectory, self.runtimeDirectory, shared, self.lastResort, login].compactMap(\.self)
    }

    private var loginDirectory: String { "\(self.run)/user/\(self.user)" }

    /// Whether no other user can have put a socket in this directory.
    private func isTrusted(_ directory: String) -> Bool {
        let isNamed = directory == self.runtimeDirectory || directory == self.serviceDirectory
        guard isNamed || directory == "\(self.run)/quorate" else {
            guard let info = Self.status(of: directory) else { return false }
            return info.st_mode & S_IFMT == S_IFDIR && info.st_uid == self.user && info.st_mode & 0o022 == 0
        }
        // These may belong to the service's user. Where everybody can write, as in /tmp, the socket's owner decides.
        guard let info = Self.status(of: "\(directory)/."), info.st_mode & S_IWOTH != 0 else { return true }
        return Self.status(of: Self.socket(directory)).map { [self.user, 0].contains($0.st_uid) } ?? false
    }

    /// Of a symbolic link, its own.
    private static func status(of path: String) -> stat? {
        var info = stat()
        return unsafe lstat(path, &info) == 0 ? info : nil
    }

    /// Connects without waiting, and sends nothing. `EAGAIN` means that the listener is busy.
    static func connectError(_ path: String) -> Int32 {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard path.utf8.count < MemoryLayout.size(ofValue: address.sun_path) else { return ENAMETOOLONG }
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: path.utf8) }
        let type = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let descriptor = Glibc.socket(AF_UNIX, type, 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        let result = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        return result == 0 ? 0 : errno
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
