internal import ClusterState
internal import EtcdWire
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes
internal import Workers

/// How the members of the cluster that `spec.bootstrap.adopt` names are asked.
struct Adoption: Sendable {
    var spec: AdoptSpec
    /// Nil where they let everybody in.
    var credentials: ClientCredentials?
    /// Root, if it has users: those of the new cluster, too.
    var user: UserLogin?
    /// Why what they accept is not known. Then nobody is asked.
    var failure: String?
}

/// What one endpoint answered.
private struct Response: Sendable {
    var endpoint: String
    var status: StatusResponse?
    var failure: String?

    var leads: Bool { self.status.map { $0.leader != 0 && $0.leader == $0.header.memberID } ?? false }
}

extension LiveObserver {
    /// Finds what the members of the adopted cluster accept; nil where none is or was adopted.
    func adoption(of cluster: EtcdCluster, _ places: ClusterPaths, _ observed: ObservedCluster) async -> Adoption? {
        guard let spec = places.adopted else { return nil }
        var adoption = Adoption(spec: spec)
        do throws(ActionError) {
            var shown = try await self.authorities.adoptedCredentials(of: cluster)
            shown.user = shown.user.map { UserLogin(root: $0.password, of: cluster) }
            adoption.credentials = shown == ClientCredentials(certificate: nil, key: nil, authorities: nil) ? nil : shown
            adoption.user = shown.user
        } catch {
            // Ours are shown what they were shown before.
            adoption.failure = error.message
            adoption.user = observed.processes.lazy.compactMap { self.credentials[$0.place.clientURL]?.user }.first
            return adoption
        }
        let own = Set(observed.processes.map(\.place.clientURL))
        self.credentials.show(adoption.credentials, toAdopted: spec.endpoints.filter { !own.contains($0) })
        // Members whose processes were taken over speak as they did until they are restarted.
        for process in observed.processes where process.security == nil && process.place.clientURL.hasPrefix("https://") {
            let url = process.place.clientURL
            var shown = adoption.credentials
            if let user = self.credentials[url]?.user { shown?.user = user }
            self.credentials.show(shown, toAdopted: [url])
        }
        return adoption
    }

    /// Looks at the members of the adopted cluster that have no place of ours. Changes nothing there.
    func look(at adoption: Adoption, of cluster: EtcdCluster, _ observed: ObservedCluster) async -> AdoptedObservation {
        var seen = AdoptedObservation()
        if let failure = adoption.failure {
            seen.failure = failure
            return seen
        }
        // Once ours are alone in their list, nobody else is asked: whoever answers there later is another cluster.
        if let own = observed.membership, observed.others(in: own, than: cluster).isEmpty {
            seen.membership = own
            return seen
        }
        let own = Set(observed.processes.map(\.place.clientURL))
        var responses = await self.ask(adoption.spec.endpoints.filter { !own.contains($0) })
        guard let clusterID = Self.clusterID(cluster, observed, responses, &seen) else { return seen }
        Self.dropStrangers(&responses, of: clusterID, &seen)
        guard let list = await self.list(observed, responses, clusterID) else {
            let reason = responses.lazy.compactMap { response in response.failure.map { "\(response.endpoint): \($0)" } }.first
            seen.failure = seen.failure ?? reason ?? "no member returned the member list"
            return seen
        }
        let others = observed.others(in: list, than: cluster)
        responses += await self.ask(
            Self.unasked(others, adoption.spec.endpoints, responses).filter { !own.contains($0) }, adoption)
        Self.dropStrangers(&responses, of: clusterID, &seen, isNamed: false)
        // Behind an address that several members share, each call may meet another one.
        let advertised = Set(list.members.flatMap(\.clientURLs))
        responses =
            responses.filter { advertised.contains($0.endpoint) } + responses.filter { !advertised.contains($0.endpoint) }
        await self.fill(&seen, from: responses, list, of: cluster, observed)
        return seen
    }

    /// Asks each endpoint once, side by side.
    /// - Parameter adoption: What to show those that the spec does not name.
    private func ask(_ endpoints: [String], _ adoption: Adoption? = nil) async -> [Response] {
        if let adoption { self.credentials.show(adoption.credentials, toAdopted: endpoints) }
        return await withTaskGroup(of: Response.self) { group in
            for endpoint in endpoints {
                group.addTask {
                    do throws(EtcdError) {
                        let status = try await self.connect([endpoint], timeout: self.adoptionTimeout).status()
                        return Response(endpoint: endpoint, status: status)
                    } catch {
                        let message = error.description
                        return Response(endpoint: endpoint, failure: error.needsUser ? Self.wantsUser(message) : message)
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.endpoint < $1.endpoint }
        }
    }

    /// The cluster that is taken over; before that has begun, the one that answers. Nil where nobody can say.
    private static func clusterID(
        _ cluster: EtcdCluster, _ observed: ObservedCluster, _ responses: [Response], _ seen: inout AdoptedObservation
    ) -> UInt64? {
        if let id = cluster.status.clusterID.flatMap({ UInt64($0, radix: 16) }) ?? observed.membership?.clusterID { return id }
        let answered = responses.filter { $0.status != nil }
        guard let first = answered.first, let id = first.status?.header.clusterID else {
            seen.failure =
                responses.first.map { "\($0.endpoint): \($0.failure ?? "does not respond")" } ?? "no endpoint is given"
            return nil
        }
        guard let other = answered.first(where: { $0.status?.header.clusterID != id }) else { return id }
        seen.failure =
            "\(first.endpoint) and \(other.endpoint) belong to different clusters: give the endpoints of only one"
        return nil
    }

    /// - Parameter isNamed: Whether the spec names these endpoints. Else nothing is wrong with it.
    private static func dropStrangers(
        _ responses: inout [Response], of clusterID: UInt64, _ seen: inout AdoptedObservation, isNamed: Bool = true
    ) {
        for response in responses where isNamed {
            guard let id = response.status?.header.clusterID, id != clusterID else { continue }
            seen.failure =
                "\(response.endpoint) belongs to the cluster \(String(id, radix: 16)), not to \(String(clusterID, radix: 16))"
        }
        responses.removeAll { $0.status != nil && $0.status?.header.clusterID != clusterID }
    }

    /// The member list, from whoever knows it best, to find the leader by. Without one, every member still has its own.
    private func list(_ observed: ObservedCluster, _ responses: [Response], _ clusterID: UInt64) async -> ObservedMembership? {
        if let own = observed.membership, own.clusterID == clusterID { return own }
        for response in responses.filter(\.leads) + responses.filter({ $0.status != nil && !$0.leads }) {
            let list = await self.membership(at: response.endpoint, isCurrent: false, timeout: self.adoptionTimeout)
            if let list, list.clusterID == clusterID { return list }
        }
        return nil
    }

    /// Where members say that they can be reached, of those that did not answer there yet. Many etcd say `localhost`, since
    /// nobody told them better: that is followed only by who reached them there.
    private static func unasked(_ members: [Member], _ endpoints: [String], _ responses: [Response]) -> [String] {
        let isHere = endpoints.contains { Self.isLocal($0) }
        var urls: [String] = []
        for member in members {
            let answered = responses.filter { $0.status?.header.memberID == member.id }.map(\.endpoint)
            guard !member.clientURLs.contains(where: { answered.contains($0) }) else { continue }
            for url in member.clientURLs where !endpoints.contains(url) && !urls.contains(url) && SocketURL(url) == nil {
                if isHere || !Self.isLocal(url) { urls.append(url) }
            }
        }
        return urls
    }

    /// Whether a URL means another machine to each who reads it.
    static func isLocal(_ url: String) -> Bool {
        meansThisMachine(URLParts.host(of: url))
    }

    /// Puts together what the members answered.
    private func fill(
        _ seen: inout AdoptedObservation, from responses: [Response], _ list: ObservedMembership, of cluster: EtcdCluster,
        _ observed: ObservedCluster
    ) async {
        let ownTerm = observed.membership == nil ? 0 : observed.leaderTerm(of: list.clusterID)
        let leader = responses.filter(\.leads).max { ($0.status?.raftTerm ?? 0) < ($1.status?.raftTerm ?? 0) }
        if let leader, leader.status?.raftTerm ?? 0 > ownTerm {
            seen.membership = await self.membership(at: leader.endpoint, timeout: self.adoptionTimeout)
            if let refusal = await self.userRefusal(at: leader.endpoint, timeout: self.adoptionTimeout) {
                seen.failure = Self.wantsUser(refusal)
            }
        } else {
            seen.membership = observed.membership
        }
        if seen.membership == nil, seen.failure == nil { seen.failure = "no leader returned its member list" }
        seen.members = observed.others(in: seen.membership ?? list, than: cluster).map { entry in
            let response =
                responses.first { $0.status?.header.memberID == entry.id }
                ?? responses.first { $0.status == nil && entry.clientURLs.contains($0.endpoint) }
            let silence = entry.name.isEmpty ? "it has not started yet" : "it responds at no known client URL"
            var member = AdoptedMember(
                entry: entry, endpoint: response?.endpoint ?? entry.clientURLs.first ?? "", status: response?.status,
                failure: response.map(\.failure) ?? silence)
            // An endpoint that does not answer may be its.
            member.isAsked = response != nil || entry.name.isEmpty || responses.contains { $0.status == nil }
            return member
        }
        guard responses.contains(where: { $0.status?.reportsAlarm == true }) else {
            return seen.alarms = observed.alarms ?? []
        }
        let endpoint = leader?.endpoint ?? responses.first { $0.status != nil }?.endpoint
        do throws(EtcdError) {
            if let endpoint { seen.alarms = try await self.connect([endpoint], timeout: self.adoptionTimeout).alarms() }
        } catch {
            seen.failure = seen.failure ?? "a member reports an alarm, but the alarms cannot be listed: \(error)"
        }
    }

    private static func wantsUser(_ refusal: String) -> String {
        "\(refusal): authentication is enabled; set spec.bootstrap.adopt.passwordFile to a file with the root "
            + "password, or on Kubernetes passwordSecret to a Secret"
    }
}

extension AdoptedObservation {
    /// What the member said that leads, if it is none of ours.
    var leader: StatusResponse? {
        self.members.lazy.compactMap(\.status).filter { $0.leader != 0 && $0.leader == $0.header.memberID }.max {
            $0.raftTerm < $1.raftTerm
        }
    }
}

extension ObservedCluster {
    /// The members of a list that have no place of ours.
    fileprivate func others(in membership: ObservedMembership, than cluster: EtcdCluster) -> [Member] {
        let own = self.processes.compactMap { process -> UInt64? in
            let known = cluster.status.members.first { $0.name == process.place.name }
            let status = self.probes.first { $0.name == process.place.name }?.status
            let isStranger = status?.isStranger(at: known, of: cluster.status.clusterID, membership) ?? false
            return membership.entry(of: process.place, response: isStranger ? nil : status, previous: known)?.id
        }
        return membership.members.filter { !own.contains($0.id) }
    }

    /// The term of the member of ours that leads; 0 where none does.
    fileprivate func leaderTerm(of clusterID: UInt64) -> UInt64 {
        guard let leader = LiveObserver.leader(self, of: clusterID) else { return 0 }
        return self.probes.first { $0.name == leader }?.status?.raftTerm ?? 0
    }
}
