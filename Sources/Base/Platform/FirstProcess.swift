internal import CPlatform
internal import Glibc

/// The first process of a container, or of any namespace of processes.
///
/// The kernel drops a signal to it for which it has no handler yet, and gives it every orphan. So it is a process of its own,
/// which passes signals on and reaps, and the program is its child.
package enum FirstProcess {
    /// Whether this process is one.
    package static var isThisOne: Bool { getpid() == 1 }

    /// Starts this program again as a child, and waits for its end. Call it before anything is opened or started.
    ///
    /// - Returns: The status to exit with: the child's; 0 where it was told to end before it had begun; 128 and the signal
    ///   where another one ended it.
    /// - Throws: ``FirstProcessError`` where there is no child. This process can go on as the program then.
    package static func standFirst() throws(FirstProcessError) -> Int32 {
        var status: Int32 = 0
        let code = unsafe quorate_be_first(CommandLine.unsafeArgv, environ, &status)
        guard code == 0 else {
            let reason = unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
            throw FirstProcessError(reason: reason)
        }
        return status
    }
}

/// Why the first process could not start the program as its child.
package struct FirstProcessError: Error, Hashable, CustomStringConvertible {
    package var reason: String

    package var description: String {
        """
        as the first process of a container this program starts itself again, which failed: \(self.reason). Orphans stay \
        behind as zombies; a /proc, or an init of the container's engine, helps
        """
    }
}
