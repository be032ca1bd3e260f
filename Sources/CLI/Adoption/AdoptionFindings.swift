internal import EtcdWire
internal import Rendering
internal import Resources
internal import Runtimes

/// What a person should know before a running cluster is adopted.
package struct AdoptionFinding: Sendable, Hashable {
    /// Whether the cluster cannot be adopted as long as it is so.
    package var isObstacle: Bool
    /// What is so, and behind it what to do.
    package var text: String
    package var remedy: String

    static func obstacle(_ text: String, _ remedy: String) -> Self { Self(isObstacle: true, text: text, remedy: remedy) }
    static func warning(_ text: String, _ remedy: String) -> Self { Self(isObstacle: false, text: text, remedy: remedy) }

    /// What there is, obstacles first.
    package static func all(of old: OldCluster, for request: AdoptionRequest) -> [Self] {
        let found =
            Self.health(old) + Self.releases(old) + Self.security(old, request) + Self.places(old, request)
            + Self.executor(old, request)
            + Self.settings(old, request) + Self.clients(old, request)
        return found.filter(\.isObstacle) + found.filter { !$0.isObstacle }
    }

    // MARK: How it is

    private static func health(_ old: OldCluster) -> [Self] {
        var found: [Self] = []
        if old.leader == nil || old.tolerance < 0 {
            let response = "\(old.voters.count { $0.answers }) of \(Human.count(old.voters.count, "voting member")) answer"
            found.append(
                .obstacle(
                    "It shows no quorum from here: \(response).", "Bring its members back, or restore it first."))
        }
        for alarm in old.alarms where alarm.alarm != .none {
            let member = old.members.first { $0.entry.id == alarm.memberID }?.name ?? String(alarm.memberID, radix: 16)
            found.append(
                alarm.alarm == .noSpace
                    ? .obstacle(
                        "\(member) has the alarm NOSPACE: etcd takes no writes.",
                        "Compact and defragment it, then:  etcdctl alarm disarm")
                    : .obstacle(
                        "\(member) has the alarm CORRUPT: its data is not that of the others, and a new member could copy it.",
                        "Replace that member with etcdctl first."))
        }
        for member in old.members where member.entry.name.isEmpty {
            found.append(
                .obstacle(
                    "The member \(member.name) was added and has never started: somebody is changing the cluster.",
                    "Start it, or:  etcdctl member remove \(member.name)"))
        }
        for member in old.members where !member.entry.name.isEmpty && member.entry.isLearner {
            found.append(
                .warning("\(member.name) is a learner.", "It is removed like the others; nothing is lost with it."))
        }
        for member in old.members where !member.entry.name.isEmpty && !member.answers {
            found.append(
                .warning(
                    "\(member.name) does not answer: \(member.failure ?? "nobody knows why").",
                    "Bring it back first if you can: until it is replaced, fewer members may fail."))
        }
        if old.members.count > 9 {
            found.append(
                .obstacle("It has \(old.members.count) members; a cluster of Quorate has 9 at most.", "Remove some first."))
        }
        return found
    }

    private static func releases(_ old: OldCluster) -> [Self] {
        let releases = Set(old.versions.map { OldCluster.Release($0) }).sorted()
        guard let lowest = releases.first else { return [] }
        if releases.count > 1 {
            let list = releases.map(\.description).joined(separator: " and ")
            return [.obstacle("Its members run etcd \(list): an upgrade is under way.", "Finish that first.")]
        }
        if lowest < .init("3.4") {
            return [.obstacle("etcd \(lowest) has no learners.", "Upgrade it to 3.4 or later first.")]
        }
        if lowest > .init("3.7") {
            return [.obstacle("This release of Quorate does not know etcd \(lowest).", "Use a later one.")]
        }
        let frail = old.versions.filter(EtcdRelease.mayLoseEntries)
        guard let first = frail.first else { return [] }
        return [
            .warning(
                "etcd \(first) can lose entries when it is killed under load.",
                "Do not kill its members; new ones are of another release, unless the spec names this one.")
        ]
    }

    private static func security(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        var found: [Self] = []
        let (clients, peers) = (old.members.flatMap(\.entry.clientURLs), old.members.flatMap(\.entry.peerURLs))
        let hasSecurePeers = peers.contains { $0.hasPrefix("https://") }
        if hasSecurePeers, peers.contains(where: { $0.hasPrefix("http://") }) {
            found.append(.obstacle("Some members have TLS between them, and some do not.", "Finish that change first."))
        } else if hasSecurePeers, request.authority == nil, !request.isInPlace || AdoptionRequest.files("peer-", of: old) == nil
        {
            found.append(
                .obstacle(
                    "Its members show each other certificates, and new ones need some that they accept.",
                    "Name their authority: --cacert FILE --authority-key FILE, as /etc/kubernetes/pki/etcd/ca.key of kubeadm."))
        } else if !hasSecurePeers, clients.contains(where: { $0.hasPrefix("https://") }) {
            found.append(
                .obstacle(
                    "Clients come over TLS, but members reach each other in clear text; a spec has both or none.",
                    "Give the members https peer URLs first."))
        }
        found += Self.clientCertificates(old, request)
        guard old.hasUsers else { return found }
        if request.passwordFile == nil {
            found.append(
                .obstacle(
                    "It asks for users, and only root may change its members.",
                    "Name the password: --user root --password-file FILE"))
        }
        if !clients.allSatisfy({ $0.hasPrefix("https://") }) {
            found.append(
                .warning(
                    "It has users and no TLS: root's password travels in clear text, as etcdctl's does.",
                    "Add tls: {allowClearText: true} to the spec, and take allowClearText out once all clients come over TLS."))
        }
        return found
    }

    /// Certificates that the controller issues come with an authority, and then etcd lets in nobody without one.
    private static func clientCertificates(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        let letsAnybodyIn = request.client == nil && old.members.contains { $0.endpoint?.hasPrefix("https://") == true }
        guard letsAnybodyIn, request.cluster(for: old, isApproved: false).spec.tls?.client == nil else { return [] }
        let text = "Clients need no certificate of their own so far, and will need one."
        return [
            request.isInPlace
                ? .obstacle(text, "Give the members --trusted-ca-file and their clients certificates first.")
                : .warning(text, "Give them some before the last old member goes:  quorate certificates client \(request.name)")
        ]
    }

    private static func places(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        if request.isInPlace, request.place != nil { return [] }
        guard let place = request.place else {
            return [
                .obstacle(
                    "It seems to run on other machines, and the command does not say where the new members should run.",
                    "--machines all, where machines joined; or --address ADDRESS, at which they reach the controller's machine."
                )
            ]
        }
        let local = old.members.filter { member in
            !member.entry.peerURLs.isEmpty && member.entry.peerURLs.allSatisfy { $0.hostOfURL.isLoopback }
        }
        if case .address(let address) = place, address.isLoopback {
            // On one machine they reach each other at any address.
            let far = old.members.filter { !local.contains($0) && $0.process == nil }
            return far.isEmpty
                ? []
                : [
                    .obstacle(
                        "\(Self.names(far)) would not reach new members at \(address).",
                        "--address takes the address by which other machines reach the controller's.")
                ]
        }
        return local.map { member in
            .obstacle(
                "\(member.name) has the peer URL \(member.entry.peerURLs[0]), which other machines cannot reach.",
                "etcdctl member update \(String(member.entry.id, radix: 16)) --peer-urls=http://ADDRESS:PORT")
        }
    }

    private static func settings(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        var found: [Self] = []
        let dropped = AdoptedSettings(old).dropped.map { "--\($0)" }.joined(separator: ", ")
        if !dropped.isEmpty {
            let who = request.isInPlace ? "Members that replace these later" : "The new members"
            found.append(
                .warning("\(who) do not get \(dropped).", "Add what you need to spec.options.extraArgs, in a spec file."))
        }
        let unread = old.members.filter { !$0.entry.name.isEmpty && $0.process?.settings.isEmpty != false }
        if !unread.isEmpty {
            found.append(
                .warning(
                    "The flags of \(Self.names(unread)) cannot be read from here, and are not carried over.",
                    "Compare them with the spec: above all --max-request-bytes, --max-txn-ops and --auto-compaction-retention.")
            )
        }
        return found
    }

    // MARK: Who else is there

    private static func executor(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        var found: [Self] = []
        if old.tenants.isOfK3s {
            found.append(
                .obstacle(
                    "k3s or RKE2 keeps its cluster here: their servers run etcd themselves, and end when it is removed.",
                    "Start new members from a snapshot, and give the servers --datastore-endpoint."))
        }
        if !old.tenants.staticPods.isEmpty {
            let pods = old.tenants.staticPods.joined(separator: ", ")
            found.append(
                .warning(
                    "kubeadm runs it, in \(pods): kubeadm join, reset and upgrade change its members.",
                    "Run none of them meanwhile; then move /etc/kubernetes/manifests/etcd.yaml away on each machine."))
        }
        let pods = old.members.filter {
            $0.entry.peerURLs.contains { url in url.hostOfURL.split(separator: ".").contains("svc") }
        }
        if !pods.isEmpty {
            found.append(
                .warning(
                    "\(Self.names(pods)) \(pods.count == 1 ? "runs" : "run") in pods of Kubernetes: an operator or a chart may "
                        + "add members again that were removed.",
                    "Scale that operator to 0 first."))
        }
        for member in old.members {
            if request.isInPlace, let obstacle = member.process?.obstacle {
                found.append(.obstacle("\(member.name): \(obstacle)", ""))
            } else if !request.isInPlace, let unit = member.process?.unit {
                found.append(
                    .warning("\(unit) starts \(member.name).", "Once it was removed:  systemctl disable --now \(unit)"))
            }
        }
        return found
    }

    private static func clients(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        // In place, URLs stay what they are.
        if request.isInPlace { return [] }
        var found: [Self] = []
        if !old.tenants.apiServers.isEmpty {
            found.append(
                .warning(
                    "Kubernetes' API servers at \(old.tenants.apiServers.joined(separator: ", ")) depend on it.",
                    "Add the new members to their --etcd-servers before the last old one goes."))
        }
        for member in old.members where !member.clients.isEmpty {
            found.append(
                .warning(
                    "\(member.clients.joined(separator: ", ")) \(member.clients.count == 1 ? "is" : "are") connected to "
                        + "\(member.name).",
                    "Give them the new endpoints as well:  quorate endpoints \(request.name)"))
        }
        return found
    }

    private static func names(_ members: [OldMember]) -> String { members.map(\.name).joined(separator: ", ") }
}
