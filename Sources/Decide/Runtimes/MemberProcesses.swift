internal import Glibc
package import Platform

/// Members' processes, found by their data directories. For drills, which kill members of clusters that are theirs.
package struct MemberProcesses: Sendable {
    private let table = ProcessTable()

    package init() {}

    /// Whether this process of this machine is a member on that data directory.
    package func runs(_ pid: Int32, on dataDirectory: String) throws(RuntimeError) -> Bool {
        try self.table.running(pid, on: dataDirectory) != nil
    }

    /// Sends a signal to whatever runs on a data directory.
    package func signal(_ signal: Int32, on dataDirectory: String) throws(RuntimeError) {
        for process in try self.table.scan(for: [dataDirectory])[dataDirectory] ?? [] {
            // The handle names the process that has this number now, which is then looked at again.
            guard let handle = try ProcessHandle(process.pid), try self.table.running(process.pid, on: dataDirectory) == process
            else { continue }
            try handle.signal(signal)
        }
    }

    /// Kills every member whose place is in a cluster's directory, and returns when none runs there any more. Blocks.
    package func killAll(in clusterDirectory: String, disk: any Disk) throws(RuntimeError) {
        let names = try disk.names(in: clusterDirectory)
        let directories = Set(names.map { MemberDirectory(path: "\(clusterDirectory)/\($0)").data })
        while true {
            let running = try self.table.scan(for: directories).filter { !$0.value.isEmpty }
            if running.isEmpty { return }
            for directory in running.keys.sorted() { try self.signal(SIGKILL, on: directory) }
            usleep(5_000)
        }
    }
}
