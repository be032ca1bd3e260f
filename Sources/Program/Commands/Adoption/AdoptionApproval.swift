internal import ClusterState
internal import Planning
internal import Platform
internal import Resources

/// The checks before `quorate adopt` starts or finishes an adoption.
enum AdoptionApproval {
    /// - Throws: `CommandError` if a finding is a blocker.
    static func check(_ findings: [AdoptionFinding]) throws(CommandError) {
        let list = findings.filter(\.isObstacle).map { "\n  \($0.text)\($0.remedy.isEmpty ? "" : "\n    \($0.remedy)")" }
        guard list.isEmpty else {
            throw CommandError(.unsafe, "nothing was changed, because of these problems:\(list.joined())")
        }
    }

    /// The blockers that the controller found. It may run as another user than the command, and sees the joined hosts.
    static func blockers(in plan: Plan) -> [AdoptionFinding] {
        plan.adoptionBlockers.map { .obstacle("\($0.reason).", "It can be adopted when \($0.unblockedWhen).") }
    }

    /// - Throws: `CommandError` if known clients would lose all of their endpoints within seconds.
    static func checkClients(of old: OldCluster, for cluster: EtcdCluster) throws(CommandError) {
        guard let adopt = cluster.spec.bootstrap?.adopt, !adopt.inPlace, !adopt.keepLastMember else { return }
        let clients = Set(old.members.flatMap(\.clients) + old.tenants.apiServers).sorted()
        guard !clients.isEmpty else { return }
        throw CommandError(
            .unsafe,
            "nothing was changed: the clients at \(clients.joined(separator: ", ")) would be cut off with the last old "
                + "member. Add --keep-last-member, or --force if they find the new members by themselves.")
    }

    /// - Parameter isForced: Whether clients may be cut off.
    /// - Throws: `CommandError` unless an old member is kept, and is not known to be needed.
    static func checkFinish(of cluster: EtcdCluster, isForced: Bool) throws(CommandError) {
        let name = cluster.metadata.name
        guard let adoption = cluster.status.activeAdoption, cluster.spec.bootstrap?.adopt?.keepLastMember == true else {
            throw CommandError(.usage, "\(name) is not keeping an old member. To see its state:  quorate describe \(name)")
        }
        guard !isForced else { return }
        let left = adoption.members.filter { $0.removedAt == nil }
        guard cluster.status.conditions.contains(where: { $0.kind == .adopting && $0.reason == .waitingForClients }) else {
            throw CommandError(
                .unsafe,
                "nothing was changed: members of \(name) are still being replaced, so its endpoints are not final. Wait, or "
                    + "add --force.")
        }
        // Not `clientsLeft`: one address may have several clients, of which only some have moved.
        guard let member = left.first(where: { !$0.clients.isEmpty }) else { return }
        throw CommandError(
            .unsafe,
            "nothing was changed: \(member.name) still has connections from \(member.clients.joined(separator: ", ")). Give "
                + "those clients the new endpoints (quorate endpoints \(name)), or add --force if they have them. "
                + "If they have just disconnected, try again in a few seconds.")
    }
}
