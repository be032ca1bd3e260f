import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("An authority whose key is lost")
struct LostAuthorityTests {
    /// Steps until nothing more is done, and checks at each step that the cluster takes writes.
    private static func runServing(_ play: inout Play) {
        var idle = 0
        for _ in 0..<400 where idle < 20 {
            let count = play.actions.count
            play.step()
            idle = play.actions.count == count ? idle + 1 : 0
            let isWritten = play.model.put()
            #expect(isWritten, "no quorum after \(play.actions.last?.description ?? "")")
        }
        #expect(idle == 20, "it never ends")
    }

    /// A cluster whose members have learned to trust the authority that is to follow the lost one.
    private static func begun() throws -> (play: Play, lost: AuthorityStatus) {
        var play = Play(replicas: 3) { $0.tls = TLSSpec() }
        #expect(play.run { $0.isSettled })
        let lost = try #require(play.status.tls?.authorities.first)
        LostAuthority(id: lost.id, changesAt: play.now + .seconds(10 * 86_400)).mark(&play.cluster)
        var next = lost
        (next.id, next.ends, next.signsSince) = ("feedfeedfeedfeed", lost.ends + .seconds(86_400), nil)
        play.model.authorities = [lost, next]
        self.runServing(&play)
        #expect(play.status.tls?.authorities.map(\.id) == [lost.id, next.id])
        #expect(play.status.tls?.authorities.last?.signsSince == nil)
        #expect(play.status.blocked.contains { $0.action == "ChangeAuthority" })
        let trust = MemberSecurity.Files.issued(trust: "\(lost.id.prefix(8))-feedfeed")
        #expect(play.model.nodes.allSatisfy { $0.security?.clientFiles == trust })
        return (play, lost)
    }

    @Test("Members change over once a person says that clients know the next one")
    func asked() throws {
        var (play, lost) = try Self.begun()
        play.cluster.metadata.annotations[rotateAuthorityAnnotation] = lost.id
        Self.runServing(&play)
        #expect(play.status.tls?.authorities.map(\.id) == ["feedfeedfeedfeed"])
    }

    @Test("They do before their certificates end in any case")
    func late() throws {
        var (play, _) = try Self.begun()
        play.now = play.now + .seconds(11 * 86_400)
        Self.runServing(&play)
        #expect(play.status.tls?.authorities.map(\.id) == ["feedfeedfeedfeed"])
    }

    @Test("What the annotation says is read again")
    func annotation() {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        #expect(LostAuthority(cluster) == nil)
        let lost = LostAuthority(id: "0123456789abcdef", changesAt: Timestamp(seconds: 1_800_000_000))
        lost.mark(&cluster)
        #expect(LostAuthority(cluster) == lost)
    }
}
