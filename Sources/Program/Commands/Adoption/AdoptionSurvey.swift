internal import ClusterState
internal import Controller
internal import EtcdWire
internal import Platform
internal import Runtimes

/// Looks at a running cluster of etcd, and changes nothing.
struct AdoptionSurvey: Sendable {
    var connector: any EtcdConnector
    var credentials: ClientCredentials?
    /// The text of a member's `/metrics`, by its client URL; nil where it gives none.
    var metrics: @Sendable (String) async -> String? = { _ in nil }
    /// Members that run on this machine in nobody's care.
    var processes: [FoundProcess] = []
    /// Nil if the v2 API is not checked.
    var http: (any HTTPProbe)?

    init(
        connector: any EtcdConnector, credentials: ClientCredentials? = nil,
        metrics: @escaping @Sendable (String) async -> String? = { _ in nil }, processes: [FoundProcess] = []
    ) {
        self.connector = connector
        self.credentials = credentials
        self.metrics = metrics
        self.processes = processes
    }

    private static let timeout = Duration.seconds(5)

    /// The client URLs of the unmanaged members on this host.
    /// - Throws: `CommandError` if none is known.
    func localEndpoints() throws(CommandError) -> [String] {
        // Without its settings, a process only seems to have etcd's default URL.
        let known = self.processes.filter { $0.hasUnreadSettings != true || $0.settings["advertise-client-urls"] != nil }
        guard known.isEmpty else { return known.flatMap(\.clientURLs) }
        let cause = self.processes.compactMap(\.obstacle).first
        throw CommandError(.failed, cause ?? "found no unmanaged etcd on this host: give its members with --endpoints")
    }

    /// - Throws: `CommandError` where no endpoint answers, or they are of several clusters.
    func look(at endpoints: [String]) async throws(CommandError) -> OldCluster {
        let given = await self.statuses(of: endpoints)
        let responses = given.compactMap { try? $0.result.get() }
        guard let first = responses.first else { throw Self.silence(given) }
        let ids = Set(responses.map(\.header.clusterID)).sorted()
        guard ids.count == 1 else {
            let list = ids.map { String($0, radix: 16) }.joined(separator: ", ")
            throw CommandError(.usage, "these endpoints belong to several clusters, \(list): give the endpoints of only one")
        }
        let connection = self.connect(given.filter { (try? $0.result.get()) != nil }.map(\.endpoint))
        var cluster = OldCluster(clusterID: first.header.clusterID, members: [])
        cluster.members = await self.members(try await Self.list(connection), of: cluster.clusterID, given)
        cluster.revision = cluster.members.compactMap { $0.status?.header.revision }.max() ?? 0
        do throws(EtcdError) {
            // A later version writes an entry for this question, on which etcd 3.4 crashes.
            let old = cluster.members.first { $0.status?.isLearner == false && $0.status?.version.hasPrefix("3.4.") == true }
            cluster.hasUsers = try await (old?.endpoint.map { self.connect([$0]) } ?? connection).isAuthEnabled()
            cluster.alarms = try await connection.alarm(AlarmRequest()).alarms
        } catch {
            // Without quorum nobody answers that. That there is none is told by itself.
            if cluster.leader != nil { throw Self.refusal(error) }
        }
        if cluster.hasUsers, self.credentials?.user != nil { try await Self.requireRoot(connection) }
        cluster.quota = await self.quota(of: cluster.members)
        cluster.tenants = await Self.tenants(connection)
        cluster.firstMemberID = first.header.memberID
        for endpoint in cluster.members.compactMap(\.endpoint) where !cluster.hasV2Keys {
            cluster.hasV2Keys = await self.http?.v2Store(at: endpoint, as: self.credentials) == .inUse
        }
        return cluster
    }

    private func connect(_ endpoints: [String]) -> any EtcdConnection {
        self.connector.connect(to: endpoints, timeout: Self.timeout, as: self.credentials)
    }

    /// What else a look asks, etcd answers to everybody: a wrong password would show only when the controller adds a member.
    private static func requireRoot(_ connection: any EtcdConnection) async throws(CommandError) {
        do throws(EtcdError) {
            _ = try await connection.range(RangeRequest(key: [0], limit: 1, keysOnly: true))
        } catch {
            guard error.needsUser else { return }
            throw CommandError(.usage, "the cluster rejects the root password in --password-file: \(error)")
        }
    }

    // MARK: Members

    private struct Response: Sendable {
        var endpoint: String
        var result: Result<StatusResponse, EtcdError>
    }

    /// In the order of the endpoints.
    private func statuses(of endpoints: [String]) async -> [Response] {
        await withTaskGroup(of: (Int, Response).self) { group in
            for (index, endpoint) in endpoints.enumerated() {
                group.addTask {
                    do throws(EtcdError) {
                        return (
                            index, Response(endpoint: endpoint, result: .success(try await self.connect([endpoint]).status()))
                        )
                    } catch { return (index, Response(endpoint: endpoint, result: .failure(error))) }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    /// What the cluster says, or, where it has no quorum, what one member last heard.
    private static func list(_ connection: any EtcdConnection) async throws(CommandError) -> [Member] {
        do throws(EtcdError) {
            return try await connection.memberList(MemberListRequest(linearizable: true)).members
        } catch {
            if error.needsUser { throw Self.refusal(error) }
        }
        do throws(EtcdError) {
            return try await connection.memberList(MemberListRequest(linearizable: false)).members
        } catch { throw Self.refusal(error) }
    }

    private func members(_ entries: [Member], of cluster: UInt64, _ given: [Response]) async -> [OldMember] {
        var members: [OldMember] = []
        for entry in entries {
            var member = OldMember(entry: entry)
            let own = given.first { (try? $0.result.get())?.header.memberID == entry.id }
            // Many etcd advertise localhost, since nobody told them better. Only who reached them there may follow that: else
            // the credentials would be shown to whatever runs on this machine.
            let isHere = given.contains { meansThisMachine(URLParts.host(of: $0.endpoint)) }
            let urls = entry.clientURLs.filter { isHere || !meansThisMachine(URLParts.host(of: $0)) }
            let others = own == nil ? await self.statuses(of: urls) : []
            if own == nil, urls.isEmpty, !entry.clientURLs.isEmpty {
                member.failure = "\(entry.clientURLs[0]) is unreachable from here, so add a reachable URL to --endpoints"
            }
            for response in [own].compactMap(\.self) + others {
                switch response.result {
                // A URL such as http://localhost:2379 may lead to another member from here.
                case .success(let status) where status.header.memberID == entry.id && status.header.clusterID == cluster:
                    if member.status == nil { (member.endpoint, member.status) = (response.endpoint, status) }
                case .success: member.failure = member.failure ?? "another member responds at \(response.endpoint)"
                case .failure(let error): member.failure = member.failure ?? "\(response.endpoint): \(error)"
                }
            }
            if member.status != nil { member.failure = nil }
            member.process = self.process(of: entry)
            member.clients = ConnectedClients.addresses(member.process?.clients ?? [])
            members.append(member)
        }
        return members.sorted { left, right in
            (left.entry.name.isEmpty ? 1 : 0, left.name, left.entry.id) < (
                right.entry.name.isEmpty ? 1 : 0, right.name, right.entry.id
            )
        }
    }

    /// By name and peer URL: other clusters have members of the same name.
    private func process(of entry: Member) -> FoundProcess? {
        self.processes.first { $0.name == entry.name && !Set($0.peerURLs).isDisjoint(with: entry.peerURLs) }
    }

    // MARK: What else there is

    private func quota(of members: [OldMember]) async -> Int64? {
        var greatest: Int64?
        for member in members {
            guard let endpoint = member.endpoint, let status = member.status else { continue }
            var quota = status.dbSizeQuota > 0 ? status.dbSizeQuota : nil
            if quota == nil, let text = await self.metrics(endpoint) { quota = Self.quota(in: text) }
            greatest = [greatest, quota].compactMap(\.self).max()
        }
        return greatest
    }

    static func quota(in metrics: String) -> Int64? {
        let quota = MemberMetrics(metrics: Array(metrics.utf8), at: Timestamp(nanoseconds: 0)).quotaBytes
        return quota.flatMap { $0 > 0 ? Int64($0) : nil }
    }

    /// Reads names of keys alone, and few of them. What may not be read is not known.
    private static func tenants(_ connection: any EtcdConnection) async -> Tenants {
        func names(below prefix: String) async -> [String] {
            let start = Array(prefix.utf8)
            var request = RangeRequest(key: start, rangeEnd: start.dropLast() + [(start.last ?? 0) + 1], limit: 64)
            request.keysOnly = true
            request.serializable = true
            let found = try? await connection.range(request)
            return (found?.kvs ?? []).map { String(decoding: $0.key.dropFirst(start.count), as: UTF8.self) }
        }
        var tenants = Tenants()
        tenants.staticPods = await names(below: "/registry/pods/kube-system/etcd-").map { "etcd-\($0)" }
        tenants.apiServers = await names(below: "/registry/masterleases/")
        let (bootstraps, objects) = (await names(below: "/bootstrap/"), await names(below: "/registry/"))
        tenants.isOfK3s = !bootstraps.isEmpty && !objects.isEmpty
        return tenants
    }

    // MARK: What goes wrong

    private static func silence(_ responses: [Response]) -> CommandError {
        let reasons = responses.map { response -> String in
            guard case .failure(let error) = response.result else { return response.endpoint }
            return "  \(response.endpoint): \(error)"
        }
        return CommandError(
            .failed,
            (["no endpoint responds as an etcd member:"] + reasons + [
                "  Members with TLS need https://, --cacert, and usually --cert and --key, as with etcdctl."
            ]).joined(separator: "\n"))
    }

    private static func refusal(_ error: EtcdError) -> CommandError {
        error.needsUser
            ? CommandError(.usage, "the cluster requires authentication (\(error)): give --user root --password-file FILE")
            : CommandError(.failed, "the cluster does not report its status: \(error)")
    }
}
