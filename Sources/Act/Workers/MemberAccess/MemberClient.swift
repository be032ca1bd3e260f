package import Backups
package import ClusterState
package import EtcdWire
internal import Platform
internal import Resources

/// Calls members through etcd's API, with the credentials that each accepts.
package struct MemberClient: Sendable {
    package let connector: any EtcdConnector
    /// What to show members, by client URL; anew at each look at a cluster.
    package let credentials = ClusterCredentials()

    /// How long one member may take to answer.
    package static let probeTimeout: Duration = .seconds(1)
    /// How long a change may take.
    package static let callTimeout: Duration = .seconds(7)

    package init(connector: any EtcdConnector) {
        self.connector = connector
    }

    /// Connects with what the first of the members accepts.
    package func connect(_ endpoints: [String], timeout: Duration = Self.callTimeout) -> any EtcdConnection {
        self.connector.connect(
            to: self.credentials.alike(endpoints), timeout: timeout, as: endpoints.first.flatMap { self.credentials[$0] })
    }

    /// The actions that are calls to etcd.
    package func call(_ action: Action) async throws {
        switch action {
        case .addLearner(_, let peerURL, let via):
            _ = try await self.connect(via).memberAdd(MemberAddRequest(peerURLs: [peerURL], isLearner: true))
        case .promote(_, let id, let via):
            _ = try await self.connect(via).memberPromote(MemberPromoteRequest(id: id))
        case .removeMember(_, let id, let via):
            _ = try await self.connect(via).memberRemove(MemberRemoveRequest(id: id))
        case .updatePeerURL(_, let id, let peerURL, let via):
            _ = try await self.connect(via).memberUpdate(MemberUpdateRequest(id: id, peerURLs: [peerURL]))
        case .moveLeader(_, let id, let leader):
            _ = try await self.connect([leader]).moveLeader(MoveLeaderRequest(targetID: id))
        case .compact(let revision, let via):
            try await ignoring(.compacted) { _ = try await self.connect(via).compact(CompactionRequest(revision: revision)) }
        case .enableDowngrade(let level, let via):
            try await ignoring(.downgradeInProgress) {
                _ = try await self.connect(via).downgrade(DowngradeRequest(action: .enable, version: "\(level).0"))
            }
        case .cancelDowngrade(let via):
            try await ignoring(.noDowngradeInProgress) {
                _ = try await self.connect(via).downgrade(DowngradeRequest(action: .cancel))
            }
        case .defragment(_, let endpoint):
            // It takes as long as the database takes to copy. The job's stall timeout is the limit, which depends on that size.
            _ = try await self.connect([endpoint], timeout: .seconds(86_400)).defragment()
        case .disarmNoSpace(let members, let via):
            let members = planted(.disarmsWrongMember) ? [0] : members
            for member in members {
                _ = try await self.connect(via).alarm(
                    AlarmRequest(action: .deactivate, memberID: member, alarm: .noSpace))
            }
        default:
            preconditionFailure("\(action.name) is no call to etcd")
        }
    }

    /// A member's `HashKV`, to verify backups with; nil if none is needed, the scan would pause the member, or it fails.
    func memberHash(at revision: Int64, _ endpoint: String, of cluster: EtcdCluster) async -> MemberHash? {
        guard ClusterPaths(cluster).comparesKeys else { return nil }
        let connection = self.connect([endpoint], timeout: .seconds(60))
        let isNative = cluster.status.members.contains { $0.endpoint == endpoint && $0.engine == EngineType.native.rawValue }
        guard let status = try? await connection.status(),
            HashScan.isHarmless(sizeInUse: status.dbSizeInUse, isNative: isNative),
            let response = try? await connection.hashKV(HashKVRequest(revision: revision))
        else { return nil }
        return MemberHash(revision: revision, response)
    }
}

extension MemberHash {
    package init(revision: Int64, _ response: HashKVResponse) {
        // etcd reports -1 if nothing is compacted.
        self.init(revision: revision, compactRevision: max(0, response.compactRevision), hash: response.hash)
    }
}

/// Makes a change idempotent.
/// - Parameter kind: The error that means that it was done before.
func ignoring(_ kind: EtcdError.Kind, _ change: () async throws -> Void) async throws {
    do { try await change() } catch let error as EtcdError where error.kind == kind {}
}
