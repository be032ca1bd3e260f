internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Store

extension ClusterToJoin {
    /// Asks the other members that the settings name, one after the other, until one answers.
    ///
    /// - Returns: Nil where there is nothing to join: the cluster is new, or the member ran before.
    /// - Throws: ``MemberError`` where nobody answers, what they say does not fit the settings, or they know that this member
    ///   ran before, though its disk is empty.
    static func find(
        _ configuration: MemberConfiguration, _ disk: any Disk, _ client: PeerClient
    ) async throws -> ClusterToJoin? {
        let place = MemberDirectory(configuration, disk)
        guard try !place.hasLog() else { return nil }
        try configuration.checkInitialCluster()
        guard configuration.initialClusterState == .existing else {
            try await self.checkIsNew(configuration, client)
            return nil
        }
        var problems: [String] = []
        for member in configuration.initialCluster where member.name != configuration.name {
            for url in member.peerURLs {
                do {
                    let response = try await client.send(.GET, url, PeerPath.members).get()
                    guard response.status == 200,
                        let id = response.headers.first(name: PeerHeaders.clusterIDName).flatMap({ PeerHeaders.id($0) })
                    else {
                        problems.append("\(url): answered \(response.status)")
                        continue
                    }
                    let cluster = try self.match(configuration, clusterID: id, try PeerMembers.read(response.body))
                    if let response = try? await client.send(.GET, url, PeerPath.version).get(), response.status == 200 {
                        try configuration.level.checkJoining(url, try PeerVersion(json: response.body))
                    }
                    return cluster
                } catch let error as MemberError {
                    throw error
                } catch {
                    problems.append("\(url): \(error)")
                }
            }
        }
        throw MemberError(
            .network,
            "no member of the cluster to join answers (\(problems.joined(separator: "; "))); --initial-cluster names them")
    }

    /// Asks all others at once whether the cluster runs already, and this member with it. Those of a new cluster may not be
    /// there yet, so nobody has to answer.
    private static func checkIsNew(_ configuration: MemberConfiguration, _ client: PeerClient) async throws {
        let members = MemberParts.firstMembers(configuration)
        guard let own = members.first(where: { $0.name == configuration.name }) else { return }
        let responses = members.filter { $0.id != own.id }.flatMap(\.peerURLs).map {
            client.send(.GET, $0, PeerPath.members, timeout: .seconds(1))
        }
        for response in try await EventLoopFuture.whenAllComplete(responses, on: client.group.next()).get() {
            guard let response = try? response.get(), response.status == 200, let members = try? PeerMembers.read(response.body)
            else {
                continue
            }
            for member in members where member.id == own.id { try self.checkIsNew(member, configuration) }
        }
    }
}
