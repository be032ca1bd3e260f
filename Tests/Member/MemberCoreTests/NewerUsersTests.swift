import EtcdWire
import Platform
import Store
import Testing

@testable import MemberCore

/// Source: etcd 3.6.14, `server/etcdserver/api/v3rpc/{key,maintenance}.go` and `requireAuthInfo` in `v3_server.go`.
@Suite("Users of members of 3.6")
struct NewerUsersTests {
    @Test("Root alone compacts, and only users ask for what any of them may know")
    func calls() throws {
        let used = try UsedCluster(1) { $0.level = .v36 }
        let (root, anna) = (try used.credentials("root"), try used.credentials("anna"))
        let bad = Credentials(token: "abcdefghijklmnop.1", commonName: nil)
        #expect(used.refusal(.leaseGrant(LeaseGrantRequest(ttl: 600, id: 7)), root) == nil)
        let ofRoot: [ClientRequest] = [
            .hash, .defragment, .alarm(AlarmRequest(action: .deactivate, alarm: .noSpace)),
            .moveLeader(MoveLeaderRequest(targetID: 99)), .compact(CompactionRequest(revision: 1)),
        ]
        for request in ofRoot {
            // In the words of all other calls, unlike before.
            #expect(used.refusal(request, anna) == .permissionDenied, "\(request)")
            #expect(used.refusal(request, nil) == .userEmpty, "\(request)")
            #expect(used.refusal(request, bad) == .invalidAuthToken, "\(request)")
        }
        #expect(used.refusal(.compact(CompactionRequest(revision: 1)), root) == nil)
        let ofUsers: [ClientRequest] = [
            .status, .memberList(MemberListRequest()), .alarm(AlarmRequest()), .leaseGrant(LeaseGrantRequest(ttl: 60)),
            .leaseTimeToLive(LeaseTimeToLiveRequest(id: 7)), .leaseRevoke(LeaseRevokeRequest(id: 7)),
        ]
        for request in ofUsers {
            #expect(used.refusal(request, nil) == .userEmpty, "\(request)")
            #expect(used.refusal(request, bad) == .invalidAuthToken, "\(request)")
            #expect(used.refusal(request, anna) == nil, "\(request)")
        }
    }

    @Test("A learner does not ask clients to try again")
    func learner() {
        #expect(StoreError.notSupportedForLearner(.v35).code == 14 && StoreError.notSupportedForLearner(.v36).code == 9)
    }
}
