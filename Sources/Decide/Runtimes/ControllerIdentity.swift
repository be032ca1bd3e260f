internal import Glibc

/// The process of the controller that manages a cluster. It is stored in the cluster's record, so that `quorate run --recover`
/// can tell a lost controller from one that is still running on this machine.
package struct ControllerIdentity: Sendable, Hashable, Codable {
    /// The kernel's boot ID, which differs between machines and between boots of one machine.
    var bootID: String
    package var pid: Int32
    /// When the process started, in clock ticks after boot. Distinguishes it from later processes with the same pid.
    package var startTicks: UInt64

    /// This process; nil if `/proc` cannot be read.
    package static let current = ControllerIdentity(pid: getpid())

    /// A process of this machine; nil if there is none with this pid, or it has exited.
    package init?(pid: Int32) {
        guard let boot = try? readFile("/proc/sys/kernel/random/boot_id"), let ticks = try? ProcessTable.startTicks(of: pid)
        else { return nil }
        self.bootID = String(decoding: boot.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        self.pid = pid
        self.startTicks = ticks
    }

    /// Whether the process is running on this machine now.
    package var isRunningHere: Bool {
        ControllerIdentity(pid: self.pid).map { $0.bootID == self.bootID && $0.startTicks == self.startTicks } ?? false
    }
}

extension ClusterRecord {
    /// The record, naming this process as the cluster's controller.
    package var managedByThisProcess: ClusterRecord {
        var record = self
        record.controller = .current
        return record
    }
}
