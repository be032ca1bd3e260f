internal import Glibc

/// How many files and connections together this process may have open.
package enum OpenFiles {
    package static var limit: Int {
        var limit = rlimit()
        guard unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return 1024 }
        return Int(clamping: limit.rlim_cur)
    }

    /// What clients' connections may take of them. The rest is for logs, databases, members and backups, whoever connects.
    static var forConnections: Int {
        let limit = self.limit
        return max(limit / 2, limit - 2_000)
    }

    /// Raises it as far as this process may, as programs written in Go do. What it is by default, 1024, is kept so low for the
    /// sake of `select`, which nothing here uses.
    package static func raiseLimit() {
        var limit = rlimit()
        guard unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    }
}
