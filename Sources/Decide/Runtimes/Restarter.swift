internal import Platform

/// What else than a controller would start an etcd again once it ends.
enum Restarter: Hashable, Sendable {
    case unit(ServiceUnit)
    /// A supervisor, by its process's name.
    case supervisor(String)
    /// A container, which has files of its own or those of its pod.
    case container(isPod: Bool)

    /// Why its process cannot be taken over, and what to do about it.
    func obstacle(to name: String) -> String {
        switch self {
        case .unit(let unit):
            return "the systemd unit \(unit.name) would restart \(name): disable that with `\(unit.command)`, which "
                + "leaves the process running"
        case .supervisor(let supervisor):
            return "\(supervisor) would restart \(name): remove it from \(supervisor), and start it directly"
        case .container(let isPod):
            let what =
                isPod
                ? "a Kubernetes pod, which the kubelet would restart, and which stops when its manifest is moved "
                    + "out of /etc/kubernetes/manifests" : "a container, which would stop with its runtime"
            return "\(name) runs in \(what): replace the members one at a time instead, without --in-place"
        }
    }
}

/// A service of systemd, as `systemctl show` tells of it.
struct ServiceUnit: Hashable, Sendable {
    /// `etcd.service`
    var name: String
    /// Whether it is in the care of a user's own systemd.
    var isUsers = false
    /// Its file; empty where it has none any more.
    var file = ""
    var mainProcess: Int32 = 0
    /// Whether it is started when the machine is, or by others, and whether when it ends.
    var startsAlone = true
    var restarts = true

    static let properties = "UnitFileState,Restart,MainPID,FragmentPath"

    /// The command that turns it off and lets the process run. systemd masks no unit whose file is in `/etc`.
    var command: String {
        let control = self.isUsers ? "systemctl --user" : "systemctl"
        guard self.file.hasPrefix("/etc/") || self.isUsers, !self.file.isEmpty else {
            return "\(control) mask \(shellQuoted(self.name))"
        }
        return "\(shellCommand(["mv", self.file, "\(self.file).off"])) && \(control) daemon-reload"
    }

    /// - Parameter cgroups: The text of `/proc/PID/cgroup`. Nil where the process is in no service.
    init?(cgroups: String) {
        guard let group = Self.group(cgroups), let name = group.split(separator: "/").last(where: { $0.hasSuffix(".service") }),
            // What a person starts by hand is in a scope.
            group.hasSuffix(name), !name.hasPrefix("user@")
        else { return nil }
        self.name = String(name)
        self.isUsers = group.contains("/user@")
    }

    /// Reads what `systemctl show` printed.
    mutating func read(_ output: String) {
        for line in output.split(separator: "\n") {
            let parts = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { continue }
            switch parts[0] {
            case "UnitFileState": self.startsAlone = !["", "disabled", "masked"].contains(parts[1])
            case "Restart": self.restarts = parts[1] != "no"
            case "MainPID": self.mainProcess = Int32(parts[1]) ?? 0
            case "FragmentPath": self.file = String(parts[1])
            default: break
            }
        }
    }

    /// The group that systemd put a process into.
    private static func group(_ cgroups: String) -> Substring? {
        for line in cgroups.split(separator: "\n") {
            let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            if parts.count == 3, parts[1] == "name=systemd" || parts[0] == "0", parts[2].count > 1 { return parts[2] }
        }
        return nil
    }
}

extension Restarter {
    /// Whether a process is in a container, by the text of its `/proc/PID/cgroup`.
    static func container(cgroups: String) -> Restarter? {
        if cgroups.contains("kubepods") { return .container(isPod: true) }
        let marks = ["/docker/", "/docker-", "/libpod-", "/crio-", "/cri-containerd-", "/lxc/", "/lxc.payload"]
        return marks.contains { cgroups.contains($0) } ? .container(isPod: false) : nil
    }

    /// Programs that start others again.
    static let supervisors = ["runsv", "s6-supervise", "supervise", "supervisord", "perpd", "containerd-shim", "conmon"]
}
