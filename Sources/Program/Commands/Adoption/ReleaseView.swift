internal import Client
internal import Platform
internal import Resources

/// What ends with the care for a cluster, and what is to be done instead.
enum ReleaseView {
    /// Why a cluster cannot be released as it is; nil where it can be.
    static func refusal(_ cluster: EtcdCluster) -> String? {
        let name = cluster.metadata.name
        if cluster.spec.runtime.kubernetes != nil {
            return
                "\(name) runs in pods, which cannot start without the operator: restore a snapshot elsewhere instead"
        }
        if cluster.metadata.deletionTimestamp != nil { return "\(name) is being deleted" }
        if cluster.condition(.adopting)?.status == .true {
            return "\(name) is still being adopted: wait until its old members are removed, or delete it to withdraw "
                + "the adoption"
        }
        let down = cluster.status.members.filter { $0.state != .ready || $0.pid == nil }.map(\.name)
        guard !cluster.status.members.isEmpty, down.isEmpty else {
            let who =
                down.isEmpty
                ? "it has no members" : "\(down.joined(separator: ", ")) \(down.count == 1 ? "is" : "are") not ready"
            return "\(name) is not healthy: \(who). Its next operator should get a healthy cluster."
        }
        return nil
    }

    /// - Parameter far: The members that do not run on this machine.
    static func proposal(_ cluster: EtcdCluster, far: Set<String>, now: Timestamp) -> [String] {
        var table = TextTable(header: ["MEMBER", "HOST", "PID", "CLIENT URL", "DATA"])
        table.rows = cluster.status.members.map { member in
            let machine = !far.contains(member.name) ? "this one" : member.host.isEmpty ? "the controller's" : member.host
            return [
                .init(member.name), .init(machine), .init(member.pid.map { String($0) } ?? "-"), .init(member.endpoint),
                .init(member.dataDirectory),
            ]
        }
        var lines = ["Releasing \(cluster.metadata.name) leaves these members running, with their data:", ""]
        lines += table.lines(indent: 2) + ["", "From then on, it is up to you to:"]
        lines.append("  - restart members that exit, with the systemd units that this command writes")
        if cluster.spec.backup != nil { lines.append("  - take snapshots and archive the WAL; existing backups are kept") }
        if cluster.spec.maintenance.compaction != nil || cluster.spec.maintenance.defragmentation != nil {
            lines.append("  - compact and defragment, with etcd's --auto-compaction-retention and etcdctl defrag")
        }
        if let signer = cluster.status.tls?.authorities.last(where: { $0.signsSince != nil }) {
            lines.append("  - give clients certificates from a CA of your own, which you add to the members' trusted CA file.")
            lines.append("    The issued certificates of reachable members are renewed now, to last until \(signer.ends)")
        }
        if let ends = cluster.status.tls?.certificateExpiry {
            lines.append("  - renew other certificates: at present, the first expires at \(ends), in \(Human.age(ends - now))")
        }
        if cluster.status.members.contains(where: { !$0.host.isEmpty }) {
            lines.append("An agent keeps restarting members that exit: stop it before systemd takes them over.")
        }
        return lines
    }

    static func installation(_ units: [(unit: MemberUnit, pid: Int32)], from directory: String) -> [String] {
        var lines = [
            "Written to \(directory). Run this as root for one member at a time, and wait until it is healthy "
                + "before the next:"
        ]
        for (unit, pid) in units { lines += [""] + unit.installation(from: directory, pid: pid).map { "  \($0)" } }
        return lines + ["", "The last line for each member restarts it under systemd. It can wait until the next boot."]
    }
}
