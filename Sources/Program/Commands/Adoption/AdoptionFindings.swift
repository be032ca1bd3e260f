internal import Client
internal import EtcdWire
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes

/// What a person should know before a running cluster is adopted.
struct AdoptionFinding: Sendable, Hashable {
    /// Whether the cluster cannot be adopted as long as it is so.
    var isObstacle: Bool
    /// What is so, and behind it what to do.
    var text: String
    var remedy: String

    static func obstacle(_ text: String, _ remedy: String) -> Self { Self(isObstacle: true, text: text, remedy: remedy) }
    static func warning(_ text: String, _ remedy: String) -> Self { Self(isObstacle: false, text: text, remedy: remedy) }

    /// What there is, obstacles first.
    static func all(of old: OldCluster, for request: AdoptionRequest) -> [Self] {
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
            let response = "\(old.voters.count { $0.answers }) of \(Human.count(old.voters.count, "voting member")) respond"
            found.append(
                .obstacle(
                    "It has no quorum as seen from here: \(response).", "Bring its members back, or restore it first."))
        }
        for alarm in old.alarms where alarm.alarm != .none {
            let member = old.members.first { $0.entry.id == alarm.memberID }?.name ?? String(alarm.memberID, radix: 16)
            found.append(
                alarm.alarm == .noSpace
                    ? .obstacle(
                        "\(member) has a NOSPACE alarm, so etcd refuses writes.",
                        "Compact and defragment it, then:  etcdctl alarm disarm")
                    : .obstacle(
                        "\(member) has a CORRUPT alarm: its data differs from the others', and a new member could copy it.",
                        "Replace that member with etcdctl first."))
        }
        for member in old.members where member.entry.name.isEmpty {
            found.append(
                .obstacle(
                    "The member \(member.name) was added but has never started, so someone is changing the cluster.",
                    "Start it, or:  etcdctl member remove \(member.name)"))
        }
        for member in old.members where !member.entry.name.isEmpty && member.entry.isLearner {
            found.append(
                .warning("\(member.name) is a learner.", "It is removed like the others, and no data is lost."))
        }
        for member in old.members where !member.entry.name.isEmpty && !member.answers {
            found.append(
                .warning(
                    "\(member.name) does not respond: \(member.failure ?? "the cause is unknown").",
                    "Bring it back first if you can: until it is replaced, the cluster tolerates fewer failures."))
        }
        if old.members.count > 9 {
            found.append(
                .obstacle("It has \(old.members.count) members, and Quorate supports at most 9.", "Remove some first."))
        }
        return found
    }

    private static func releases(_ old: OldCluster) -> [Self] {
        let releases = Set(old.versions.map(OldCluster.level)).sorted()
        guard let lowest = releases.first else { return [] }
        if releases.count > 1 {
            let list = releases.map(\.description).joined(separator: " and ")
            return [.obstacle("Its members run etcd \(list): an upgrade is in progress.", "Finish that first.")]
        }
        if lowest < EtcdLevel(3, 4) {
            return [.obstacle("etcd \(lowest) does not support learners.", "Upgrade it to 3.4 or later first.")]
        }
        if lowest > EtcdLevel(3, 7) {
            return [
                .obstacle(
                    "This version of Quorate cannot run members of etcd \(lowest).",
                    "Upgrade Quorate, or back it up as an external cluster (spec.external).")
            ]
        }
        let frail = old.versions.filter { ReleaseVersion($0)?.mayLoseEntries == true }
        guard let first = frail.first else { return [] }
        return [
            .warning(
                "etcd \(first) can lose entries when it is killed under load.",
                "Do not kill its members, and upgrade to etcd 3.5.3 or later after the adoption.")
        ]
    }

    private static func security(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        var found: [Self] = []
        let (clients, peers) = (old.members.flatMap(\.entry.clientURLs), old.members.flatMap(\.entry.peerURLs))
        let hasSecurePeers = peers.contains { $0.hasPrefix("https://") }
        if hasSecurePeers, peers.contains(where: { $0.hasPrefix("http://") }) {
            found.append(.obstacle("Only some members use peer TLS.", "Finish that change first."))
        } else if hasSecurePeers, request.authority == nil, !request.isInPlace || AdoptionRequest.files("peer-", of: old) == nil
        {
            found.append(
                .obstacle(
                    "Its members use mutual TLS, so new members need certificates that they accept.",
                    "Give their CA with --cacert FILE --authority-key FILE. With kubeadm, the key is "
                        + "/etc/kubernetes/pki/etcd/ca.key."))
        } else if !hasSecurePeers, clients.contains(where: { $0.hasPrefix("https://") }) {
            found.append(
                .obstacle(
                    "Clients use TLS, but peers use plaintext. A spec has TLS for both or for neither.",
                    "Give the members https peer URLs first."))
        }
        found += Self.clientCertificates(old, request)
        guard old.hasUsers else { return found }
        if request.passwordFile == nil {
            found.append(
                .obstacle(
                    "Authentication is enabled, and only root may change its members.",
                    "Give the password: --user root --password-file FILE"))
        }
        if !clients.allSatisfy({ $0.hasPrefix("https://") }) {
            found.append(
                .warning(
                    "It has authentication but no TLS, so the root password is sent in plaintext, as with etcdctl.",
                    "Add tls: {allowClearText: true} to the spec, and remove allowClearText once all clients use TLS."))
        }
        return found
    }

    /// Certificates that the controller issues come with an authority, and then etcd lets in nobody without one.
    private static func clientCertificates(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        let letsAnybodyIn = request.client == nil && old.members.contains { $0.endpoint?.hasPrefix("https://") == true }
        guard letsAnybodyIn, request.cluster(for: old, isApproved: false).spec.tls?.client == nil else { return [] }
        let text = "Clients do not need a certificate now, but will need one."
        return [
            request.isInPlace
                ? .obstacle(text, "First set --trusted-ca-file on the members, and give their clients certificates.")
                : .warning(
                    text, "Issue them before the last old member is removed:  quorate certificates client \(request.name)")
        ]
    }

    private static func places(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        if request.isInPlace, request.place != nil { return [] }
        guard let place = request.place else {
            return [
                .obstacle(
                    "It seems to run on other hosts, and the command does not say where the new members should run.",
                    "Use --machines all for joined hosts, or --address ADDRESS with the address of the controller's host."
                )
            ]
        }
        let local = old.members.filter { member in
            !member.entry.peerURLs.isEmpty && member.entry.peerURLs.allSatisfy { meansThisMachine(URLParts.host(of: $0)) }
        }
        if case .address(let address) = place, meansThisMachine(address) {
            // On one machine they reach each other at any address.
            let far = old.members.filter { !local.contains($0) && $0.process == nil }
            return far.isEmpty
                ? []
                : [
                    .obstacle(
                        "\(Self.names(far)) could not reach new members at \(address).",
                        "Give --address the address at which other hosts reach the controller's host.")
                ]
        }
        return local.map { member in
            .obstacle(
                "\(member.name) has the peer URL \(member.entry.peerURLs[0]), which other hosts cannot reach.",
                "etcdctl member update \(String(member.entry.id, radix: 16)) --peer-urls=http://ADDRESS:PORT")
        }
    }

    private static func settings(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        var found: [Self] = []
        if old.hasV2Keys {
            found.append(
                .warning(
                    "It has v2 keys. Backups do not contain them, and neither native members nor etcd 3.6 serve them.",
                    "Move their clients to the v3 API before you restore or upgrade the cluster."))
        }
        let dropped = AdoptedSettings(old.members.compactMap(\.process?.settings)).dropped.filter {
            $0 != "enable-v2" || !old.hasV2Keys
        }
        .map { "--\($0)" }.joined(separator: ", ")
        if !dropped.isEmpty {
            let who = request.isInPlace ? "Their future replacements" : "The new members"
            found.append(
                .warning("\(who) will not get \(dropped).", "Add what you need to spec.options.extraArgs, in a spec file."))
        }
        let unread = old.members.filter { !$0.entry.name.isEmpty && $0.process?.settings.isEmpty != false }
        if !unread.isEmpty {
            found.append(
                .warning(
                    "The flags of \(Self.names(unread)) cannot be read from here, and are not carried over.",
                    "Compare them with the spec, especially --max-request-bytes, --max-txn-ops and "
                        + "--auto-compaction-retention. If they have --cipher-suites, it must include an ECDSA suite.")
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
                    "It is the datastore of k3s or RKE2, whose servers embed etcd and exit when their member is removed.",
                    "Start new members from a snapshot, and give the servers --datastore-endpoint."))
        }
        if !old.tenants.staticPods.isEmpty {
            let pods = old.tenants.staticPods.joined(separator: ", ")
            found.append(
                .warning(
                    "kubeadm runs it, in \(pods): kubeadm join, reset and upgrade change its members.",
                    "Do not run them during the adoption. Afterwards, move /etc/kubernetes/manifests/etcd.yaml "
                        + "away on each host."))
        }
        let pods = old.members.filter {
            $0.entry.peerURLs.contains { url in URLParts.host(of: url).split(separator: ".").contains("svc") }
        }
        if !pods.isEmpty {
            found.append(
                .warning(
                    "\(Self.names(pods)) \(pods.count == 1 ? "runs" : "run") in Kubernetes pods: an operator or a "
                        + "chart may add removed members again.",
                    "Scale that operator to 0 first."))
        }
        for member in old.members {
            if request.isInPlace, let obstacle = member.process?.obstacle {
                found.append(.obstacle("\(member.name): \(obstacle)", ""))
            } else if !request.isInPlace, let unit = member.process?.unit {
                found.append(
                    .warning(
                        "\(unit) starts \(member.name).", "After it is removed:  systemctl disable --now \(shellQuoted(unit))"))
            }
        }
        return found
    }

    private static func clients(_ old: OldCluster, _ request: AdoptionRequest) -> [Self] {
        // In place, URLs stay what they are.
        if request.isInPlace { return [] }
        var found: [Self] = []
        if !request.keepsLastMember {
            found.append(
                .warning(
                    "All old members are removed, possibly within seconds. Clients that know only their URLs are cut off.",
                    "With --keep-last-member, one stays until you have moved the clients."))
        }
        if !old.tenants.apiServers.isEmpty {
            found.append(
                .warning(
                    "The Kubernetes API servers at \(old.tenants.apiServers.joined(separator: ", ")) depend on it.",
                    "Add the new members to their --etcd-servers before the last old member is removed."))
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
