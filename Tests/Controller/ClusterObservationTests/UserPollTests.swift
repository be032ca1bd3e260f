import Backups
import EtcdAPI
import Testing

@testable import ClusterObservation

@Suite("Reading the users of an external cluster")
struct UserPollTests {
    private let users = UserFingerprint(users: ["root"])

    @Test("They are read again only after entries of others, and at once after a restore")
    func schedule() {
        var poll = UserPoll()
        #expect(poll.isDue(clusterID: 1, index: 100, at: .zero))
        poll.record(.success((self.users, 3)), clusterID: 1, index: 100, at: .zero)
        #expect(!poll.isDue(clusterID: 1, index: 103, at: .seconds(3600)))
        #expect(
            !poll.isDue(clusterID: 1, index: 104, at: .seconds(1)) && poll.isDue(clusterID: 1, index: 104, at: .seconds(10)))
        #expect(poll.isDue(clusterID: 1, index: 5, at: .seconds(1)) && poll.isDue(clusterID: 2, index: 103, at: .seconds(1)))
    }

    @Test("A failure keeps the last result, is tried again, and is reported if it lasts")
    func failures() {
        var poll = UserPoll()
        poll.record(.success((self.users, 3)), clusterID: 1, index: 100, at: .zero)
        for _ in 0..<UserPoll.maxFailures {
            #expect(poll.failure == nil)
            poll.record(.failure(EtcdError(.permissionDenied, "denied")), clusterID: 1, index: 200, at: .zero)
        }
        #expect(poll.users == self.users && poll.failure != nil && poll.isDue(clusterID: 1, index: 200, at: .seconds(10)))
        poll.record(.success((self.users, 3)), clusterID: 1, index: 200, at: .zero)
        #expect(poll.failure == nil)
    }
}
