internal import Glibc

/// The user and the groups of a process. A controller or agent that runs as root starts adopted members with them.
struct UnixUser: Codable, Hashable, Sendable {
    var uid: UInt32
    var gid: UInt32
    /// The supplementary groups.
    var groups: [UInt32] = []

    /// The path by which a process reaches its working directory without access to that directory's ancestors.
    static let workingDirectory = "/proc/self/cwd"

    /// Nil unless this process is root, and the user is another one.
    var ifSwitchable: UnixUser? { geteuid() == 0 && self.uid != 0 ? self : nil }

    /// Whether a program that runs as another user gets this variable of the environment.
    static func inherits(variable name: String) -> Bool {
        let names = ["PATH", "TZ", "LANG", "LD_LIBRARY_PATH", "SSL_CERT_FILE", "SSL_CERT_DIR", "ETCD_UNSUPPORTED_ARCH"]
        return names.contains(name) || ["GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GODEBUG"].contains(name)
    }

    /// The first directory above a path whose mode does not let the user search it; nil if there is none.
    func closedAncestor(of path: String) -> String? {
        var ancestor = ""
        for part in path.split(separator: "/").dropLast() {
            ancestor += "/" + part
            var info = stat()
            guard unsafe stat(ancestor, &info) == 0 else { return ancestor }
            let isInGroup = info.st_gid == self.gid || self.groups.contains(info.st_gid)
            let bit: mode_t = info.st_uid == self.uid ? 0o100 : isInGroup ? 0o010 : 0o001
            if info.st_mode & bit == 0 { return ancestor }
        }
        return nil
    }
}

extension UnixUser {
    /// The effective IDs of a process; nil if it has exited.
    init?(of pid: Int32) throws(RuntimeError) {
        let lines = String(decoding: try readFile("/proc/\(pid)/status"), as: UTF8.self).split(separator: "\n")
        func numbers(_ name: String) -> [UInt32] {
            (lines.first { $0.hasPrefix(name) } ?? "").split(whereSeparator: \.isWhitespace).compactMap { UInt32($0) }
        }
        guard let uid = numbers("Uid:").dropFirst().first, let gid = numbers("Gid:").dropFirst().first else { return nil }
        self.init(uid: uid, gid: gid, groups: numbers("Groups:"))
    }
}
